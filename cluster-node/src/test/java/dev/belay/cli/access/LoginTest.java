package dev.belay.cli.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cli.CliCommands;
import dev.belay.http.TestNode;
import dev.belay.tls.SelfSignedCertificate;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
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
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** An admin lets somebody in, who then works from a machine of their own. */
@Timeout(300)
class LoginTest {
    private static final Pattern WORD = Pattern.compile("belay login \\S+ ([a-z0-9-]+)");

    private final TestNode node = new TestNode();
    private final StringWriter said = new StringWriter();
    private final Map<String, String> variables = new HashMap<>();

    @TempDir private Path home;

    @Command(name = "belay", mixinStandardHelpOptions = true, scope = CommandLine.ScopeType.INHERIT)
    private static final class Root {}

    @BeforeEach
    void beAtHome() {
        variables.put("HOME", home.toString());
    }

    @AfterEach
    void close() {
        node.close();
    }

    /** A connection has 5 s, and this machine may stand still for longer: then nothing was sent. */
    private int belay(String typed, String... words) {
        int status = once(typed, words);
        while (said.toString().contains("connection timed out")) {
            status = once(typed, words);
        }
        return status;
    }

    private int once(String typed, String... words) {
        said.getBuffer().setLength(0);
        var line = new CommandLine(new Root());
        CliCommands.all(name -> Optional.ofNullable(variables.get(name)))
                .forEach(line::addSubcommand);
        line.setOut(new PrintWriter(said, true)).setErr(new PrintWriter(said, true));
        var before = System.in;
        System.setIn(new ByteArrayInputStream(typed.getBytes(StandardCharsets.UTF_8)));
        try {
            return line.execute(words);
        } finally {
            System.setIn(before);
        }
    }

    private String invite(String name, String... rights) {
        var words = new java.util.ArrayList<>(java.util.List.of("user", "add", name));
        words.addAll(java.util.List.of(rights));
        words.addAll(java.util.List.of("--api", node.uri().toString()));
        assertThat(belay("", words.toArray(String[]::new))).as(said.toString()).isZero();
        var word = WORD.matcher(said.toString());
        assertThat(word.find()).as(said.toString()).isTrue();
        return word.group(1);
    }

    @Test
    void aPersonLogsInAndWorksFromThereOn() throws IOException {
        var word = invite("ada", "--role", "operator", "--vms", "web*");
        var address = node.uri().getAuthority();

        assertThat(belay("short\n", "login", address, word)).isEqualTo(1);
        assertThat(said.toString()).contains("8 characters");
        assertThat(belay("correct horse\n", "login", address, word)).isZero();
        assertThat(said.toString()).contains("ada, operator of web*", "30 days");

        assertThat(belay("", "vm", "start", "shop")).isEqualTo(1);
        assertThat(said.toString()).contains("access to VM 'shop'");
        var kept = home.resolve(".config/belay/logins.json");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(kept)))
                .isEqualTo("rw-------");
        assertThat(Files.readString(kept)).doesNotContain("correct horse", word);
        assertThat(belay("another horse\n", "login", address, word)).isEqualTo(1);
        assertThat(said.toString()).contains("already been used");
    }

    /** The console sends what a person pastes, as it is. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "%s",
                "%s.6fz1-0aaa-1bbb-2ccc-3ddd-4eee-5fff-6ggg",
                " belay login 10.0.0.11:7350 %s.6fz1-0aaa-1bbb-2ccc-3ddd-4eee-5fff-6ggg ",
                "ada can use this invitation once, within 24 hours:  belay login 10.0.0.11:7350 %s.6fz1"
            })
    void theApiTakesAnInvitationAsItWasPrinted(String pasted) throws Exception {
        var answer = firstLogin(pasted.formatted(node.invite("ada")));

        assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
        assertThat(answer.body()).contains("\"name\":\"ada\"");
    }

    @Test
    void aBadInvitationIsNotBlamedOnAMissingName() throws Exception {
        node.invite("ada");

        assertThat(firstLogin(".").statusCode()).isEqualTo(401);
        assertThat(firstLogin("x".repeat(501)).body())
                .contains("1 to 500 characters")
                .doesNotContain("missing");
    }

    private HttpResponse<String> firstLogin(String invitation) throws Exception {
        var body =
                "{\"invitation\": \"%s\", \"password\": \"correct horse\"}".formatted(invitation);
        try (var client = HttpClient.newHttpClient()) {
            return client.send(
                    HttpRequest.newBuilder(node.uri().resolve("/api/v1/session"))
                            .header("Content-Type", "application/json")
                            .POST(HttpRequest.BodyPublishers.ofString(body))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
        }
    }

    @Test
    void aNodeShowsACertificateOfItsOwn() throws IOException {
        var certificate = SelfSignedCertificate.in(home, "alpha", "10.0.0.11", Instant.now());
        try (var secure = new TestNode(certificate)) {
            var address = secure.uri().toString();
            var word = secure.invite("ada");

            assertThat(belay("correct horse\n", "login", address, word)).isEqualTo(1);
            assertThat(said.toString()).contains("untrusted certificate", "--fingerprint");
            assertThat(belay("correct horse\n", "login", address, word + ".other")).isEqualTo(1);
            assertThat(said.toString()).contains("fingerprint mismatch");

            var full = word + "." + certificate.fingerprint();
            assertThat(belay("correct horse\n", "login", address, full)).isZero();
            assertThat(belay("", "vm", "list")).as(said.toString()).isZero();
            assertThat(belay("correct horse\n", "login", address, "--user", "ada"))
                    .as(said.toString())
                    .isZero();

            var kept = home.resolve(".config/belay/logins.json");
            Files.writeString(
                    kept,
                    Files.readString(kept).replace(certificate.fingerprint().toString(), "other"));
            assertThat(belay("correct horse\n", "login", address, "--user", "ada")).isEqualTo(1);
            assertThat(said.toString()).contains("certificate has changed", "--fingerprint");
        }
    }

    @Test
    void thePasswordLogsInAgainAndALogoutEndsIt() {
        var word = invite("ada", "--role", "viewer");
        var address = node.uri().getAuthority();
        belay("correct horse\n", "login", address, word);

        assertThat(belay("", "logout")).as(said.toString()).isZero();
        assertThat(belay("ada\nwrong horse\n", "login", address)).isEqualTo(1);
        assertThat(said.toString()).contains("Incorrect", "password");
        assertThat(belay("correct horse\n", "login", address, "--user", "ada")).isZero();
        assertThat(belay("", "vm", "list")).isZero();
    }

    @Test
    void aTokenIsShownOnceAndTakenBack() throws IOException {
        var api = node.uri().toString();
        assertThat(
                        belay(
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
        var token = Files.writeString(home.resolve("token"), said.toString()).toString();

        assertThat(
                        belay(
                                "",
                                "disarm",
                                "--for",
                                "1h",
                                "--reason",
                                "x",
                                "--api",
                                api,
                                "--token-file",
                                token))
                .isEqualTo(1);
        assertThat(said.toString()).contains("role operator", "prometheus", "viewer");
        assertThat(belay("", "token", "list", "--api", api)).isZero();
        assertThat(said.toString())
                .contains("prometheus", "VIEWER")
                .doesNotContain(Files.readString(Path.of(token)).strip());
        assertThat(belay("", "token", "remove", "prometheus", "--api", api)).isZero();
    }

    @Test
    void secretsAreInNoEvent() {
        var word = invite("ada", "--role", "viewer");
        belay("correct horse\n", "login", node.uri().getAuthority(), word);

        assertThat(belay("", "events", "--json", "--api", node.uri().toString())).isZero();
        assertThat(said.toString())
                .contains("PasswordSet", "LoggedIn", "(hidden)")
                .doesNotContain("hash", "$");
    }
}
