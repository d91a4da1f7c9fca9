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

/** Writes ESXi's snapshot formats, which qemu-img can read but not create. */
public enum EsxiSnapshot {
    VMFS_SPARSE("vmfsSparse", 512, Integer.BYTES),
    SE_SPARSE("seSparse", 4096, Long.BYTES);

    /** The unit in which a snapshot is changed. */
    public static final int BLOCK = 4096;

    private static final int SECTOR = 512;
    private static final int PER_TABLE = 4096;
    private static final int DIRECTORY = 2048;

    private final String type;
    private final int grain;
    private final int entry;

    EsxiSnapshot(String type, int grain, int entry) {
        this.type = type;
        this.grain = grain;
        this.entry = entry;
    }

    public String type() {
        return type;
    }

    /** Describes the existing {@code base-flat.vmdk}, and returns the .vmx file of its VM. */
    public static Path base(Path directory, long size) throws IOException {
        return describe(directory, "base", "vmfs", "parentCID=ffffffff", size, "base-flat.vmdk");
    }

    private static Path describe(
            Path directory, String name, String kind, String parent, long size, String data)
            throws IOException {
        Files.writeString(
                directory.resolve(name + ".vmdk"),
                "# Disk DescriptorFile\nversion=1\nCID=1\n%s\ncreateType=\"%s\"\nRW %d %s \"%s\"\n"
                        .formatted(
                                parent, kind, size / SECTOR, kind.toUpperCase(Locale.ROOT), data));
        return Files.writeString(
                directory.resolve(name + ".vmx"),
                "guestOS=debian12-64\nmemSize=128\nscsi0:0.present=TRUE\nscsi0:0.fileName=%s.vmdk\n"
                        .formatted(name));
    }

    /**
     * Writes {@code TYPE.vmdk} and {@code TYPE-delta.vmdk}, and returns the .vmx file of their VM.
     *
     * @param parent the name of the parent's descriptor, without its extension
     * @param blocks the new content of each changed block, by its offset on the disk
     */
    public Path write(Path directory, String parent, long size, Map<Long, byte[]> blocks)
            throws IOException {
        boolean se = this == SE_SPARSE;
        int count = Math.toIntExact(Math.ceilDiv(size, (long) grain * PER_TABLE));
        int tables = DIRECTORY + Math.ceilDiv(count * entry, SECTOR) * SECTOR;
        int grains = Math.toIntExact(tables + (long) count * PER_TABLE * entry);
        var data = type + "-delta.vmdk";
        Files.deleteIfExists(directory.resolve(data));
        try (var file =
                FileChannel.open(
                        directory.resolve(data),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            var head =
                    file.map(FileChannel.MapMode.READ_WRITE, 0, grains)
                            .order(ByteOrder.LITTLE_ENDIAN);
            if (se) {
                head.putLong(0xcafebabeL)
                        .putLong(0x2_0000_0001L)
                        .putLong(size / SECTOR)
                        .putLong(8)
                        .putLong(64);
                head.putLong(80, 1).putLong(SECTOR, 0xcafecafeL);
                head.putLong(128, DIRECTORY / SECTOR).putLong(136, (tables - DIRECTORY) / SECTOR);
                head.putLong(144, tables / SECTOR).putLong(192, grains / SECTOR);
            } else {
                head.putInt(0x44574f43).putInt(1).putInt(3).putInt((int) (size / SECTOR));
                head.putInt(1).putInt(DIRECTORY / SECTOR).putInt(count);
            }
            long next = 0;
            for (var block : blocks.entrySet()) {
                int index = (int) (block.getKey() / grain);
                int table = index / PER_TABLE;
                if (se) {
                    boolean zero = Arrays.equals(block.getValue(), new byte[BLOCK]);
                    head.putLong(DIRECTORY + table * entry, (1L << 60) | table);
                    head.putLong(
                            tables + index * entry,
                            zero ? 2L << 60 : (3L << 60) | ((next & 0xfff) << 48) | (next >> 12));
                } else {
                    head.putInt(
                            DIRECTORY + table * entry,
                            (tables + table * PER_TABLE * entry) / SECTOR);
                    for (int k = 0; k < BLOCK / grain; k++) {
                        head.putInt(
                                tables + (index + k) * entry,
                                (int) ((grains + next * BLOCK) / SECTOR) + k);
                    }
                }
                file.write(ByteBuffer.wrap(block.getValue()), grains + next++ * BLOCK);
            }
        }
        return describe(
                directory,
                type,
                type,
                "parentCID=1\nparentFileNameHint=\"%s.vmdk\"".formatted(parent),
                size,
                data);
    }

    /**
     * Returns about this many changed blocks, in scattered runs of 4 to 128 KiB. Some are zeros.
     */
    public static Map<Long, byte[]> changes(Random random, long size, long count) {
        var contents = new byte[50][BLOCK];
        Stream.of(contents).skip(2).forEach(random::nextBytes);
        var blocks = new LinkedHashMap<Long, byte[]>();
        while (blocks.size() < count) {
            long start = random.nextLong(size / BLOCK);
            long end = Math.min(size / BLOCK, start + random.nextInt(1, 33));
            for (long block = start; block < end; block++) {
                blocks.put(block * BLOCK, contents[random.nextInt(contents.length)]);
            }
        }
        return blocks;
    }
}
