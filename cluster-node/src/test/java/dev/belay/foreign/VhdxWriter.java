package dev.belay.foreign;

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

/** Writes a differencing VHDX, as Hyper-V does for a checkpoint. No free tool can. */
@SuppressWarnings("ByteBufferBackingArray") // All buffers here wrap whole arrays.
public final class VhdxWriter {
    private static final int MIB = 1 << 20;
    private static final int SECTOR = 512;
    private static final int GROUP = 4096;

    private VhdxWriter() {}

    /** Returns the GUID by which a child refers to this file. */
    public static UUID dataWriteGuid(Path vhdx) throws IOException {
        try (var in = Files.newInputStream(vhdx)) {
            var head = little(in.readNBytes(192 << 10));
            int at =
                    head.getLong((64 << 10) + 8) > head.getLong((128 << 10) + 8)
                            ? 64 << 10
                            : 128 << 10;
            return new UUID(
                    Integer.toUnsignedLong(head.getInt(at + 32)) << 32
                            | Short.toUnsignedLong(head.getShort(at + 36)) << 16
                            | Short.toUnsignedLong(head.getShort(at + 38)),
                    Long.reverseBytes(head.getLong(at + 40)));
        }
    }

    /**
     * Writes what turns one raw disk into another. Both have the same size, in whole MiB below 4
     * GiB.
     *
     * @param parent the VHDX that has the content of {@code before}
     */
    public static void checkpoint(Path target, Path parent, Path before, Path after)
            throws IOException {
        var head = little(new byte[4 * MIB]);
        head.put(0, "vhdxfile".getBytes(StandardCharsets.US_ASCII));
        putGuid(
                head,
                (64 << 10) + 32,
                UUID.nameUUIDFromBytes(target.toString().getBytes(StandardCharsets.UTF_8))
                        .toString());
        seal(head, 64 << 10, 4 << 10, "head");
        int regions = 192 << 10;
        head.putInt(regions + 8, 2);
        putGuid(head, regions + 16, "2dc27766-f623-4200-9d64-115e9bfd4a08");
        head.putLong(regions + 32, 2 * MIB).putInt(regions + 40, MIB);
        putGuid(head, regions + 48, "8b7ca206-4790-4b9a-b8fe-575f050f886e");
        head.putLong(regions + 64, MIB).putInt(regions + 72, MIB);
        seal(head, regions, 64 << 10, "regi");
        metadata(head, Files.size(after), parent);
        try (var out = new RandomAccessFile(target.toFile(), "rw");
                var older = Files.newInputStream(before);
                var newer = Files.newInputStream(after)) {
            out.setLength(head.limit());
            var bitmap = new BitSet();
            for (int block = 0; block < Files.size(after) / MIB; block++) {
                head.putLong(
                        2 * MIB + 8 * block,
                        block(out, block, older.readNBytes(MIB), newer.readNBytes(MIB), bitmap));
            }
            head.putLong(2 * MIB + 8 * GROUP, 3 * MIB | 6).put(3 * MIB, bitmap.toByteArray());
            out.seek(0);
            out.write(head.array());
        }
    }

    /** Returns the block's entry in the table. */
    private static long block(
            RandomAccessFile out, int block, byte[] older, byte[] newer, BitSet bitmap)
            throws IOException {
        if (Arrays.equals(older, newer)) {
            return 0;
        }
        if (Arrays.equals(newer, new byte[MIB])) {
            return 2;
        }
        boolean isWhole = true;
        for (int at = 0; at < MIB; at += SECTOR) {
            if (Arrays.equals(older, at, at + SECTOR, newer, at, at + SECTOR)) {
                // A reader must ignore the sectors that the bitmap leaves out.
                Arrays.fill(newer, at, at + SECTOR, (byte) 0x55);
                isWhole = false;
            } else {
                bitmap.set(block * (MIB / SECTOR) + at / SECTOR);
            }
        }
        long place = out.length();
        out.seek(place);
        out.write(newer);
        return place | (isWhole ? 6 : 7);
    }

    private static void metadata(ByteBuffer head, long size, Path parent) throws IOException {
        var items =
                List.of(
                        "caa16737-fa36-4d43-b3b6-33f0aa44e76b",
                        "2fa54224-cd1b-4876-b211-5dbed83bf4b8",
                        "8141bf1d-a96f-4709-ba47-f233a8faab5f",
                        "a8d35f2d-b30b-454d-abf7-d3d84834ab0c");
        head.put(MIB, "metadata".getBytes(StandardCharsets.US_ASCII)).putShort(MIB + 10, (short) 4);
        int first = 64 << 10;
        for (int k = 0; k < items.size(); k++) {
            putGuid(head, MIB + 32 + 32 * k, items.get(k));
            head.putInt(MIB + 48 + 32 * k, first + 8 * k).putInt(MIB + 52 + 32 * k, 8);
        }
        head.putInt(MIB + first, MIB).putInt(MIB + first + 4, 2);
        head.putLong(MIB + first + 8, size).putInt(MIB + first + 16, SECTOR);
        int locator = MIB + first + 24;
        head.putShort(locator + 18, (short) 2);
        var texts =
                List.of(
                        "parent_linkage",
                        "{" + dataWriteGuid(parent) + "}",
                        "relative_path",
                        ".\\" + parent.getFileName());
        for (int k = 0; k < texts.size(); k++) {
            var bytes = texts.get(k).getBytes(StandardCharsets.UTF_16LE);
            int entry = locator + 20 + 12 * (k / 2);
            head.putInt(entry + 4 * (k % 2), 512 * (k + 1))
                    .putShort(entry + 8 + 2 * (k % 2), (short) bytes.length)
                    .put(locator + 512 * (k + 1), bytes);
        }
    }

    private static void seal(ByteBuffer head, int at, int length, String signature) {
        head.put(at, signature.getBytes(StandardCharsets.US_ASCII));
        var crc = new CRC32C();
        crc.update(head.array(), at, length);
        head.putInt(at + 4, (int) crc.getValue());
    }

    private static void putGuid(ByteBuffer head, int at, String text) {
        var guid = UUID.fromString(text);
        long high = guid.getMostSignificantBits();
        head.putInt(at, (int) (high >> 32))
                .putShort(at + 4, (short) (high >> 16))
                .putShort(at + 6, (short) high)
                .putLong(at + 8, Long.reverseBytes(guid.getLeastSignificantBits()));
    }

    private static ByteBuffer little(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
