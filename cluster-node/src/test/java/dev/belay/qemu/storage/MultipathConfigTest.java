package dev.belay.qemu.storage;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MultipathConfigTest {
    @Test
    void requiresKeyFileInAnyConfigurationFile(@TempDir Path etc) throws IOException {
        var config = new MultipathConfig(etc);
        Files.writeString(
                etc.resolve("multipath.conf"),
                "defaults {\n # reservation_key file\n reservation_key 0x1\n}\n");
        assertThatThrownBy(config::requireKeyFile).hasMessageContaining("Set reservation_key file");

        var directory = Files.createDirectories(etc.resolve("multipath/conf.d"));
        Files.writeString(
                directory.resolve("belay.conf"), "defaults {\n\treservation_key \"file\"\n}\n");
        assertThatCode(config::requireKeyFile).doesNotThrowAnyException();
    }
}
