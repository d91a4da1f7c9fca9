package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.tls.ClientTls;
import dev.belay.tls.Fingerprint;
import dev.belay.tls.RenewableCertificate;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Optional;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class HttpsRedirectTest {
    private static final ActorTestKit TEST_KIT = ActorTestKit.create();

    @AfterAll
    static void shutDownTestKit() {
        TEST_KIT.shutdownTestKit();
    }

    @Test
    void httpsRedirectAppliesToWebConsoleButNotToApi(@TempDir Path directory) throws Exception {
        var certificate =
                SelfSignedCertificate.loadOrCreate(directory, "alpha", "127.0.0.1", Instant.now());
        var endpoint =
                new Endpoint(
                        "127.0.0.1",
                        0,
                        new SharedTokenAuth(Optional.empty()),
                        Optional.of(certificate::sslContext));
        var server =
                HttpServer.start(
                                TEST_KIT.system(),
                                endpoint,
                                new FakeCluster().api(ApiLimits.DEFAULT, endpoint))
                        .toCompletableFuture()
                        .get();
        var httpUrl = URI.create("http://127.0.0.1:" + server.address().getPort() + "/");
        try (var client =
                HttpClient.newBuilder()
                        .followRedirects(HttpClient.Redirect.NORMAL)
                        .sslContext(
                                ClientTls.pinnedOrTrustingAll(
                                        Optional.of(certificate.fingerprint())))
                        .build()) {
            var page =
                    client.send(HttpRequest.newBuilder(httpUrl).build(), BodyHandlers.ofString());
            assertThat(page.uri()).hasScheme("https");
            assertThat(page.body()).contains("Belay");
            var serverCertificate =
                    (X509Certificate) page.sslSession().orElseThrow().getPeerCertificates()[0];
            assertThat(serverCertificate.getExtendedKeyUsage())
                    .as("the OID of serverAuth")
                    .containsExactly("1.3.6.1.5.5.7.3.1");
            assertThatThrownBy(() ->
                            client.send(
                                    HttpRequest.newBuilder(httpUrl.resolve("/api/v1/vms")).build(),
                                    BodyHandlers.ofString()))
                    .isInstanceOf(IOException.class);
        }
    }

    @Test
    void renewedCertificateIsServedOnceBothFilesMatch(@TempDir Path directory) throws Exception {
        var files = TestCertificate.generate(Files.createDirectory(directory.resolve("used")));
        var renewed = TestCertificate.generate(Files.createDirectory(directory.resolve("renewed")));
        var original = fingerprintOf(files.certificate());
        var certificate = new RenewableCertificate(files.certificate(), files.key());
        var endpoint =
                new Endpoint(
                        "127.0.0.1",
                        0,
                        new SharedTokenAuth(Optional.empty()),
                        Optional.of(certificate));
        var server =
                HttpServer.start(
                                TEST_KIT.system(),
                                endpoint,
                                new FakeCluster().api(ApiLimits.DEFAULT, endpoint))
                        .toCompletableFuture()
                        .get();

        Files.copy(renewed.certificate(), files.certificate(), StandardCopyOption.REPLACE_EXISTING);
        certificate.reload();
        assertServes(server, original);

        Files.copy(renewed.key(), files.key(), StandardCopyOption.REPLACE_EXISTING);
        certificate.reload();
        assertServes(server, fingerprintOf(renewed.certificate()));
    }

    private static Fingerprint fingerprintOf(Path file) throws Exception {
        try (var in = Files.newInputStream(file)) {
            return Fingerprint.of(CertificateFactory.getInstance("X.509").generateCertificate(in));
        }
    }

    private static void assertServes(HttpServer server, Fingerprint fingerprint) throws Exception {
        try (var client =
                HttpClient.newBuilder()
                        .sslContext(ClientTls.pinnedOrTrustingAll(Optional.of(fingerprint)))
                        .build()) {
            assertThat(
                            client.send(
                                            HttpRequest.newBuilder(server.uri().resolve("/"))
                                                    .build(),
                                            BodyHandlers.discarding())
                                    .statusCode())
                    .isEqualTo(200);
        }
    }
}
