package dev.belay.qemu.image;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;

/**
 * Tells how long a raw disk must be for what is on it: partitions, a CD, or an ext file system. No
 * system could use one that is shorter.
 */
final class RawContent {
    private static final int SECTOR = 512;

    private static final int TABLE = 446;
    private static final int ENTRY = 16;
    private static final int PROTECTIVE = 0xEE;

    /** All systems make as many; a table with more is not read. */
    private static final int MOST_PARTITIONS = 128;

    private static final int GPT_ENTRY = 128;

    private static final int CD_DESCRIPTOR = 0x8000;

    private static final int EXT_DESCRIPTOR = 1024;
    private static final int EXT_MAGIC = 0xEF53;
    private static final int EXT_LARGEST_BLOCK = 6;

    private RawContent() {}

    /** In bytes; 0 when it holds nothing that is known here. */
    static long end(FileChannel disk) throws IOException {
        var first = read(disk, 0, SECTOR);
        if (first.limit() < SECTOR) {
            return 0;
        }
        var cd = read(disk, CD_DESCRIPTOR, SECTOR);
        if (begins(cd, "\1CD001")) {
            // Such an image may have partitions, too, for sticks. They are rounded up.
            return Integer.toUnsignedLong(cd.getInt(80)) * Short.toUnsignedInt(cd.getShort(128));
        }
        var gpt = read(disk, SECTOR, SECTOR);
        if (begins(gpt, "EFI PART")) {
            return gpt(disk, gpt);
        }
        var ext = read(disk, EXT_DESCRIPTOR, SECTOR);
        if (ext.limit() == SECTOR && Short.toUnsignedInt(ext.getShort(56)) == EXT_MAGIC) {
            return ext(ext);
        }
        return first.getShort(510) == (short) 0xAA55 ? partitions(first) : 0;
    }

    /** Whether it is for CD drives. Some of Windows have only what UDF writes there. */
    static boolean isMedium(FileChannel file) throws IOException {
        var descriptor = read(file, CD_DESCRIPTOR, SECTOR);
        return begins(descriptor, "\1CD001") || begins(descriptor, "\0BEA01");
    }

    private static long gpt(FileChannel disk, ByteBuffer header) throws IOException {
        int count = header.getInt(80);
        if (count < 1 || count > MOST_PARTITIONS || header.getInt(84) != GPT_ENTRY) {
            return 0;
        }
        var entries = read(disk, header.getLong(72) * SECTOR, count * GPT_ENTRY);
        long end = 0;
        for (int at = 0; at + GPT_ENTRY <= entries.limit(); at += GPT_ENTRY) {
            boolean isUsed = entries.getLong(at) != 0 || entries.getLong(at + 8) != 0;
            end = Math.max(end, isUsed ? (entries.getLong(at + 40) + 1) * SECTOR : 0);
        }
        return end;
    }

    private static long partitions(ByteBuffer first) {
        long end = 0;
        for (int at = TABLE; at < TABLE + 4 * ENTRY; at += ENTRY) {
            int state = Byte.toUnsignedInt(first.get(at));
            int type = Byte.toUnsignedInt(first.get(at + 4));
            if (state != 0 && state != 0x80) {
                return 0; // It is a file system's first sector, which ends in the same mark.
            }
            if (type != 0 && type != PROTECTIVE) {
                long begin = Integer.toUnsignedLong(first.getInt(at + 8));
                long length = Integer.toUnsignedLong(first.getInt(at + 12));
                end = Math.max(end, (begin + length) * SECTOR);
            }
        }
        return end;
    }

    private static long ext(ByteBuffer descriptor) {
        int block = descriptor.getInt(24);
        return block < 0 || block > EXT_LARGEST_BLOCK
                ? 0
                : Integer.toUnsignedLong(descriptor.getInt(4)) * (1024L << block);
    }

    private static boolean begins(ByteBuffer text, String mark) {
        var bytes = mark.getBytes(StandardCharsets.US_ASCII);
        return text.limit() == SECTOR && text.slice(0, bytes.length).equals(ByteBuffer.wrap(bytes));
    }

    private static ByteBuffer read(FileChannel disk, long at, int length) throws IOException {
        return ImageEnd.read(disk, at, length).order(ByteOrder.LITTLE_ENDIAN);
    }
}
