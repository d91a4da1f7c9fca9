package dev.belay.qemu.image;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;

/**
 * Determines the minimum length of a raw disk image from its partition table or file system (ISO
 * 9660 or ext2/3/4). If the file is shorter than that, it has been truncated.
 */
final class RawImageInspector {
    private static final int SECTOR_BYTES = 512;

    private static final int MBR_TABLE_OFFSET = 446;
    private static final int MBR_ENTRY_BYTES = 16;
    private static final int GPT_PROTECTIVE_TYPE = 0xEE;

    /** The standard table size. A larger table is ignored. */
    private static final int MAX_GPT_ENTRIES = 128;

    private static final int GPT_ENTRY_BYTES = 128;

    private static final int CD_DESCRIPTOR_OFFSET = 0x8000;

    private static final int EXT_SUPERBLOCK_OFFSET = 1024;
    private static final int EXT_MAGIC = 0xEF53;
    private static final int EXT_MAX_BLOCK_SIZE_SHIFT = 6;

    private RawImageInspector() {}

    /** Returns the minimum length in bytes, or 0 if the content is not recognized. */
    static long minLength(FileChannel disk) throws IOException {
        var bootSector = read(disk, 0, SECTOR_BYTES);
        if (bootSector.limit() < SECTOR_BYTES) {
            return 0;
        }
        var cdDescriptor = read(disk, CD_DESCRIPTOR_OFFSET, SECTOR_BYTES);
        if (startsWith(cdDescriptor, "\1CD001")) {
            // Use the ISO's volume size, even if the ISO also has a partition table for booting
            // from USB. The sizes in that table are rounded up, and could make a complete file seem
            // truncated.
            return Integer.toUnsignedLong(cdDescriptor.getInt(80))
                    * Short.toUnsignedInt(cdDescriptor.getShort(128));
        }
        var gptHeader = read(disk, SECTOR_BYTES, SECTOR_BYTES);
        if (startsWith(gptHeader, "EFI PART")) {
            return lastGptPartitionEnd(disk, gptHeader);
        }
        var superblock = read(disk, EXT_SUPERBLOCK_OFFSET, SECTOR_BYTES);
        if (superblock.limit() == SECTOR_BYTES
                && Short.toUnsignedInt(superblock.getShort(56)) == EXT_MAGIC) {
            return extFileSystemLength(superblock);
        }
        return bootSector.getShort(510) == (short) 0xAA55 ? lastMbrPartitionEnd(bootSector) : 0;
    }

    /**
     * Returns whether the file is a CD or DVD image. Some Windows images have only a UDF
     * descriptor.
     */
    static boolean isIso(FileChannel file) throws IOException {
        var descriptor = read(file, CD_DESCRIPTOR_OFFSET, SECTOR_BYTES);
        return startsWith(descriptor, "\1CD001") || startsWith(descriptor, "\0BEA01");
    }

    private static long lastGptPartitionEnd(FileChannel disk, ByteBuffer header)
            throws IOException {
        int entryCount = header.getInt(80);
        if (entryCount < 1
                || entryCount > MAX_GPT_ENTRIES
                || header.getInt(84) != GPT_ENTRY_BYTES) {
            return 0;
        }
        var entries = read(disk, header.getLong(72) * SECTOR_BYTES, entryCount * GPT_ENTRY_BYTES);
        long end = 0;
        for (int offset = 0;
                offset + GPT_ENTRY_BYTES <= entries.limit();
                offset += GPT_ENTRY_BYTES) {
            boolean isUsed = entries.getLong(offset) != 0 || entries.getLong(offset + 8) != 0;
            end = Math.max(end, isUsed ? (entries.getLong(offset + 40) + 1) * SECTOR_BYTES : 0);
        }
        return end;
    }

    private static long lastMbrPartitionEnd(ByteBuffer bootSector) {
        long end = 0;
        for (int offset = MBR_TABLE_OFFSET;
                offset < MBR_TABLE_OFFSET + 4 * MBR_ENTRY_BYTES;
                offset += MBR_ENTRY_BYTES) {
            int bootFlag = Byte.toUnsignedInt(bootSector.get(offset));
            int type = Byte.toUnsignedInt(bootSector.get(offset + 4));
            if (bootFlag != 0 && bootFlag != 0x80) {
                return 0; // Not an MBR, but a file system's boot sector with the same signature.
            }
            if (type != 0 && type != GPT_PROTECTIVE_TYPE) {
                long startSector = Integer.toUnsignedLong(bootSector.getInt(offset + 8));
                long sectorCount = Integer.toUnsignedLong(bootSector.getInt(offset + 12));
                end = Math.max(end, (startSector + sectorCount) * SECTOR_BYTES);
            }
        }
        return end;
    }

    private static long extFileSystemLength(ByteBuffer superblock) {
        int blockSizeShift = superblock.getInt(24);
        return blockSizeShift < 0 || blockSizeShift > EXT_MAX_BLOCK_SIZE_SHIFT
                ? 0
                : Integer.toUnsignedLong(superblock.getInt(4)) * (1024L << blockSizeShift);
    }

    private static boolean startsWith(ByteBuffer sector, String magic) {
        var bytes = magic.getBytes(US_ASCII);
        return sector.limit() == SECTOR_BYTES
                && sector.slice(0, bytes.length).equals(ByteBuffer.wrap(bytes));
    }

    private static ByteBuffer read(FileChannel disk, long offset, int length) throws IOException {
        return ImageTruncationCheck.readUpTo(disk, offset, length).order(ByteOrder.LITTLE_ENDIAN);
    }
}
