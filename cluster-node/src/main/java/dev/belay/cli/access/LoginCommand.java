package dev.belay.cli.access;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Access;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Logins;
import dev.belay.cli.common.Table;
import dev.belay.cli.common.Target;
import dev.belay.tls.Fingerprint;
import dev.belay.tls.Trust;
import java.io.BufferedReader;
import java.io.Console;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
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

/** {@code belay login}: from then on this user's commands ask that node. */
@Command(
        name = "login",
        description = {
            "Log in to a cluster from this machine for 30 days. Later commands use the same node.",
            "For your first login, get an invitation code from an admin (belay user add). You then choose a password."
        })
public final class LoginCommand implements Callable<Integer> {
    private static final int PORT = 7350;

    private final Logins logins;

    @Spec
    private CommandSpec spec;

    @Mixin private final Access access;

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
    private @Nullable String word;

    @Option(
            names = "--user",
            paramLabel = "<name>",
            description = "User name. Prompted for if omitted")
    private Optional<String> user = Optional.empty();

    @Option(
            names = "--fingerprint",
            paramLabel = "<fingerprint>",
            description =
                    "Fingerprint of the node's self-signed certificate, as shown by 'belay user list' on that node")
    private Optional<String> fingerprint = Optional.empty();

    public LoginCommand(Environment environment) {
        logins = new Logins(environment);
        access = new Access(environment);
    }

    @Override
    public Integer call() {
        var node = node();
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        return Target.run(spec, () -> logIn(node, lines));
    }

    private URI node() {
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
                        : URI.create("%s://%s:%d".formatted(uri.getScheme(), uri.getHost(), PORT));
            }
        } catch (IllegalArgumentException e) {
            // The exception below tells it.
        }
        throw new ParameterException(
                spec.commandLine(),
                "Invalid node address '%s'. Example: alpha:7350".formatted(address));
    }

    private ApiClient client(URI node, Optional<Fingerprint> certificate) {
        return new ApiClient(
                List.of(node),
                Optional.empty(),
                node.getScheme().equals("https")
                        ? Optional.of(certificate.map(Trust::only).orElseGet(access::trust))
                        : Optional.empty());
    }

    /**
     * The certificate that the node has made itself, if it shows one. Its fingerprint is part of
     * the word that somebody was given; otherwise they have to compare it.
     */
    private Optional<Fingerprint> certificate(URI node, BufferedReader lines) throws IOException {
        if (!node.getScheme().equals("https")) {
            return Optional.empty();
        }
        var known =
                Optional.ofNullable(word)
                        .filter(it -> it.contains("."))
                        .map(it -> it.substring(it.indexOf('.') + 1))
                        .or(() -> fingerprint)
                        .map(Fingerprint::typed);
        if (known.isPresent()) {
            return known;
        }
        var shown = unknown(node);
        var before = logins.certificate(node);
        if (shown.equals(before)) {
            return shown;
        }
        if (shown.isPresent() && before.isPresent()) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "WARNING: The certificate has changed since your last login. Either the machine was replaced or someone is intercepting the connection.");
        }
        if (shown.isPresent() && !isRight(shown.get(), lines)) {
            throw new CliException(
                    "%s presented an untrusted certificate. Nothing was sent.".formatted(node),
                    "Run 'belay user list' on that server and pass the fingerprint with --fingerprint, or pass the CA certificate with --ca-file.");
        }
        return shown;
    }

    private Optional<Fingerprint> unknown(URI node) {
        try {
            return Trust.unknown(node, access.trust());
        } catch (SSLException _) {
            throw new CliException(
                    "%s does not use HTTPS, so others on the network could read your password."
                            .formatted(node),
                    "To log in anyway: belay login http://" + node.getRawAuthority());
        } catch (IOException e) {
            throw new CliException(
                    "%s is not responding (%s).".formatted(node, e.getMessage()),
                    "Check the address. 'belay user list' on that server shows its login address.");
        }
    }

    private boolean isRight(Fingerprint shown, BufferedReader lines) throws IOException {
        return terminal().isPresent()
                && line(
                                lines,
                                "The certificate fingerprint is %s. Does it match the output of 'belay user list' on that server? (yes/no) "
                                        .formatted(shown))
                        .equalsIgnoreCase("yes");
    }

    private void logIn(URI node, BufferedReader lines) throws IOException, InterruptedException {
        if (node.getScheme().equals("http") && !isHere(node)) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "WARNING: without HTTPS, others on the network can read what you type.");
        }
        var certificate = certificate(node, lines);
        var body = ApiClient.MAPPER.createObjectNode();
        if (word == null) {
            body.put("name", user.isPresent() ? user.get() : line(lines, "Name: "));
            body.put("password", password(lines, "Password: "));
        } else {
            // Nodes of 0.2.0 refuse the fingerprint after the dot.
            body.put("invitation", word.replaceFirst("\\..*", ""));
            body.put("password", newPassword(lines));
        }
        body.put("from", machine());
        try (var client = client(node, certificate)) {
            var entry = client.logIn(Content.json(body));
            logins.keep(node, entry.word(), certificate);
            spec.commandLine()
                    .getOut()
                    .println(
                            "Logged in as %s, on this machine%s."
                                    .formatted(who(entry.body()), length(entry.body())));
        }
    }

    private static boolean isHere(URI node) throws UnknownHostException {
        return InetAddress.getByName(node.getHost()).isLoopbackAddress();
    }

    /** Names somebody and their role, as in "ada, operator of web*". */
    static String who(JsonNode session) {
        var names = Table.joined(session.path("vms"));
        return "%s, %s%s"
                .formatted(
                        session.path("name").asText(),
                        session.path("role").asText().toLowerCase(Locale.ROOT),
                        names.isEmpty() ? "" : " of " + names);
    }

    private static String length(JsonNode session) {
        if (!session.path("end").isTextual()) {
            return "";
        }
        var left = Duration.between(Instant.now(), Instant.parse(session.path("end").asText()));
        return " for %d days".formatted(left.plusHours(12).toDays());
    }

    /** Somebody who types; empty: a program writes to this one. */
    private static Optional<Console> terminal() {
        return Optional.ofNullable(System.console()).filter(Console::isTerminal);
    }

    static String newPassword(BufferedReader lines) throws IOException {
        var chosen = password(lines, "New password: ");
        if (terminal().isPresent() && !chosen.equals(password(lines, "Confirm password: "))) {
            throw new CliException(
                    "The passwords do not match. Nothing was changed.", "Try again.");
        }
        return chosen;
    }

    static String password(BufferedReader lines, String prompt) throws IOException {
        var terminal = terminal();
        if (terminal.isEmpty()) {
            return written(lines);
        }
        return Optional.ofNullable(terminal.get().readPassword("%s", prompt))
                .map(String::new)
                .orElseThrow(LoginCommand::nothing);
    }

    private static String line(BufferedReader lines, String prompt) throws IOException {
        var terminal = terminal();
        return terminal.isEmpty()
                ? written(lines)
                : Optional.ofNullable(terminal.get().readLine("%s", prompt))
                        .map(String::strip)
                        .orElseThrow(LoginCommand::nothing);
    }

    private static String written(BufferedReader lines) throws IOException {
        return Optional.ofNullable(lines.readLine()).orElseThrow(LoginCommand::nothing);
    }

    private static CliException nothing() {
        return new CliException(
                "No user name or password was entered.",
                "Enter them at the prompt, or pass them on stdin, one per line.");
    }

    private static String machine() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return "unknown host";
        }
    }
}
