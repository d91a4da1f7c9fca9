package dev.belay.feature.access;

import static dev.belay.http.MockResponse.sendJson;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.belay.decision.access.OidcProvider;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Uses a provider whose endpoints answer with an error. */
class FailingOidcProviderTest {
    private HttpsServer server;
    private OidcProvider provider;
    private volatile int metadataStatus = 200;
    private volatile int status;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        var tls =
                SelfSignedCertificate.loadOrCreate(
                        directory, "localhost", "127.0.0.1", Instant.now());
        server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls.sslContext()));
        var issuer = "https://127.0.0.1:" + server.getAddress().getPort();
        var metadata =
                """
                {"issuer": "%1$s", "jwks_uri": "%1$s/keys", "token_endpoint": "%1$s/token",
                 "device_authorization_endpoint": "%1$s/device", "subject_types_supported": ["public"]}
                """
                        .formatted(issuer);
        server.createContext(
                "/.well-known", exchange -> sendJson(exchange, metadataStatus, metadata));
        server.createContext(
                "/", exchange -> sendJson(exchange, status, "{\"error\": \"access_denied\"}"));
        server.start();
        var pem = Files.readString(directory.resolve("endpoint.pem"));
        provider =
                new OidcProvider(
                        "sso",
                        issuer,
                        Optional.of(pem),
                        "belay",
                        Optional.empty(),
                        List.of(),
                        "groups",
                        List.of());
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @ParameterizedTest
    @ValueSource(ints = {429, 503})
    void failingOrOverloadedServerIsUnavailable(int errorStatus) {
        status = errorStatus;
        for (var step :
                List.<OidcClient.Step<?>>of(
                        OidcClient::keys,
                        OidcClient::beginDeviceLogin,
                        client -> client.pollDeviceLogin("code"))) {
            assertThatThrownBy(() -> OidcClient.call(provider, step))
                    .isInstanceOf(ProviderCall.UnavailableException.class)
                    .hasMessageContaining("HTTP status " + errorStatus);
        }
    }

    @Test
    void checkFailsIfOnlyTheTokenEndpointIsUnavailable() {
        status = 503;
        server.createContext("/keys", exchange -> sendJson(exchange, 200, "{\"keys\": []}"));

        assertThatThrownBy(() -> OidcClient.check(provider))
                .isInstanceOf(ProviderCall.UnavailableException.class)
                .hasMessageContainingAll("HTTP status 503", "/token");
    }

    @Test
    void onlyMissingMetadataBlamesTheIssuer() {
        metadataStatus = 404;
        assertThatThrownBy(() -> OidcClient.check(provider))
                .hasMessageContaining("check the issuer");

        metadataStatus = 503;
        assertThatThrownBy(() -> OidcClient.check(provider))
                .hasMessageContaining("HTTP status 503")
                .hasMessageNotContaining("check the issuer");
    }

    @Test
    void otherErrorRefusesTheLogin() throws ProviderCall.UnavailableException {
        status = 400;
        OidcClient.Outcome outcome =
                OidcClient.call(provider, client -> client.pollDeviceLogin("code"));

        assertThat(outcome).isEqualTo(new OidcClient.Refused("access_denied"));
    }
}
