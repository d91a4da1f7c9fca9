package dev.belay.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;

/**
 * Writes test files in the snapshot formats of VMware ESXi, which qemu-img can read but not create.
 * Both formats store data in units called grains, and locate them through a directory of grain
 * tables. For the magic numbers and header offsets, see QEMU's block/vmdk.c.
 */
public enum EsxiSnapshotFormat {
    VMFS_SPARSE("vmfsSparse", 512, Integer.BYTES),
    SE_SPARSE("seSparse", 4096, Long.BYTES);

    public static final int BLOCK_BYTES = 4096;

    private static final int SECTOR_BYTES = 512;
    private static final int ENTRIES_PER_TABLE = 4096;
    private static final int DIRECTORY_OFFSET = 2048;

    private final String type;
    private final int grainBytes;
    private final int entryBytes;

    EsxiSnapshotFormat(String type, int grainBytes, int entryBytes) {
        this.type = type;
        this.grainBytes = grainBytes;
        this.entryBytes = entryBytes;
    }

    public String type() {
        return type;
    }

    /**
     * Writes a descriptor for the existing {@code base-flat.vmdk}. Returns the path of a new VM
     * configuration (.vmx) that uses this disk.
     */
    public static Path writeBaseDescriptor(Path directory, long diskBytes) throws IOException {
        return writeDescriptor(
                directory, "base", "vmfs", "parentCID=ffffffff", diskBytes, "base-flat.vmdk");
    }

    private static Path writeDescriptor(
            Path directory,
            String name,
            String createType,
            String parentLines,
            long diskBytes,
            String dataFileName)
            throws IOException {
        Files.writeString(
                directory.resolve(name + ".vmdk"),
                "# Disk DescriptorFile\nversion=1\nCID=1\n%s\ncreateType=\"%s\"\nRW %d %s \"%s\"\n"
                        .formatted(
                                parentLines,
                                createType,
                                diskBytes / SECTOR_BYTES,
                                createType.toUpperCase(Locale.ROOT),
                                dataFileName));
        return Files.writeString(
                directory.resolve(name + ".vmx"),
                "guestOS=debian12-64\nmemSize=128\nscsi0:0.present=TRUE\nscsi0:0.fileName=%s.vmdk\n"
                        .formatted(name));
    }

    /**
     * Writes a snapshot as {@code <type>.vmdk} and {@code <type>-delta.vmdk}. Returns the path of a
     * new VM configuration (.vmx) that uses the snapshot.
     *
     * @param parentName the name of the parent's descriptor, without its extension
     * @param blocks the new content of each changed block, keyed by disk offset
     */
    public Path write(Path directory, String parentName, long diskBytes, Map<Long, byte[]> blocks)
            throws IOException {
        boolean isSeSparse = this == SE_SPARSE;
        int tableCount =
                Math.toIntExact(Math.ceilDiv(diskBytes, (long) grainBytes * ENTRIES_PER_TABLE));
        int tablesOffset =
                DIRECTORY_OFFSET
                        + Math.ceilDiv(tableCount * entryBytes, SECTOR_BYTES) * SECTOR_BYTES;
        int grainsOffset =
                Math.toIntExact(tablesOffset + (long) tableCount * ENTRIES_PER_TABLE * entryBytes);
        var dataFileName = type + "-delta.vmdk";
        Files.deleteIfExists(directory.resolve(dataFileName));
        try (var file =
                FileChannel.open(
                        directory.resolve(dataFileName),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            var metadata =
                    file.map(FileChannel.MapMode.READ_WRITE, 0, grainsOffset)
                            .order(ByteOrder.LITTLE_ENDIAN);
            if (isSeSparse) {
                metadata.putLong(0xcafebabeL)
                        .putLong(0x2_0000_0001L)
                        .putLong(diskBytes / SECTOR_BYTES)
                        .putLong(8)
                        .putLong(64);
                metadata.putLong(80, 1).putLong(SECTOR_BYTES, 0xcafecafeL);
                metadata.putLong(128, DIRECTORY_OFFSET / SECTOR_BYTES)
                        .putLong(136, (tablesOffset - DIRECTORY_OFFSET) / SECTOR_BYTES);
                metadata.putLong(144, tablesOffset / SECTOR_BYTES)
                        .putLong(192, grainsOffset / SECTOR_BYTES);
            } else {
                metadata.putInt(0x44574f43)
                        .putInt(1)
                        .putInt(3)
                        .putInt((int) (diskBytes / SECTOR_BYTES));
                metadata.putInt(1).putInt(DIRECTORY_OFFSET / SECTOR_BYTES).putInt(tableCount);
            }
            long writtenBlockCount = 0;
            for (var block : blocks.entrySet()) {
                int grainIndex = (int) (block.getKey() / grainBytes);
                int tableIndex = grainIndex / ENTRIES_PER_TABLE;
                if (isSeSparse) {
                    boolean isAllZeros = Arrays.equals(block.getValue(), new byte[BLOCK_BYTES]);
                    metadata.putLong(
                            DIRECTORY_OFFSET + tableIndex * entryBytes, (1L << 60) | tableIndex);
                    metadata.putLong(
                            tablesOffset + grainIndex * entryBytes,
                            isAllZeros
                                    ? 2L << 60
                                    : (3L << 60)
                                            | ((writtenBlockCount & 0xfff) << 48)
                                            | (writtenBlockCount >> 12));
                } else {
                    metadata.putInt(
                            DIRECTORY_OFFSET + tableIndex * entryBytes,
                            (tablesOffset + tableIndex * ENTRIES_PER_TABLE * entryBytes)
                                    / SECTOR_BYTES);
                    for (int grainInBlock = 0;
                            grainInBlock < BLOCK_BYTES / grainBytes;
                            grainInBlock++) {
                        metadata.putInt(
                                tablesOffset + (grainIndex + grainInBlock) * entryBytes,
                                (int)
                                                ((grainsOffset + writtenBlockCount * BLOCK_BYTES)
                                                        / SECTOR_BYTES)
                                        + grainInBlock);
                    }
                }
                file.write(
                        ByteBuffer.wrap(block.getValue()),
                        grainsOffset + writtenBlockCount++ * BLOCK_BYTES);
            }
        }
        return writeDescriptor(
                directory,
                type,
                type,
                "parentCID=1\nparentFileNameHint=\"%s.vmdk\"".formatted(parentName),
                diskBytes,
                dataFileName);
    }

    /**
     * Returns about {@code count} changed blocks, in scattered runs of 4 to 128 KiB. Some blocks
     * contain only zeros.
     */
    public static Map<Long, byte[]> randomChanges(Random random, long diskBytes, long count) {
        var blockPool = new byte[50][BLOCK_BYTES];
        Stream.of(blockPool).skip(2).forEach(random::nextBytes);
        var blocks = new LinkedHashMap<Long, byte[]>();
        while (blocks.size() < count) {
            long start = random.nextLong(diskBytes / BLOCK_BYTES);
            long end = Math.min(diskBytes / BLOCK_BYTES, start + random.nextInt(1, 33));
            for (long block = start; block < end; block++) {
                blocks.put(block * BLOCK_BYTES, blockPool[random.nextInt(blockPool.length)]);
            }
        }
        return blocks;
    }
}
