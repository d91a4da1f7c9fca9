package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class Qcow2HeaderTest {
    private static final String PARENT = "../web-1/root.qcow2";

    private static Qcow2Header parse(byte[] bytes) throws IOException {
        return Qcow2Header.parse(bytes, "root.qcow2", Optional.of(PARENT));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/etc/shadow",
                "../web-0/root.qcow2",
                "../web-1/data.qcow2",
                "../web-1/../../root.qcow2",
                "json:{}",
                "nbd:unix:/run/socket",
                ""
            })
    void refusesAnyBackingFileButTheParentsImage(String backingFile) {
        assertThatThrownBy(() ->
                        parse(TestBackups.headerWithBackingFile(backingFile, "qcow2").array()))
                .hasMessageContaining("'%s', which is not in its chain".formatted(backingFile));
    }

    @Test
    void refusesOtherFormatsAndDataFiles() {
        assertThatThrownBy(() -> parse(TestBackups.headerWithBackingFile(PARENT, "vmdk").array()))
                .hasMessageContaining("as qcow2");
        assertThatThrownBy(() -> parse(TestBackups.header().putLong(72, 4).array()))
                .hasMessageContaining("external data file");
        assertThatThrownBy(() -> parse(TestBackups.header().putInt(104, 0x44415441).array()))
                .hasMessageContaining("external data file");
    }

    @Test
    void mutatedHeaderIsRefusedOrNamesOnlyTheParent() {
        var random = new Random(33);
        var interestingBytes = new byte[] {0, 1, 4, 8, 104, 127, -128, -1};
        int accepted = 0;
        for (int round = 0; round < 20_000; round++) {
            var bytes = TestBackups.headerWithBackingFile(PARENT, "qcow2").array();
            for (int i = random.nextInt(1, 4); i > 0; i--) {
                bytes[random.nextInt(280)] =
                        interestingBytes[random.nextInt(interestingBytes.length)];
            }
            bytes = Arrays.copyOf(bytes, random.nextInt(8) == 0 ? random.nextInt(512) : 512);
            if (isAccepted(bytes)) {
                accepted++;
            }
        }
        assertThat(accepted).isBetween(1000, 19_000);
    }

    /** Any exception but a refusal fails the test. */
    private static boolean isAccepted(byte[] bytes) {
        Qcow2Header header;
        try {
            header = parse(bytes);
        } catch (IOException _) {
            return false;
        }
        var original = ByteBuffer.wrap(bytes);
        assertThat(header.hasBackingFile()).isEqualTo(original.getLong(8) != 0);
        if (header.hasBackingFile()) {
            assertThat(backingFileOf(original)).isEqualTo(PARENT);
        }
        var sector = ByteBuffer.wrap(header.toSector(Optional.of("checked")));
        assertThat(backingFileOf(sector)).isEqualTo("checked");
        assertThat(sector.getLong(72) & 4).as("the flag for a data file").isZero();
        assertThat(sector.getInt(sector.getInt(100))).as("the first extension").isZero();
        return true;
    }

    private static String backingFileOf(ByteBuffer header) {
        return StandardCharsets.ISO_8859_1
                .decode(header.slice((int) header.getLong(8), header.getInt(16)))
                .toString();
    }
}
