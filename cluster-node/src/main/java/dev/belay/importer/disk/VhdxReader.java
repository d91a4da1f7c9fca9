package dev.belay.importer.disk;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_16LE;

import dev.belay.importer.ImportException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.DoubleConsumer;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * Reads the metadata of a VHDX file. This class also reads the data of a differencing VHDX (a
 * Hyper-V checkpoint), because QEMU cannot open such files. The format is specified in [MS-VHDX].
 */
final class VhdxReader {
    private static final int KIB = 1024;
    private static final long MIB = 1 << 20;
    private static final long MAX_DISK_BYTES = 64L << 40;
    private static final int TABLE_BYTES = 64 * KIB;
    private static final int MAX_ENTRIES = 2047;
    private static final int MAX_LOCATOR_ENTRIES = 64;

    private static final String BLOCK_TABLE_GUID = "2dc27766-f623-4200-9d64-115e9bfd4a08";
    private static final String METADATA_GUID = "8b7ca206-4790-4b9a-b8fe-575f050f886e";
    private static final String PARAMETERS_GUID = "caa16737-fa36-4d43-b3b6-33f0aa44e76b";
    private static final String DISK_SIZE_GUID = "2fa54224-cd1b-4876-b211-5dbed83bf4b8";
    private static final String SECTOR_SIZE_GUID = "8141bf1d-a96f-4709-ba47-f233a8faab5f";
    private static final String PARENT_LOCATOR_GUID = "a8d35f2d-b30b-454d-abf7-d3d84834ab0c";

    private static final int BLOCK_ZERO = 2;
    private static final int BLOCK_UNMAPPED = 3;
    private static final int BLOCK_FULLY_PRESENT = 6;
    private static final int BLOCK_PARTIALLY_PRESENT = 7;
    private static final int SECTORS_PER_BITMAP = 1 << 23;

    private final FileChannel file;
    private final String displayName;
    private final String dataWriteGuid;
    private final Range blockTable;
    private final int blockSize;
    private final int sectorSize;
    private final long diskSize;
    private final Map<String, String> parentLocator;

    private record Range(long offset, long length) {}

    /** Receives the changed data of a differencing disk, in pieces of at most 1 MiB. */
    interface Sink {
        void write(long offset, byte[] data, int length) throws IOException;
    }

    VhdxReader(FileChannel file, String displayName) throws IOException {
        this.file = file;
        this.displayName = displayName;
        var header = readCurrentHeader();
        if (header.getLong(48) != 0 || header.getLong(56) != 0) {
            throw new ImportException(
                    "%s was copied while it was in use: its log has not been replayed."
                            .formatted(displayName),
                    "Shut the VM down in Hyper-V, and export it again.");
        }
        dataWriteGuid = readGuid(header, 32);
        var regionTable =
                readIfValid(192 * KIB, TABLE_BYTES, "regi")
                        .or(() -> readIfValid(256 * KIB, TABLE_BYTES, "regi"))
                        .orElseThrow(() -> damagedFileError("it has no valid region table"));
        var regionsByGuid = parseEntries(regionTable, regionTable.getInt(8), 16, true);
        blockTable = requireEntry(regionsByGuid, BLOCK_TABLE_GUID);
        long metadataOffset = requireEntry(regionsByGuid, METADATA_GUID).offset();
        var metadata = read(metadataOffset, TABLE_BYTES);
        var metadataItems = parseEntries(metadata, metadata.getShort(10), 32, false);
        var parameters =
                read(metadataOffset + requireEntry(metadataItems, PARAMETERS_GUID).offset(), 8);
        blockSize = parameters.getInt(0);
        sectorSize =
                read(metadataOffset + requireEntry(metadataItems, SECTOR_SIZE_GUID).offset(), 4)
                        .getInt(0);
        diskSize =
                read(metadataOffset + requireEntry(metadataItems, DISK_SIZE_GUID).offset(), 8)
                        .getLong(0);
        if (Integer.bitCount(blockSize) != 1
                || blockSize < MIB
                || blockSize > 256 * MIB
                || (sectorSize != 512 && sectorSize != 4096)
                || diskSize <= 0
                || diskSize > MAX_DISK_BYTES
                || diskSize % sectorSize != 0) {
            throw damagedFileError("its size, block size or sector size is invalid");
        }
        boolean hasParent = (parameters.getInt(4) & 2) != 0;
        parentLocator =
                hasParent
                        ? readParentLocator(
                                metadataOffset, requireEntry(metadataItems, PARENT_LOCATOR_GUID))
                        : Map.of();
        if (hasParent && parentPaths().isEmpty()) {
            throw damagedFileError("it does not name its parent");
        }
    }

    /**
     * Returns the valid header with the higher sequence number. The file has two headers, which are
     * written alternately.
     */
    private ByteBuffer readCurrentHeader() {
        return Stream.of(64 * KIB, 128 * KIB)
                .flatMap(offset -> readIfValid(offset, 4 * KIB, "head").stream())
                .max(Comparator.comparingLong(header -> header.getLong(8)))
                .orElseThrow(() -> damagedFileError("it has no valid VHDX header"));
    }

    private Optional<ByteBuffer> readIfValid(int offset, int length, String signature) {
        var raw = new byte[length];
        var bytes = readFully(offset, ByteBuffer.wrap(raw).order(ByteOrder.LITTLE_ENDIAN));
        int expectedCrc = bytes.getInt(4);
        var crc = new CRC32C();
        bytes.putInt(4, 0);
        crc.update(raw);
        return Optional.of(bytes)
                .filter(_ -> (int) crc.getValue() == expectedCrc)
                .filter(_ -> new String(raw, 0, 4, US_ASCII).equals(signature));
    }

    private Map<String, Range> parseEntries(
            ByteBuffer bytes, int count, int firstOffset, boolean hasLongOffsets) {
        if (count < 0 || count > MAX_ENTRIES) {
            throw damagedFileError("a table has too many entries");
        }
        var entries = new HashMap<String, Range>();
        for (int position = firstOffset; position < firstOffset + 32 * count; position += 32) {
            entries.put(
                    readGuid(bytes, position),
                    new Range(
                            hasLongOffsets
                                    ? bytes.getLong(position + 16)
                                    : unsignedInt(bytes, position + 16),
                            unsignedInt(bytes, position + (hasLongOffsets ? 24 : 20))));
        }
        return entries;
    }

    private Range requireEntry(Map<String, Range> entries, String guid) {
        return Optional.ofNullable(entries.get(guid))
                .orElseThrow(() -> damagedFileError("its metadata is incomplete"));
    }

    private Map<String, String> readParentLocator(long metadataOffset, Range item) {
        long offset = metadataOffset + item.offset();
        int count = Short.toUnsignedInt(read(offset, 20).getShort(18));
        if (count > MAX_LOCATOR_ENTRIES) {
            throw damagedFileError("its parent locator has too many entries");
        }
        var locator = new HashMap<String, String>();
        for (int i = 0; i < count; i++) {
            var entry = read(offset + 20 + 12L * i, 12);
            locator.put(
                    readString(offset + unsignedInt(entry, 0), entry.getShort(8)),
                    readString(offset + unsignedInt(entry, 4), entry.getShort(10)));
        }
        return locator;
    }

    private String readString(long offset, short length) {
        return new String(read(offset, Short.toUnsignedInt(length)).array(), UTF_16LE);
    }

    long diskSize() {
        return diskSize;
    }

    int sectorSize() {
        return sectorSize;
    }

    /**
     * Returns the paths that a differencing disk records for its parent disk on the Hyper-V host;
     * empty if there is no parent.
     */
    List<String> parentPaths() {
        return Stream.of("relative_path", "absolute_win32_path", "volume_path")
                .flatMap(key -> Stream.ofNullable(parentLocator.get(key)))
                .toList();
    }

    /**
     * Returns whether this disk is based on the current content of {@code parent}. Writing to a
     * disk changes its GUID, which invalidates its children.
     */
    boolean isChildOf(VhdxReader parent) {
        return Stream.of("parent_linkage", "parent_linkage2")
                .anyMatch(key ->
                        ("{" + parent.dataWriteGuid + "}")
                                .equalsIgnoreCase(parentLocator.get(key)));
    }

    void copyChanges(Sink sink, DoubleConsumer progress) throws IOException {
        int sectorsPerBlock = blockSize / sectorSize;
        // After each group of block entries, the block table has one entry for that group's sector
        // bitmap.
        int blocksPerGroup = SECTORS_PER_BITMAP / sectorsPerBlock;
        var buffer = new byte[RawDiskWriter.CHUNK_BYTES];
        for (long block = 0; block * blockSize < diskSize; block++) {
            long entry = readBlockTableEntry(block + block / blocksPerGroup);
            long offset = block * blockSize;
            int length = (int) Math.min(blockSize, diskSize - offset);
            switch ((int) (entry & 7)) {
                case BLOCK_ZERO, BLOCK_UNMAPPED -> {
                    Arrays.fill(buffer, (byte) 0);
                    for (int position = 0; position < length; position += buffer.length) {
                        sink.write(
                                offset + position,
                                buffer,
                                Math.min(buffer.length, length - position));
                    }
                }
                case BLOCK_FULLY_PRESENT -> copy(fileOffsetOf(entry), offset, length, buffer, sink);
                case BLOCK_PARTIALLY_PRESENT -> {
                    long bitmapOffset =
                            fileOffsetOf(
                                    readBlockTableEntry(
                                            block / blocksPerGroup * (blocksPerGroup + 1)
                                                    + blocksPerGroup));
                    var presentSectors =
                            BitSet.valueOf(
                                            read(
                                                    bitmapOffset
                                                            + block
                                                                    % blocksPerGroup
                                                                    * sectorsPerBlock
                                                                    / 8,
                                                    sectorsPerBlock / 8))
                                    .get(0, length / sectorSize);
                    for (int from = presentSectors.nextSetBit(0); from >= 0; ) {
                        int to = presentSectors.nextClearBit(from);
                        long offsetInBlock = (long) from * sectorSize;
                        copy(
                                fileOffsetOf(entry) + offsetInBlock,
                                offset + offsetInBlock,
                                (to - from) * sectorSize,
                                buffer,
                                sink);
                        from = presentSectors.nextSetBit(to);
                    }
                }
                default -> {
                    // The block is unchanged, so there is nothing to copy.
                }
            }
            progress.accept((double) (offset + length) / diskSize);
        }
    }

    /**
     * An entry's lowest three bits are the block's state, and its upper bits are the block's
     * MiB-aligned file offset.
     */
    private long readBlockTableEntry(long index) {
        if (index * Long.BYTES >= blockTable.length()) {
            throw damagedFileError("its block table is too short");
        }
        return read(blockTable.offset() + index * Long.BYTES, Long.BYTES).getLong(0);
    }

    private long fileOffsetOf(long entry) {
        if ((entry & 7) < BLOCK_FULLY_PRESENT || (entry & -MIB) < MIB) {
            throw damagedFileError("its block table is invalid");
        }
        return entry & -MIB;
    }

    private void copy(long fileOffset, long diskOffset, int length, byte[] buffer, Sink sink)
            throws IOException {
        for (int position = 0; position < length; position += buffer.length) {
            int pieceLength = Math.min(buffer.length, length - position);
            readFully(fileOffset + position, ByteBuffer.wrap(buffer, 0, pieceLength));
            sink.write(diskOffset + position, buffer, pieceLength);
        }
    }

    private ByteBuffer read(long offset, int length) {
        return readFully(offset, ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN));
    }

    private ByteBuffer readFully(long offset, ByteBuffer buffer) {
        try {
            while (buffer.hasRemaining()) {
                if (offset < 0
                        || offset > 2 * MAX_DISK_BYTES
                        || file.read(buffer, offset + buffer.position()) < 0) {
                    throw damagedFileError("it refers to data beyond its end");
                }
            }
            return buffer.rewind();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long unsignedInt(ByteBuffer bytes, int position) {
        return Integer.toUnsignedLong(bytes.getInt(position));
    }

    /** Reads a GUID, whose first three fields are stored little-endian. */
    private static String readGuid(ByteBuffer bytes, int position) {
        long high =
                unsignedInt(bytes, position) << 32
                        | Short.toUnsignedLong(bytes.getShort(position + 4)) << 16
                        | Short.toUnsignedLong(bytes.getShort(position + 6));
        return new UUID(high, Long.reverseBytes(bytes.getLong(position + 8))).toString();
    }

    private ImportException damagedFileError(String reason) {
        return new ImportException(
                "%s is truncated or damaged: %s.".formatted(displayName, reason),
                "Export or copy it again.");
    }
}
