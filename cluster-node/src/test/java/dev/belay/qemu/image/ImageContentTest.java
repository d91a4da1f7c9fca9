package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.image.ImageContent.Unrecognized;
import dev.belay.qemu.image.ImageContent.Unsupported;
import java.nio.charset.StandardCharsets;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class ImageContentTest {
    static Stream<Arguments> unsupportedFiles() {
        return Stream.of(
                Arguments.of(
                        "/srv/a.img",
                        "KDMV",
                        "qemu-img convert -f vmdk -O qcow2 /srv/a.img /srv/a.qcow2"),
                Arguments.of(
                        "/srv/a.qcow2",
                        "vhdxfile",
                        "qemu-img convert -f vhdx -O qcow2 /srv/a.qcow2 /srv/a.qcow2.converted.qcow2"),
                Arguments.of(
                        "/srv/a.qed",
                        "QED\0",
                        "qemu-img convert -f qed -O qcow2 /srv/a.qed /srv/a.qcow2"),
                Arguments.of(
                        "/srv/old.img",
                        "QFI\u00fb\0\0\0\1",
                        "qemu-img convert -f qcow -O qcow2 /srv/old.img /srv/old.qcow2"),
                Arguments.of("/srv/a.qcow2.xz", "\u00fd7zXZ\0", "unxz -k /srv/a.qcow2.xz"),
                Arguments.of("/srv/my disk's.zip", "PK\3\4", "unzip '/srv/my disk'\\''s.zip'"),
                Arguments.of("/srv/a", "\n<!DOCTYPE HTML><p>", "curl -fLo /srv/a <address>"));
    }

    @ParameterizedTest
    @MethodSource("unsupportedFiles")
    void suggestsCommandForUnsupportedFile(String path, String header, String expectedRemedy) {
        assertThat(ImageContent.of(header.getBytes(StandardCharsets.ISO_8859_1), path))
                .isInstanceOfSatisfying(
                        Unsupported.class,
                        unsupported -> assertThat(unsupported.remedy()).isEqualTo(expectedRemedy));
    }

    @Test
    void classifiesContentWithoutSignatureAsUnrecognized() {
        assertThat(ImageContent.of(new byte[ImageContent.HEAD_BYTES], "/srv/a"))
                .isEqualTo(new Unrecognized());
        assertThat(ImageContent.of(new byte[0], "/srv/a")).isEqualTo(new Unrecognized());
    }
}
