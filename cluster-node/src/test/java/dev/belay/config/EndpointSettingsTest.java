package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.http.Endpoint;
import dev.belay.http.TestCertificate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EndpointSettingsTest {
    @TempDir private Path directory;

    private Endpoint load(String httpSettings) throws IOException {
        var file = directory.resolve("node.conf");
        Files.writeString(
                file,
                """
                belay.node.name = alpha
                belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                belay.http { %s }
                """
                        .formatted(httpSettings));
        return NodeSettings.load(file).httpEndpoint();
    }

    private void assertRejected(String httpSettings, String... messageParts) {
        assertThatThrownBy(() -> load(httpSettings))
                .isInstanceOf(InvalidConfigException.class)
                .hasMessageContainingAll(messageParts);
    }

    @Test
    void nonLoopbackEndpointIsExposedUnlessTokenIsSet() throws IOException {
        var tokenFile = Files.writeString(directory.resolve("token"), "0123456789abcdef\n");

        assertThat(load("").isExposedWithoutToken()).isFalse();
        assertThat(load("address = 0.0.0.0").isExposedWithoutToken()).isTrue();
        assertThat(load("address = 0.0.0.0, token-file = " + tokenFile).isExposedWithoutToken())
                .isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "\n", "tooshort", "two words that are long"})
    void rejectsInvalidTokenWithoutRevealingIt(String content) throws IOException {
        var tokenFile = Files.writeString(directory.resolve("token"), content);

        assertThatThrownBy(() -> load("token-file = " + tokenFile))
                .isInstanceOf(InvalidConfigException.class)
                .hasMessageContainingAll(
                        "belay.http.token-file", tokenFile.toString(), "openssl rand")
                .satisfies(e ->
                        assertThat(
                                        content.isBlank()
                                                || !String.valueOf(e.getMessage())
                                                        .contains(content))
                                .isTrue());
    }

    @Test
    void rejectsRemoteAccessWithoutToken() {
        assertRejected("remote = true", "belay.http.remote", "token-file must");
    }

    @Test
    void rejectsMissingTokenOrCertificateFile() {
        assertRejected("token-file = /none/token", "does not exist", "openssl rand");
        assertRejected(
                "certificate = /none/a.pem, certificate-key = /none/a.key",
                "belay.http.certificate",
                "/none/a.pem");
    }

    @Test
    void requiresMatchingCertificateAndKey() throws IOException {
        var ownFiles = TestCertificate.generate(Files.createDirectory(directory.resolve("own")));
        var otherFiles =
                TestCertificate.generate(Files.createDirectory(directory.resolve("other")));
        var template = "certificate = %s, certificate-key = %s";

        assertThat(load(template.formatted(ownFiles.certificate(), ownFiles.key())).scheme())
                .isEqualTo("https");
        assertRejected(
                "certificate = " + ownFiles.certificate(), "belay.http.certificate-key must");
        assertRejected("certificate-key = " + ownFiles.key(), "belay.http.certificate must");
        assertRejected(
                template.formatted(ownFiles.certificate(), otherFiles.key()), "does not match");
        assertRejected(template.formatted(ownFiles.key(), ownFiles.key()), "no PEM certificate");
        assertRejected(
                template.formatted(ownFiles.certificate(), ownFiles.certificate()), "private key");
    }
}
