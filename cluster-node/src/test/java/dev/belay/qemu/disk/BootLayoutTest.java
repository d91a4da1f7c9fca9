package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.belay.qemu.image.ImageContent;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.Test;

class BootLayoutTest {
    private final ByteBuffer disk =
            ByteBuffer.allocate(2048).order(ByteOrder.LITTLE_ENDIAN).putShort(510, (short) 0xAA55);

    private ByteBuffer writeGptWithEfiPartition() {
        return disk.put(512, "EFI PART".getBytes(StandardCharsets.US_ASCII))
                .putLong(584, 2)
                .putInt(592, 128)
                .put(1024, HexFormat.of().parseHex("28732ac11ff8d211ba4b00a0c93ec93b"));
    }

    /** "Hah!IdontNeedEFI" is the type GUID of a BIOS boot partition, read as ASCII. */
    @Test
    void infersFirmwareFromPartitionTable() {
        assertThat(BootLayout.of(new byte[0])).isEqualTo(BootLayout.EITHER_OR_UNKNOWN);
        assertThat(BootLayout.of(writeGptWithEfiPartition().array()))
                .isEqualTo(BootLayout.UEFI_ONLY);
        assertThat(BootLayout.of(disk.put(0, (byte) 0xEB).array()))
                .isEqualTo(BootLayout.PROBABLY_UEFI_ONLY);
        disk.put(1152, "Hah!IdontNeedEFI".getBytes(StandardCharsets.US_ASCII));
        assertThat(BootLayout.of(disk.array()))
                .as("disk with both an EFI and a BIOS boot partition")
                .isEqualTo(BootLayout.EITHER_OR_UNKNOWN);
        assertThat(BootLayout.of(disk.putLong(512, 0).put(450, (byte) 0x83).array()))
                .isEqualTo(BootLayout.BIOS_ONLY);
    }

    @Test
    void toleratesCorruptPartitionTable() {
        var random = new Random(44);
        for (int round = 0; round < 300; round++) {
            writeGptWithEfiPartition()
                    .putLong(584, random.nextLong() >> random.nextInt(64))
                    .putInt(592, random.nextInt());
            assertThatCode(() -> BootLayout.of(disk.array())).doesNotThrowAnyException();
        }
    }

    /**
     * A VHD starts with "conectix". Byte 63 is 3 for a dynamic disk, and 4 for a differencing disk.
     */
    @Test
    void distinguishesDifferencingVhdFromDynamicVhd() {
        disk.put(0, "conectix".getBytes(StandardCharsets.US_ASCII));
        assertThat(ImageContent.of(disk.put(63, (byte) 3).array(), "a.vhd"))
                .isInstanceOf(ImageContent.Unsupported.class);
        assertThat(ImageContent.of(disk.put(63, (byte) 4).array(), "a.vhd"))
                .isInstanceOf(ImageContent.DifferencingVhd.class);
    }
}
