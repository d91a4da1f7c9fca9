package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how the minimum length of a raw disk is derived from its partition table or file system
 * header.
 */
class RawImageInspectorTest {
    private static final int MIB = 1 << 20;

    @TempDir private Path directory;

    private final ByteBuffer disk = ByteBuffer.allocate(MIB).order(ByteOrder.LITTLE_ENDIAN);

    private long minLength() throws IOException {
        var file = Files.write(directory.resolve("disk.raw"), disk.array());
        try (var channel = FileChannel.open(file)) {
            return RawImageInspector.minLength(channel);
        }
    }

    private void putText(int offset, String text) {
        disk.put(offset, text.getBytes(StandardCharsets.ISO_8859_1));
    }

    /** Adds an MBR partition from 1 MiB to 8 MiB. */
    private void addMbrPartition(int type) {
        disk.put(446 + 4, (byte) type).putInt(446 + 8, 2048).putInt(446 + 12, 7 * 2048);
    }

    /** Writes the bytes 0x55 and 0xAA. */
    @BeforeEach
    void writeBootSignature() {
        putText(510, "U\u00aa");
    }

    @Test
    void minLengthIsEndOfLastPartition() throws IOException {
        assertThat(minLength()).isZero();
        addMbrPartition(0x83);
        assertThat(minLength()).isEqualTo(8 * MIB);
    }

    /**
     * A file system's boot sector has code and text where an MBR would have its partition table.
     */
    @Test
    void doesNotMistakeBootCodeForPartitionTable() throws IOException {
        addMbrPartition(0x83);
        putText(446, "Press a key to restart");
        assertThat(minLength()).isZero();
    }

    @Test
    void usesGptAndIgnoresProtectiveMbr() throws IOException {
        addMbrPartition(0xEE);
        assertThat(minLength()).isZero();
        putText(512, "EFI PART");
        disk.putLong(512 + 72, 2).putInt(512 + 80, 128).putInt(512 + 84, 128);
        disk.putLong(1024, 1).putLong(1024 + 32, 2048).putLong(1024 + 40, 4 * 2048 - 1);
        assertThat(minLength()).isEqualTo(4 * MIB);
    }

    /**
     * A hybrid ISO has a partition table so that it can boot from USB. Its partitions may extend
     * beyond the end of the image.
     */
    @Test
    void usesVolumeSizeOfIso() throws IOException {
        addMbrPartition(0x17);
        putText(0x8000, "\1CD001");
        disk.putInt(0x8000 + 80, 3 * 512).putShort(0x8000 + 128, (short) 2048);
        assertThat(minLength()).isEqualTo(3 * MIB);
    }

    @Test
    void readsSizeOfUnpartitionedFileSystemFromSuperblock() throws IOException {
        disk.putShort(1024 + 56, (short) 0xEF53).putInt(1024 + 4, 512).putInt(1024 + 24, 2);
        assertThat(minLength()).isEqualTo(2 * MIB);
    }
}
