package dev.belay.system;

import static dev.belay.system.ReleaseUpgradeTestBase.assertContainsJson;
import static dev.belay.system.ReleaseUpgradeTestBase.assertEventually;
import static dev.belay.system.ReleaseUpgradeTestBase.inNamespace;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.system.ReleaseUpgradeTestBase.Recording;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.time.Instant;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Starts this build on the two-factor login and the login providers that were recorded with release
 * 0.4.0. No response shows a provider's secret, so the tests receive it in the provider's place.
 */
@Tag("update")
class Format5LoginTest {
    private static final Recording RECORDING = new Recording("0.4.0/accounts");
    private static final Instant SIMULATED_RESTART_TIME = Instant.parse("2027-01-03T12:00:00Z");
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    /** {@link LoginLab#send} uses this node. */
    private static final String NODE = "alpha";

    @TempDir static Path tempDir;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("logins", Format5LoginTest::withRecordedData);

    private final Lab lab = LAB.lab();

    private static LabOptions withRecordedData(LabOptions options) {
        RECORDING.extract("data.tar.xz", tempDir);
        return options.withRestoreFrom(tempDir)
                .withEnvironment(RecordedTime.environment(SIMULATED_RESTART_TIME, tempDir));
    }

    /** A node that has just started refuses changes to accounts, and each login is one. */
    @BeforeAll
    static void awaitAccounts() {
        assertEventually(() ->
                LoginLab.sendAsRoot(
                        LAB.lab(),
                        NODE,
                        "POST",
                        "/users",
                        "{\"name\": \"bob\", \"role\": \"viewer\"}"));
    }

    @Test
    void loginNeedsCodeOfRecordedKey() throws IOException {
        var withoutCode =
                LoginLab.send(
                        lab,
                        "POST",
                        "/session",
                        "",
                        Map.of("name", "ada", "password", "correct horse"));
        assertThat(withoutCode.body().path("type").asString()).endsWith("code-required");

        var login =
                logIn(
                        LoginLab.codeAt(
                                RECORDING.json("totp.json").path("key").asString(),
                                RawApi.nodeTime(lab.apiUri(NODE)).getEpochSecond()));

        assertThat(login.status()).as("%s", login.body()).isEqualTo(200);
        assertThat(login.body().path("totpRequired").asBoolean()).isTrue();
    }

    @Test
    void onlyUnusedRecoveryCodeWorks() throws IOException {
        var codes = RECORDING.json("totp.json");

        assertThat(logIn(codes.path("used").asString()).status()).isEqualTo(401);
        assertThat(logIn(codes.path("unused").asString()).status()).isEqualTo(200);
    }

    private LoginLab.Answer logIn(String code) throws IOException {
        var body = Map.of("name", "ada", "password", "correct horse", "code", code);
        return LoginLab.send(lab, "POST", "/session", "", body);
    }

    @Test
    void preservesProviders() throws IOException {
        assertContainsJson(
                LoginLab.sendAsRoot(lab, NODE, "GET", "/providers", ""),
                RECORDING.json("providers.json"));
    }

    @Test
    void directoryGetsRecordedPassword() throws Exception {
        var sockets = providerTls().getServerSocketFactory();
        try (var server =
                inNamespace(
                        lab.namespace(NODE), () -> sockets.createServerSocket(6360, 0, LOOPBACK))) {
            server.setSoTimeout((int) ClusterDriver.TIMEOUT.toMillis());
            var bindRequest =
                    new FutureTask<>(() -> {
                        try (var socket = server.accept()) {
                            var buffer = new byte[1024];
                            int length = socket.getInputStream().read(buffer);
                            return new String(buffer, 0, length, ISO_8859_1);
                        }
                    });
            Thread.ofPlatform().start(bindRequest);

            LoginLab.sendAsRoot(lab, NODE, "POST", "/providers/example.org/test", "");

            assertThat(bindRequest.get()).contains("belay@example.org", "recorded-password");
        }
    }

    @Test
    void oidcProviderGetsRecordedClientSecret() throws Exception {
        var authorizations = new CopyOnWriteArrayList<String>();
        var server =
                inNamespace(
                        lab.namespace(NODE),
                        () -> HttpsServer.create(new InetSocketAddress(LOOPBACK, 8443), 0));
        server.setHttpsConfigurator(new HttpsConfigurator(providerTls()));
        server.createContext(
                "/.well-known/openid-configuration",
                exchange ->
                        respond(
                                exchange,
                                """
                                {"issuer": "https://127.0.0.1:8443", "subject_types_supported": ["public"],
                                 "jwks_uri": "https://127.0.0.1:8443/keys",
                                 "device_authorization_endpoint": "https://127.0.0.1:8443/device"}
                                """));
        server.createContext(
                "/device",
                exchange -> {
                    authorizations.add(exchange.getRequestHeaders().getFirst("Authorization"));
                    respond(
                            exchange,
                            """
                            {"device_code": "device", "user_code": "CONFIRM-ME", "expires_in": 60,
                             "verification_uri": "https://127.0.0.1:8443/confirm"}
                            """);
                });
        server.start();
        try {
            var login = LoginLab.send(lab, "POST", "/device-logins/sso", "", Map.of());

            assertThat(login.body().toString()).contains("CONFIRM-ME");
            assertThat(authorizations)
                    .containsExactly(
                            "Basic "
                                    + Base64.getEncoder()
                                            .encodeToString(
                                                    "belay:recorded-secret".getBytes(UTF_8)));
        } finally {
            server.stop(0);
        }
    }

    private static void respond(HttpExchange exchange, String json) throws IOException {
        try (exchange) {
            exchange.getResponseHeaders().set("Content-Type", "application/json");
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(json.getBytes(UTF_8));
        }
    }

    /** Both recorded providers trust only this key's certificate. */
    private static SSLContext providerTls() throws GeneralSecurityException, IOException {
        var password = "recorded".toCharArray();
        var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(
                KeyStore.getInstance(RECORDING.file("provider.p12").toFile(), password), password);
        var tls = SSLContext.getInstance("TLS");
        tls.init(keys.getKeyManagers(), null, null);
        return tls;
    }
}
