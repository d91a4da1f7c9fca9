package dev.belay.cli.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.AuthOptions;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.LoginStore;
import dev.belay.cli.common.TextTable;
import dev.belay.tls.ClientTls;
import dev.belay.tls.Fingerprint;
import java.io.BufferedReader;
import java.io.Console;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Implements {@code belay login}. It saves the session locally, and the user's later commands
 * connect to the same node by default.
 */
@Command(
        name = "login",
        description = {
            "Log in to a cluster from this machine for 30 days, or 8 hours with a company account. Later commands use the same node.",
            "For your first login, get an invitation code from an admin (belay user add). You then choose a password."
        })
public final class LoginCommand implements Callable<Integer> {
    private static final int DEFAULT_PORT = 7350;

    private final LoginStore loginStore;

    @Spec private CommandSpec spec;

    @Mixin private final AuthOptions authOptions;

    @Parameters(
            index = "0",
            paramLabel = "<address>",
            description = "Node address, such as alpha:7350")
    private String address = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "<code>",
            description = "Invitation code (first login only)")
    private @Nullable String invitationCode;

    @Option(
            names = "--user",
            paramLabel = "<name>",
            description = "User name, or USER@DIRECTORY. Prompted for if omitted")
    private Optional<String> user = Optional.empty();

    @Option(
            names = "--fingerprint",
            paramLabel = "<fingerprint>",
            description =
                    "Fingerprint of the node's self-signed certificate, as shown by 'belay user list' on that node")
    private Optional<String> fingerprint = Optional.empty();

    @Option(
            names = "--provider",
            paramLabel = "<name>",
            description =
                    "Log in through this OpenID Connect provider, with a browser on any device")
    private Optional<String> provider = Optional.empty();

    public LoginCommand(Environment environment) {
        loginStore = new LoginStore(environment);
        authOptions = new AuthOptions(environment);
    }

    @Override
    public Integer call() {
        var nodeUri = parseAddress();
        var stdin = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        return ConnectionOptions.run(spec, () -> logIn(nodeUri, stdin));
    }

    private URI parseAddress() {
        var url =
                address.contains("://")
                        ? address
                        : (address.matches("(localhost|127[.].*)") ? "http://" : "https://")
                                + address;
        try {
            var uri = URI.create(url);
            if (uri.getHost() != null && uri.getScheme().matches("https?")) {
                return uri.getPort() >= 0
                        ? uri
                        : URI.create(
                                "%s://%s:%d"
                                        .formatted(uri.getScheme(), uri.getHost(), DEFAULT_PORT));
            }
        } catch (IllegalArgumentException e) {
            // Reported by the exception below.
        }
        throw new ParameterException(
                spec.commandLine(),
                "Invalid node address '%s'. Example: alpha:7350".formatted(address));
    }

    private ApiClient createClient(URI nodeUri, Optional<Fingerprint> pinnedFingerprint) {
        return new ApiClient(
                List.of(nodeUri),
                Optional.empty(),
                nodeUri.getScheme().equals("https")
                        ? Optional.of(
                                pinnedFingerprint
                                        .map(ClientTls::pinnedTo)
                                        .orElseGet(authOptions::sslContext))
                        : Optional.empty());
    }

    /**
     * Returns the fingerprint to pin if the node uses a self-signed certificate. The fingerprint
     * comes from the invitation code, {@code --fingerprint} or an earlier login. If none of these
     * provides it, the user must confirm the fingerprint that the node presents.
     */
    private Optional<Fingerprint> fingerprintToPin(URI nodeUri, BufferedReader stdin)
            throws IOException {
        if (!nodeUri.getScheme().equals("https")) {
            return Optional.empty();
        }
        var expected =
                Optional.ofNullable(invitationCode)
                        .filter(code -> code.contains("."))
                        .map(code -> code.substring(code.indexOf('.') + 1))
                        .or(() -> fingerprint)
                        .map(Fingerprint::parse);
        if (expected.isPresent()) {
            return expected;
        }
        var presented = findUntrustedFingerprint(nodeUri);
        var previous = loginStore.pinnedFingerprint(nodeUri);
        if (presented.equals(previous)) {
            return presented;
        }
        if (presented.isPresent() && previous.isPresent()) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "WARNING: The certificate has changed since your last login. Either the machine was replaced or someone is intercepting the connection.");
        }
        if (presented.isPresent() && !confirmFingerprint(presented.get(), stdin)) {
            throw new CliException(
                    "%s presented an untrusted certificate. Nothing was sent.".formatted(nodeUri),
                    "Run 'belay user list' on that server and pass the fingerprint with --fingerprint, or pass the CA certificate with --ca-file.");
        }
        return presented;
    }

    private Optional<Fingerprint> findUntrustedFingerprint(URI nodeUri) {
        try {
            return ClientTls.findUntrustedFingerprint(nodeUri, authOptions.sslContext());
        } catch (SSLException _) {
            throw new CliException(
                    "%s does not use HTTPS, so others on the network could read your password."
                            .formatted(nodeUri),
                    "To log in anyway: belay login http://" + nodeUri.getRawAuthority());
        } catch (IOException e) {
            throw new CliException(
                    "%s is not responding (%s).".formatted(nodeUri, e.getMessage()),
                    "Check the address. 'belay user list' on that server shows its login address.");
        }
    }

    private boolean confirmFingerprint(Fingerprint presented, BufferedReader stdin)
            throws IOException {
        return terminal().isPresent()
                && promptLine(
                                stdin,
                                "The certificate fingerprint is %s. Does it match the output of 'belay user list' on that server? (yes/no) "
                                        .formatted(presented))
                        .equalsIgnoreCase("yes");
    }

    private void logIn(URI nodeUri, BufferedReader stdin) throws IOException, InterruptedException {
        if (nodeUri.getScheme().equals("http") && !isLoopback(nodeUri)) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "WARNING: without HTTPS, others on the network can read what you type.");
        }
        var pinnedFingerprint = fingerprintToPin(nodeUri, stdin);
        var body = ApiClient.MAPPER.createObjectNode();
        if (provider.isEmpty()) {
            addCredentials(body, stdin);
        }
        body.put("from", localHostName());
        try (var client = createClient(nodeUri, pinnedFingerprint)) {
            var login =
                    provider.isPresent()
                            ? DeviceLogin.run(
                                    client, provider.get(), body, spec.commandLine().getErr())
                            : logInWithCodeIfNeeded(client, body, stdin);
            loginStore.save(nodeUri, login.sessionToken(), pinnedFingerprint);
            spec.commandLine()
                    .getOut()
                    .println(
                            "Logged in as %s, on this machine%s."
                                    .formatted(
                                            describeUser(login.body()),
                                            describeLifetime(login.body())));
        }
    }

    private static ApiClient.LoginResult logInWithCodeIfNeeded(
            ApiClient client, ObjectNode body, BufferedReader stdin)
            throws IOException, InterruptedException {
        try {
            return client.logIn(Content.json(body));
        } catch (CliException e) {
            if (!e.code().equals("code-required")) {
                throw e;
            }
            return client.logIn(
                    Content.json(
                            body.put(
                                    "code",
                                    promptLine(stdin, "One-time code or recovery code: "))));
        }
    }

    private void addCredentials(ObjectNode body, BufferedReader stdin) throws IOException {
        if (invitationCode == null) {
            body.put("name", user.isPresent() ? user.get() : promptLine(stdin, "Name: "));
            body.put("password", readPassword(stdin, "Password: "));
        } else {
            body.put("invitation", invitationCode);
            body.put("password", readNewPassword(stdin));
        }
    }

    private static boolean isLoopback(URI nodeUri) throws UnknownHostException {
        return InetAddress.getByName(nodeUri.getHost()).isLoopbackAddress();
    }

    /** Formats the user's name and role, as in "ada, operator of web*". */
    static String describeUser(JsonNode session) {
        var vmGlobs = TextTable.joinWithCommas(session.path("vms"));
        return "%s, %s%s"
                .formatted(
                        session.path("name").asString(""),
                        session.path("role").asString("").toLowerCase(Locale.ROOT),
                        vmGlobs.isEmpty() ? "" : " of " + vmGlobs);
    }

    private static String describeLifetime(JsonNode session) {
        if (!session.path("end").isString()) {
            return "";
        }
        var remaining =
                Duration.between(Instant.now(), Instant.parse(session.path("end").asString("")));
        return remaining.toDays() == 0
                ? " for %d hours".formatted(remaining.plusMinutes(30).toHours())
                : " for %d days".formatted(remaining.plusHours(12).toDays());
    }

    private static Optional<Console> terminal() {
        return Optional.ofNullable(System.console()).filter(Console::isTerminal);
    }

    static String readNewPassword(BufferedReader stdin) throws IOException {
        var password = readPassword(stdin, "New password: ");
        if (terminal().isPresent() && !password.equals(readPassword(stdin, "Confirm password: "))) {
            throw new CliException(
                    "The passwords do not match. Nothing was changed.", "Try again.");
        }
        return password;
    }

    static String readPassword(BufferedReader stdin, String prompt) throws IOException {
        var terminal = terminal();
        if (terminal.isEmpty()) {
            return readRequiredLine(stdin);
        }
        return Optional.ofNullable(terminal.get().readPassword("%s", prompt))
                .map(String::new)
                .orElseThrow(LoginCommand::missingInputError);
    }

    static String promptLine(BufferedReader stdin, String prompt) throws IOException {
        var terminal = terminal();
        return terminal.isEmpty()
                ? readRequiredLine(stdin)
                : Optional.ofNullable(terminal.get().readLine("%s", prompt))
                        .map(String::strip)
                        .orElseThrow(LoginCommand::missingInputError);
    }

    private static String readRequiredLine(BufferedReader stdin) throws IOException {
        return Optional.ofNullable(stdin.readLine()).orElseThrow(LoginCommand::missingInputError);
    }

    private static CliException missingInputError() {
        return new CliException(
                "A user name, password or one-time code is missing.",
                "Enter them at the prompt, or pass them on stdin, one per line.");
    }

    private static String localHostName() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return "unknown host";
        }
    }
}
