package dev.belay.importer;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.UUID;
import java.util.zip.CRC32C;

/**
 * Writes a differencing VHDX, as Hyper-V does for a checkpoint. No free tool can create such a
 * file.
 */
@SuppressWarnings("ByteBufferBackingArray") // All buffers here wrap whole arrays.
public final class VhdxWriter {
    private static final int MIB = 1 << 20;
    private static final int SECTOR_BYTES = 512;

    /**
     * The number of blocks that share a sector bitmap. In the block table, the bitmap's entry
     * follows the entries of these blocks.
     */
    private static final int BLOCKS_PER_GROUP = 4096;

    private VhdxWriter() {}

    /** Returns the GUID that a differencing disk uses to identify this file as its parent. */
    public static UUID dataWriteGuid(Path vhdx) throws IOException {
        try (var in = Files.newInputStream(vhdx)) {
            var header = littleEndian(in.readNBytes(192 << 10));
            int offset =
                    header.getLong((64 << 10) + 8) > header.getLong((128 << 10) + 8)
                            ? 64 << 10
                            : 128 << 10;
            return new UUID(
                    Integer.toUnsignedLong(header.getInt(offset + 32)) << 32
                            | Short.toUnsignedLong(header.getShort(offset + 36)) << 16
                            | Short.toUnsignedLong(header.getShort(offset + 38)),
                    Long.reverseBytes(header.getLong(offset + 40)));
        }
    }

    /**
     * Writes the difference between two raw disks. Both must have the same size, a multiple of 1
     * MiB below 4 GiB.
     *
     * @param parent the VHDX that has the content of {@code before}
     */
    public static void writeCheckpoint(Path target, Path parent, Path before, Path after)
            throws IOException {
        var header = littleEndian(new byte[4 * MIB]);
        header.put(0, "vhdxfile".getBytes(StandardCharsets.US_ASCII));
        putGuid(
                header,
                (64 << 10) + 32,
                UUID.nameUUIDFromBytes(target.toString().getBytes(StandardCharsets.UTF_8))
                        .toString());
        putSignatureAndChecksum(header, 64 << 10, 4 << 10, "head");
        int regionTableOffset = 192 << 10;
        header.putInt(regionTableOffset + 8, 2);
        putGuid(header, regionTableOffset + 16, "2dc27766-f623-4200-9d64-115e9bfd4a08");
        header.putLong(regionTableOffset + 32, 2 * MIB).putInt(regionTableOffset + 40, MIB);
        putGuid(header, regionTableOffset + 48, "8b7ca206-4790-4b9a-b8fe-575f050f886e");
        header.putLong(regionTableOffset + 64, MIB).putInt(regionTableOffset + 72, MIB);
        putSignatureAndChecksum(header, regionTableOffset, 64 << 10, "regi");
        putMetadata(header, Files.size(after), parent);
        try (var out = new RandomAccessFile(target.toFile(), "rw");
                var oldData = Files.newInputStream(before);
                var newData = Files.newInputStream(after)) {
            out.setLength(header.limit());
            var sectorBitmap = new BitSet();
            for (int block = 0; block < Files.size(after) / MIB; block++) {
                header.putLong(
                        2 * MIB + 8 * block,
                        writeBlock(
                                out,
                                block,
                                oldData.readNBytes(MIB),
                                newData.readNBytes(MIB),
                                sectorBitmap));
            }
            header.putLong(2 * MIB + 8 * BLOCKS_PER_GROUP, 3 * MIB | 6)
                    .put(3 * MIB, sectorBitmap.toByteArray());
            out.seek(0);
            out.write(header.array());
        }
    }

    /**
     * Appends a block if necessary, and returns its block table entry. The entry's low bits hold
     * the state: 0 for unchanged, 2 for all zeros, 6 for fully present and 7 for partially present.
     */
    private static long writeBlock(
            RandomAccessFile out, int block, byte[] oldData, byte[] newData, BitSet sectorBitmap)
            throws IOException {
        if (Arrays.equals(oldData, newData)) {
            return 0;
        }
        if (Arrays.equals(newData, new byte[MIB])) {
            return 2;
        }
        boolean isFullyPresent = true;
        for (int offset = 0; offset < MIB; offset += SECTOR_BYTES) {
            if (Arrays.equals(
                    oldData,
                    offset,
                    offset + SECTOR_BYTES,
                    newData,
                    offset,
                    offset + SECTOR_BYTES)) {
                // Fill unchanged sectors with garbage. They are not set in the bitmap, so a reader
                // must ignore them.
                Arrays.fill(newData, offset, offset + SECTOR_BYTES, (byte) 0x55);
                isFullyPresent = false;
            } else {
                sectorBitmap.set(block * (MIB / SECTOR_BYTES) + offset / SECTOR_BYTES);
            }
        }
        long fileOffset = out.length();
        out.seek(fileOffset);
        out.write(newData);
        return fileOffset | (isFullyPresent ? 6 : 7);
    }

    private static void putMetadata(ByteBuffer header, long size, Path parent) throws IOException {
        var itemGuids =
                List.of(
                        "caa16737-fa36-4d43-b3b6-33f0aa44e76b",
                        "2fa54224-cd1b-4876-b211-5dbed83bf4b8",
                        "8141bf1d-a96f-4709-ba47-f233a8faab5f",
                        "a8d35f2d-b30b-454d-abf7-d3d84834ab0c");
        header.put(MIB, "metadata".getBytes(StandardCharsets.US_ASCII))
                .putShort(MIB + 10, (short) 4);
        int firstItemOffset = 64 << 10;
        for (int i = 0; i < itemGuids.size(); i++) {
            putGuid(header, MIB + 32 + 32 * i, itemGuids.get(i));
            header.putInt(MIB + 48 + 32 * i, firstItemOffset + 8 * i).putInt(MIB + 52 + 32 * i, 8);
        }
        header.putInt(MIB + firstItemOffset, MIB).putInt(MIB + firstItemOffset + 4, 2);
        header.putLong(MIB + firstItemOffset + 8, size)
                .putInt(MIB + firstItemOffset + 16, SECTOR_BYTES);
        int locatorOffset = MIB + firstItemOffset + 24;
        header.putShort(locatorOffset + 18, (short) 2);
        var keysAndValues =
                List.of(
                        "parent_linkage",
                        "{" + dataWriteGuid(parent) + "}",
                        "relative_path",
                        ".\\" + parent.getFileName());
        for (int i = 0; i < keysAndValues.size(); i++) {
            var bytes = keysAndValues.get(i).getBytes(StandardCharsets.UTF_16LE);
            int entryOffset = locatorOffset + 20 + 12 * (i / 2);
            header.putInt(entryOffset + 4 * (i % 2), 512 * (i + 1))
                    .putShort(entryOffset + 8 + 2 * (i % 2), (short) bytes.length)
                    .put(locatorOffset + 512 * (i + 1), bytes);
        }
    }

    private static void putSignatureAndChecksum(
            ByteBuffer header, int offset, int length, String signature) {
        header.put(offset, signature.getBytes(StandardCharsets.US_ASCII));
        var crc = new CRC32C();
        crc.update(header.array(), offset, length);
        header.putInt(offset + 4, (int) crc.getValue());
    }

    private static void putGuid(ByteBuffer header, int offset, String text) {
        var guid = UUID.fromString(text);
        long high = guid.getMostSignificantBits();
        header.putInt(offset, (int) (high >> 32))
                .putShort(offset + 4, (short) (high >> 16))
                .putShort(offset + 6, (short) high)
                .putLong(offset + 8, Long.reverseBytes(guid.getLeastSignificantBits()));
    }

    private static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
