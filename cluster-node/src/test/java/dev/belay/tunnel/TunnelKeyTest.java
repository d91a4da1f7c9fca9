package dev.belay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TunnelKeyTest {
    /** From RFC 7748, 6.1: Alice's keys. */
    private static final String SECRET = "dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo=";

    private static final String PUBLIC = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=";

    @TempDir private Path folder;

    @Test
    void thePublicHalfFollowsFromTheSecretOne() throws IOException {
        var file = folder.resolve("key");
        Files.writeString(file, SECRET + "\n");

        assertThat(TunnelKey.of(file).inPublic()).isEqualTo(PUBLIC);
    }

    @Test
    void aNodeKeepsItsKey() throws IOException {
        var file = folder.resolve("tunnel/key");
        var made = TunnelKey.of(file);

        assertThat(TunnelKey.of(file).inPublic()).isEqualTo(made.inPublic());
        assertThat(TunnelKey.random().inPublic()).isNotEqualTo(made.inPublic());
    }

    @Test
    void nobodyElseReadsIt() throws IOException {
        var file = folder.resolve("tunnel/key");
        var key = TunnelKey.of(file);

        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file.getParent())))
                .isEqualTo("rwx------");
        assertThat("%s".formatted(key)).doesNotContain(key.inSecret());
    }

    @Test
    void whatIsNoKeyIsNotReplacedSilently() throws IOException {
        var file = folder.resolve("key");
        Files.writeString(file, "dwdtCnMY\n");

        assertThatThrownBy(() -> TunnelKey.of(file)).hasMessageContaining("valid key");
    }
}
