package dev.belay.cli.access;

import static dev.belay.http.MockResponse.sendJson;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.belay.cli.TestCli;
import dev.belay.feature.access.PasswordLimit;
import dev.belay.http.TestNode;
import dev.belay.tls.SelfSignedCertificate;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how an invited user logs in and uses the CLI from another machine. */
@Timeout(300)
class LoginTest {
    private static final Pattern INVITATION_CODE = Pattern.compile("belay login \\S+ ([a-z0-9-]+)");

    private final TestNode node = new TestNode();
    private final StringWriter output = new StringWriter();
    private final Map<String, String> environment = new HashMap<>();

    @TempDir private Path home;

    @BeforeEach
    void setHomeDirectory() {
        environment.put("HOME", home.toString());
    }

    @AfterEach
    void close() {
        node.close();
    }

    /**
     * Runs a command, and retries it if the connection times out on a busy machine. The retry is
     * safe because no request was sent.
     */
    private int runCli(String stdin, String... args) {
        int exitCode;
        do {
            exitCode = PasswordLimit.waitOut(() -> runOnce(stdin, args), _ -> output.toString());
        } while (output.toString().contains("connection timed out"));
        return exitCode;
    }

    private int runOnce(String stdin, String... args) {
        output.getBuffer().setLength(0);
        var commandLine = TestCli.parser(environment, args);
        commandLine.setOut(new PrintWriter(output, true)).setErr(new PrintWriter(output, true));
        var originalStdin = System.in;
        System.setIn(new ByteArrayInputStream(stdin.getBytes(StandardCharsets.UTF_8)));
        try {
            return commandLine.execute(args);
        } finally {
            System.setIn(originalStdin);
        }
    }

    private String invite(String name, String... roleOptions) {
        var args = new java.util.ArrayList<>(java.util.List.of("user", "add", name));
        args.addAll(java.util.List.of(roleOptions));
        args.addAll(java.util.List.of("--api", node.uri().toString()));
        assertThat(runCli("", args.toArray(String[]::new))).as(output.toString()).isZero();
        var matcher = INVITATION_CODE.matcher(output.toString());
        assertThat(matcher.find()).as(output.toString()).isTrue();
        return matcher.group(1);
    }

    @Test
    void loginWithInvitationSavesSessionForSubsequentCommands() throws IOException {
        var invitation = invite("ada", "--role", "operator", "--vms", "web*");
        var address = node.uri().getAuthority();

        assertThat(runCli("short\n", "login", address, invitation)).isEqualTo(1);
        assertThat(output.toString()).contains("8 characters");
        assertThat(runCli("correct horse\n", "login", address, invitation)).isZero();
        assertThat(output.toString()).contains("ada, operator of web*", "30 days");

        assertThat(runCli("", "vm", "start", "shop")).isEqualTo(1);
        assertThat(output.toString()).contains("access to VM 'shop'");
        var loginsFile = home.resolve(".config/belay/logins.json");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(loginsFile)))
                .isEqualTo("rw-------");
        assertThat(Files.readString(loginsFile)).doesNotContain("correct horse", invitation);
        assertThat(runCli("another horse\n", "login", address, invitation)).isEqualTo(1);
        assertThat(output.toString()).contains("already been used");
    }

    /**
     * A user may paste the whole invitation message into the web console, which sends it unchanged.
     * The part after the dot is a certificate fingerprint.
     */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "%s",
                "%s.6fz1-0aaa-1bbb-2ccc-3ddd-4eee-5fff-6ggg",
                " belay login 10.0.0.11:7350 %s.6fz1-0aaa-1bbb-2ccc-3ddd-4eee-5fff-6ggg ",
                "ada can use this invitation once, within 24 hours:  belay login 10.0.0.11:7350 %s.6fz1"
            })
    void apiExtractsInvitationCodeFromPastedText(String template) throws Exception {
        var response = logInWithInvitation(template.formatted(node.inviteViewer("ada")));

        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        assertThat(response.body()).contains("\"name\":\"ada\"");
    }

    @Test
    void invalidInvitationIsNotReportedAsMissingUserName() throws Exception {
        node.inviteViewer("ada");

        assertThat(logInWithInvitation(".").statusCode()).isEqualTo(401);
        assertThat(logInWithInvitation("x".repeat(501)).body())
                .contains("1 to 500 characters")
                .doesNotContain("missing");
    }

    private HttpResponse<String> logInWithInvitation(String invitation) throws Exception {
        var body =
                "{\"invitation\": \"%s\", \"password\": \"correct horse\"}".formatted(invitation);
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(node.uri().resolve("/api/v1/session"))
                            .header("Content-Type", "application/json")
                            .POST(HttpRequest.BodyPublishers.ofString(body))
                            .build();
            return PasswordLimit.waitOut(
                    () -> client.send(request, HttpResponse.BodyHandlers.ofString()),
                    HttpResponse::body);
        }
    }

    @Test
    void selfSignedCertificateRequiresMatchingFingerprint() throws IOException {
        var certificate =
                SelfSignedCertificate.loadOrCreate(home, "alpha", "10.0.0.11", Instant.now());
        try (var httpsNode = new TestNode(certificate)) {
            var address = httpsNode.uri().toString();
            var invitation = httpsNode.inviteViewer("ada");

            assertThat(runCli("correct horse\n", "login", address, invitation)).isEqualTo(1);
            assertThat(output.toString()).contains("untrusted certificate", "--fingerprint");
            assertThat(runCli("correct horse\n", "login", address, invitation + ".other"))
                    .isEqualTo(1);
            assertThat(output.toString()).contains("fingerprint mismatch");

            var pinnedInvitation = invitation + "." + certificate.fingerprint();
            assertThat(runCli("correct horse\n", "login", address, pinnedInvitation)).isZero();
            assertThat(runCli("", "vm", "list")).as(output.toString()).isZero();
            assertThat(runCli("correct horse\n", "login", address, "--user", "ada"))
                    .as(output.toString())
                    .isZero();

            var loginsFile = home.resolve(".config/belay/logins.json");
            Files.writeString(
                    loginsFile,
                    Files.readString(loginsFile)
                            .replace(certificate.fingerprint().toString(), "other"));
            assertThat(runCli("correct horse\n", "login", address, "--user", "ada")).isEqualTo(1);
            assertThat(output.toString()).contains("certificate has changed", "--fingerprint");
        }
    }

    @Test
    void deviceLoginOutlastsUnavailableProvider() throws IOException {
        var polls = new AtomicInteger();
        var mock = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        mock.createContext(
                "/api/v1/device-logins/sso",
                exchange -> {
                    if (exchange.getRequestMethod().equals("POST")) {
                        sendJson(
                                exchange,
                                200,
                                "{\"deviceCode\": \"x\", \"expiresInSeconds\": 200}");
                    } else if (polls.incrementAndGet() == 1) {
                        sendJson(
                                exchange,
                                503,
                                "{\"type\": \"urn:belay:problem:provider-unavailable\"}");
                    } else {
                        exchange.getResponseHeaders().add("Set-Cookie", "session=secret");
                        sendJson(exchange, 200, "{\"name\": \"ada@sso\"}");
                    }
                });
        mock.start();
        try {
            var address = "127.0.0.1:" + mock.getAddress().getPort();

            assertThat(runCli("", "login", address, "--provider", "sso"))
                    .as(output::toString)
                    .isZero();
            assertThat(polls).hasValue(2);
            assertThat(home.resolve(".config/belay/logins.json")).content().contains("secret");
        } finally {
            mock.stop(0);
        }
    }

    @Test
    void logsInWithPasswordAfterLogout() {
        var invitation = invite("ada", "--role", "viewer");
        var address = node.uri().getAuthority();
        runCli("correct horse\n", "login", address, invitation);

        assertThat(runCli("", "logout")).as(output.toString()).isZero();
        assertThat(runCli("ada\nwrong horse\n", "login", address)).isEqualTo(1);
        assertThat(output.toString()).contains("Incorrect", "password");
        assertThat(runCli("correct horse\n", "login", address, "--user", "ada")).isZero();
        assertThat(runCli("", "vm", "list")).isZero();
    }

    @Test
    void tokenIsShownOnlyOnceAndCanBeRevoked() throws IOException {
        var api = node.uri().toString();
        assertThat(
                        runCli(
                                "",
                                "token",
                                "create",
                                "prometheus",
                                "--role",
                                "viewer",
                                "--for",
                                "30d",
                                "--api",
                                api))
                .isZero();
        var tokenFile = Files.writeString(home.resolve("token"), output.toString()).toString();

        assertThat(
                        runCli(
                                "",
                                "disarm",
                                "--for",
                                "1h",
                                "--reason",
                                "x",
                                "--api",
                                api,
                                "--token-file",
                                tokenFile))
                .isEqualTo(1);
        assertThat(output.toString()).contains("role operator", "prometheus", "viewer");
        assertThat(runCli("", "token", "list", "--api", api)).isZero();
        assertThat(output.toString())
                .contains("prometheus", "VIEWER")
                .doesNotContain(Files.readString(Path.of(tokenFile)).strip());
        assertThat(runCli("", "token", "remove", "prometheus", "--api", api)).isZero();
    }

    @Test
    void eventsContainNoSecrets() {
        var invitation = invite("ada", "--role", "admin");
        runCli("correct horse\n", "login", node.uri().getAuthority(), invitation);

        assertThat(runCli("", "events", "--json", "--api", node.uri().toString())).isZero();
        assertThat(output.toString())
                .contains("PasswordSet", "LoggedIn", "(hidden)")
                .doesNotContain("hash", "$");
    }
}
