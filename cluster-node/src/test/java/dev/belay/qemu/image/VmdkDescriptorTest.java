package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.Random;
import org.junit.jupiter.api.Test;

class VmdkDescriptorTest {
    private static final String TEXT =
            """
            encoding="windows-1252"
            parentCID=12
            parentFileNameHint="Büro.vmdk"
            RW 8 SPARSE "Büro-s001.vmdk"
            RW 2 SPARSE "Büro-s002.vmdk"
            """;

    @Test
    void reportsDefectOnlyIfDescriptorIsNotUtf8() {
        var latin1 = new VmdkDescriptor(TEXT.getBytes(StandardCharsets.ISO_8859_1));
        var utf8 = new VmdkDescriptor(TEXT.getBytes(StandardCharsets.UTF_8));

        assertThat(latin1.defect().orElseThrow().remedy()).contains("iconv -f windows-1252");
        assertThat(utf8.defect()).isEmpty();
        assertThat(utf8.parentPath()).contains("Büro.vmdk").isEqualTo(latin1.parentPath());
    }

    /** The extents total 10 sectors, so a size of 20 sectors is always a mismatch. */
    @Test
    void mutatedDescriptorNeverThrowsOrHidesSizeMismatch() {
        var random = new Random(1);
        for (int round = 0; round < 300; round++) {
            var bytes = TEXT.getBytes(StandardCharsets.ISO_8859_1);
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(256);
            var descriptor = new VmdkDescriptor(bytes);

            assertThat(descriptor.defect().toString()).doesNotContainPattern("\\p{Cntrl}");
            assertThat(descriptor.sizeDefect(20 * 512)).isPresent();
        }
    }
}
