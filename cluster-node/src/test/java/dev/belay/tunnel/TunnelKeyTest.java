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
    /** The test vector from RFC 7748, section 6.1. */
    private static final String PRIVATE_KEY = "dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo=";

    private static final String PUBLIC_KEY = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=";

    @TempDir private Path directory;

    @Test
    void derivesPublicKeyFromPrivateKey() throws IOException {
        var file = directory.resolve("key");
        Files.writeString(file, PRIVATE_KEY + "\n");

        assertThat(TunnelKey.loadOrCreate(file).publicKey()).isEqualTo(PUBLIC_KEY);
    }

    @Test
    void reloadsExistingKey() throws IOException {
        var file = directory.resolve("tunnel/key");
        var createdKey = TunnelKey.loadOrCreate(file);

        assertThat(TunnelKey.loadOrCreate(file).publicKey()).isEqualTo(createdKey.publicKey());
        assertThat(TunnelKey.random().publicKey()).isNotEqualTo(createdKey.publicKey());
    }

    @Test
    void doesNotExposePrivateKey() throws IOException {
        var file = directory.resolve("tunnel/key");
        var key = TunnelKey.loadOrCreate(file);

        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file.getParent())))
                .isEqualTo("rwx------");
        assertThat("%s".formatted(key)).doesNotContain(key.privateKey());
    }

    @Test
    void rejectsInvalidKeyFileInsteadOfReplacingIt() throws IOException {
        var file = directory.resolve("key");
        Files.writeString(file, "dwdtCnMY\n");

        assertThatThrownBy(() -> TunnelKey.loadOrCreate(file)).hasMessageContaining("valid key");
    }

    @Test
    void onlyBothPeersComputeTheSameProof() {
        var first = TunnelKey.random();
        var second = TunnelKey.random();

        assertThat(first.proofFor(second.publicKey(), "text"))
                .isEqualTo(second.proofFor(first.publicKey(), "text"))
                .isNotEqualTo(TunnelKey.random().proofFor(first.publicKey(), "text"))
                .isNotEqualTo(first.proofFor(second.publicKey(), "other"));
    }
}
