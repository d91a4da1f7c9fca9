package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.http.Endpoint;
import dev.belay.http.SelfSigned;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EndpointSettingsTest {
    @TempDir private Path folder;

    private Endpoint load(String http) throws IOException {
        var file = folder.resolve("node.conf");
        Files.writeString(
                file,
                """
                belay.node.name = alpha
                belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                belay.http { %s }
                """
                        .formatted(http));
        return NodeSettings.load(file).endpoint();
    }

    private void assertRefused(String http, String... words) {
        assertThatThrownBy(() -> load(http))
                .isInstanceOf(BadConfiguration.class)
                .hasMessageContainingAll(words);
    }

    @Test
    void aNodeThatListensBeyondLoopbackIsOpenUntilItHasAToken() throws IOException {
        var token = Files.writeString(folder.resolve("token"), "0123456789abcdef\n");

        assertThat(load("").isOpenToAll()).isFalse();
        assertThat(load("address = 0.0.0.0").isOpenToAll()).isTrue();
        assertThat(load("address = 0.0.0.0, token-file = " + token).isOpenToAll()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "\n", "tooshort", "two words that are long"})
    void aFileWithoutATokenIsRefusedAndNotShown(String content) throws IOException {
        var token = Files.writeString(folder.resolve("token"), content);

        assertThatThrownBy(() -> load("token-file = " + token))
                .isInstanceOf(BadConfiguration.class)
                .hasMessageContainingAll("belay.http.token-file", token.toString(), "openssl rand")
                .satisfies(e ->
                        assertThat(
                                        content.isBlank()
                                                || !String.valueOf(e.getMessage())
                                                        .contains(content))
                                .isTrue());
    }

    @Test
    void remoteAccessWithoutATokenIsRefused() {
        assertRefused("remote = true", "belay.http.remote", "token-file must");
    }

    @Test
    void aMissingFileIsRefused() {
        assertRefused("token-file = /none/token", "does not exist", "openssl rand");
        assertRefused(
                "certificate = /none/a.pem, certificate-key = /none/a.key",
                "belay.http.certificate",
                "/none/a.pem");
    }

    @Test
    void aCertificateAndItsKeyBelongTogether() throws IOException {
        var own = SelfSigned.in(Files.createDirectory(folder.resolve("own")));
        var other = SelfSigned.in(Files.createDirectory(folder.resolve("other")));
        var both = "certificate = %s, certificate-key = %s";

        assertThat(load(both.formatted(own.certificate(), own.key())).scheme()).isEqualTo("https");
        assertRefused("certificate = " + own.certificate(), "belay.http.certificate-key must");
        assertRefused("certificate-key = " + own.key(), "belay.http.certificate must");
        assertRefused(both.formatted(own.certificate(), other.key()), "does not match");
        assertRefused(both.formatted(own.key(), own.key()), "no PEM certificate");
        assertRefused(both.formatted(own.certificate(), own.certificate()), "private key");
    }
}
