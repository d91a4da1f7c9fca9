package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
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
 * Reads a VHDX file's metadata, and the changes in a differencing one (a Hyper-V checkpoint), which
 * QEMU cannot open. The format is specified in [MS-VHDX].
 */
final class Vhdx {
    private static final int KIB = 1024;
    private static final long MIB = 1 << 20;
    private static final long MAX_SIZE = 64L << 40;
    private static final int TABLE = 64 * KIB;
    private static final int MAX_ENTRIES = 2047;
    private static final int MAX_LOCATOR_ENTRIES = 64;

    private static final String BAT = "2dc27766-f623-4200-9d64-115e9bfd4a08";
    private static final String METADATA = "8b7ca206-4790-4b9a-b8fe-575f050f886e";
    private static final String PARAMETERS = "caa16737-fa36-4d43-b3b6-33f0aa44e76b";
    private static final String SIZE = "2fa54224-cd1b-4876-b211-5dbed83bf4b8";
    private static final String SECTOR = "8141bf1d-a96f-4709-ba47-f233a8faab5f";
    private static final String LOCATOR = "a8d35f2d-b30b-454d-abf7-d3d84834ab0c";

    private static final int ZERO = 2;
    private static final int UNMAPPED = 3;
    private static final int FULLY_PRESENT = 6;
    private static final int PARTIALLY_PRESENT = 7;
    private static final int SECTORS_PER_BITMAP = 1 << 23;

    private final FileChannel file;
    private final String name;
    private final String dataWriteGuid;
    private final Range table;
    private final int blockSize;
    private final int sectorSize;
    private final long size;
    private final Map<String, String> locator;

    private record Range(long offset, long length) {}

    /** Receives the changes, in pieces of at most 1 MiB. */
    interface Sink {
        void write(long offset, byte[] data, int length) throws IOException;
    }

    /**
     * @param name for messages
     */
    Vhdx(FileChannel file, String name) throws IOException {
        this.file = file;
        this.name = name;
        var header = header();
        if (header.getLong(48) != 0 || header.getLong(56) != 0) {
            throw new ImportException(
                    "%s was copied while it was in use: its log has not been replayed."
                            .formatted(name),
                    "Shut the VM down in Hyper-V, and export it again.");
        }
        dataWriteGuid = guid(header, 32);
        var regions =
                intact(192 * KIB, TABLE, "regi")
                        .or(() -> intact(256 * KIB, TABLE, "regi"))
                        .orElseThrow(() -> damaged("it has no valid region table"));
        var region = entries(regions, regions.getInt(8), 16, true);
        table = required(region, BAT);
        long start = required(region, METADATA).offset();
        var metadata = read(start, TABLE);
        var items = entries(metadata, metadata.getShort(10), 32, false);
        var parameters = read(start + required(items, PARAMETERS).offset(), 8);
        blockSize = parameters.getInt(0);
        sectorSize = read(start + required(items, SECTOR).offset(), 4).getInt(0);
        size = read(start + required(items, SIZE).offset(), 8).getLong(0);
        if (Integer.bitCount(blockSize) != 1
                || blockSize < MIB
                || blockSize > 256 * MIB
                || (sectorSize != 512 && sectorSize != 4096)
                || size <= 0
                || size > MAX_SIZE
                || size % sectorSize != 0) {
            throw damaged("its size, block size or sector size is invalid");
        }
        boolean hasParent = (parameters.getInt(4) & 2) != 0;
        locator = hasParent ? locator(start, required(items, LOCATOR)) : Map.of();
        if (hasParent && parentPaths().isEmpty()) {
            throw damaged("it does not name its parent");
        }
    }

    /** The two headers are written alternately. */
    private ByteBuffer header() {
        return Stream.of(64 * KIB, 128 * KIB)
                .flatMap(offset -> intact(offset, 4 * KIB, "head").stream())
                .max(Comparator.comparingLong(header -> header.getLong(8)))
                .orElseThrow(() -> damaged("it has no valid VHDX header"));
    }

    private Optional<ByteBuffer> intact(int offset, int length, String signature) {
        var raw = new byte[length];
        var bytes = fill(offset, ByteBuffer.wrap(raw).order(ByteOrder.LITTLE_ENDIAN));
        int expected = bytes.getInt(4);
        var crc = new CRC32C();
        bytes.putInt(4, 0);
        crc.update(raw);
        return Optional.of(bytes)
                .filter(_ -> (int) crc.getValue() == expected)
                .filter(_ -> new String(raw, 0, 4, StandardCharsets.US_ASCII).equals(signature));
    }

    private Map<String, Range> entries(ByteBuffer bytes, int count, int first, boolean wide) {
        if (count < 0 || count > MAX_ENTRIES) {
            throw damaged("a table has too many entries");
        }
        var entries = new HashMap<String, Range>();
        for (int at = first; at < first + 32 * count; at += 32) {
            entries.put(
                    guid(bytes, at),
                    new Range(
                            wide ? bytes.getLong(at + 16) : unsigned(bytes, at + 16),
                            unsigned(bytes, at + (wide ? 24 : 20))));
        }
        return entries;
    }

    private Range required(Map<String, Range> entries, String guid) {
        return Optional.ofNullable(entries.get(guid))
                .orElseThrow(() -> damaged("its metadata is incomplete"));
    }

    private Map<String, String> locator(long start, Range item) {
        long offset = start + item.offset();
        int count = Short.toUnsignedInt(read(offset, 20).getShort(18));
        if (count > MAX_LOCATOR_ENTRIES) {
            throw damaged("its parent locator has too many entries");
        }
        var pairs = new HashMap<String, String>();
        for (int k = 0; k < count; k++) {
            var entry = read(offset + 20 + 12L * k, 12);
            pairs.put(
                    text(offset + unsigned(entry, 0), entry.getShort(8)),
                    text(offset + unsigned(entry, 4), entry.getShort(10)));
        }
        return pairs;
    }

    private String text(long offset, short length) {
        return new String(
                read(offset, Short.toUnsignedInt(length)).array(), StandardCharsets.UTF_16LE);
    }

    long size() {
        return size;
    }

    int sectorSize() {
        return sectorSize;
    }

    /** Returns the paths that the parent had on the old host; empty if there is no parent. */
    List<String> parentPaths() {
        return Stream.of("relative_path", "absolute_win32_path", "volume_path")
                .flatMap(key -> Stream.ofNullable(locator.get(key)))
                .toList();
    }

    /** A parent gets a new GUID when it is written to, which invalidates its children. */
    boolean isChildOf(Vhdx parent) {
        return Stream.of("parent_linkage", "parent_linkage2")
                .anyMatch(key ->
                        ("{" + parent.dataWriteGuid + "}").equalsIgnoreCase(locator.get(key)));
    }

    /** Passes on everything in which a differencing disk differs from its parent. */
    void changes(Sink sink, DoubleConsumer progress) throws IOException {
        int sectors = blockSize / sectorSize;
        // The table has one bitmap entry after each group of blocks.
        int group = SECTORS_PER_BITMAP / sectors;
        var buffer = new byte[RawFile.CHUNK];
        for (long block = 0; block * blockSize < size; block++) {
            long entry = entry(block + block / group);
            long offset = block * blockSize;
            int length = (int) Math.min(blockSize, size - offset);
            switch ((int) (entry & 7)) {
                case ZERO, UNMAPPED -> {
                    Arrays.fill(buffer, (byte) 0);
                    for (int at = 0; at < length; at += buffer.length) {
                        sink.write(offset + at, buffer, Math.min(buffer.length, length - at));
                    }
                }
                case FULLY_PRESENT -> copy(location(entry), offset, length, buffer, sink);
                case PARTIALLY_PRESENT -> {
                    long bitmap = location(entry(block / group * (group + 1) + group));
                    var present =
                            BitSet.valueOf(read(bitmap + block % group * sectors / 8, sectors / 8))
                                    .get(0, length / sectorSize);
                    for (int from = present.nextSetBit(0); from >= 0; ) {
                        int to = present.nextClearBit(from);
                        long skipped = (long) from * sectorSize;
                        copy(
                                location(entry) + skipped,
                                offset + skipped,
                                (to - from) * sectorSize,
                                buffer,
                                sink);
                        from = present.nextSetBit(to);
                    }
                }
                default -> {
                    // The parent has this block.
                }
            }
            progress.accept((double) (offset + length) / size);
        }
    }

    private long entry(long index) {
        if (index * Long.BYTES >= table.length()) {
            throw damaged("its block table is too short");
        }
        return read(table.offset() + index * Long.BYTES, Long.BYTES).getLong(0);
    }

    private long location(long entry) {
        if ((entry & 7) < FULLY_PRESENT || (entry & -MIB) < MIB) {
            throw damaged("its block table is invalid");
        }
        return entry & -MIB;
    }

    private void copy(long from, long to, int length, byte[] buffer, Sink sink) throws IOException {
        for (int at = 0; at < length; at += buffer.length) {
            int piece = Math.min(buffer.length, length - at);
            fill(from + at, ByteBuffer.wrap(buffer, 0, piece));
            sink.write(to + at, buffer, piece);
        }
    }

    private ByteBuffer read(long offset, int length) {
        return fill(offset, ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN));
    }

    private ByteBuffer fill(long offset, ByteBuffer into) {
        try {
            while (into.hasRemaining()) {
                if (offset < 0
                        || offset > 2 * MAX_SIZE
                        || file.read(into, offset + into.position()) < 0) {
                    throw damaged("it refers to data beyond its end");
                }
            }
            return into.rewind();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long unsigned(ByteBuffer bytes, int at) {
        return Integer.toUnsignedLong(bytes.getInt(at));
    }

    /** The first three fields of a GUID are little-endian. */
    private static String guid(ByteBuffer bytes, int at) {
        long high =
                unsigned(bytes, at) << 32
                        | Short.toUnsignedLong(bytes.getShort(at + 4)) << 16
                        | Short.toUnsignedLong(bytes.getShort(at + 6));
        return new UUID(high, Long.reverseBytes(bytes.getLong(at + 8))).toString();
    }

    private ImportException damaged(String why) {
        return new ImportException(
                "%s is truncated or damaged: %s.".formatted(name, why), "Export or copy it again.");
    }
}
