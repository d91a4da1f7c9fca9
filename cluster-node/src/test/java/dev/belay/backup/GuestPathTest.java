package dev.belay.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GuestPathTest {
    @Test
    void anyNameSurvivesAsHarmlessText() {
        var random = new Random(109);
        var pieces = List.of("%", "%41", "\\", "\n", "\033", ".", "ü", "\u202E", "😀", "a", " ");
        for (int round = 0; round < 5000; round++) {
            var bytes = new ByteArrayOutputStream();
            bytes.write('x');
            for (int count = random.nextInt(8); count > 0; count--) {
                bytes.writeBytes(
                        random.nextBoolean()
                                ? pieces.get(random.nextInt(pieces.size())).getBytes(UTF_8)
                                : new byte[] {(byte) random.nextInt(128, 256)});
            }

            var name = GuestPath.escape(bytes.toByteArray());

            assertThat(GuestPath.parse("/" + name + "/").toBytes()).isEqualTo(bytes.toByteArray());
            assertThat(GuestPath.fileName(name)).doesNotContainPattern("[\\p{Cc}\\p{Cf}/\\\\]");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"/a/..", "/a/%2e%2E/b", "/a/./b", "/a/b%2fc", "/a%00"})
    void refusesWhatCouldLeaveTheVolume(String path) {
        assertThatThrownBy(() -> GuestPath.parse(path)).hasMessageContaining("cannot contain");
    }

    @Test
    void refusesPathsBeyondTheLimits() {
        assertThat(GuestPath.parse("/a".repeat(256)).names()).hasSize(256);
        assertThatThrownBy(() -> GuestPath.parse("/a".repeat(257)))
                .hasMessageContaining("at most 256");
        assertThatThrownBy(() -> GuestPath.parse("a".repeat(4001)))
                .hasMessageContaining("4000 bytes");
    }
}
