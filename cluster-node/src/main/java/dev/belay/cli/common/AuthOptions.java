package dev.belay.cli.common;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.cli.client.CliException;
import dev.belay.tls.ClientTls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** The options for authenticating to a remote node and for trusting its certificate. */
public final class AuthOptions {
    private static final String DEFAULT_TOKEN_FILE = "/etc/belay/token";

    private final Environment environment;

    @Option(
            names = "--token-file",
            paramLabel = "<file>",
            scope = ScopeType.INHERIT,
            description =
                    "File containing the API token for a remote node. Default, with --api: $BELAY_TOKEN (the token itself), then $BELAY_TOKEN_FILE, then your login session, then "
                            + DEFAULT_TOKEN_FILE)
    private Optional<Path> tokenFile = Optional.empty();

    @Option(
            names = "--ca-file",
            paramLabel = "<file>",
            scope = ScopeType.INHERIT,
            description =
                    "CA certificates (PEM) to trust for HTTPS. Default: $BELAY_CA_FILE, then the system trust store")
    private Optional<Path> caFile = Optional.empty();

    public AuthOptions(Environment environment) {
        this.environment = environment;
    }

    /** Returns the API token, if one is configured. Not every node requires a token. */
    public Optional<String> token() {
        return token(Optional.empty());
    }

    /**
     * Returns the first available token from {@code --token-file}, the environment, the saved
     * session and the default token file, in that order.
     */
    Optional<String> token(Optional<String> sessionToken) {
        var environmentToken = environmentVariable("BELAY_TOKEN").filter(_ -> tokenFile.isEmpty());
        return environmentToken.isPresent()
                ? environmentToken.map(text -> parseToken(text, "the variable BELAY_TOKEN"))
                : tokenFile
                        .or(() -> environmentVariable("BELAY_TOKEN_FILE").map(Path::of))
                        .map(file -> parseToken(readFile(file), file.toString()))
                        .or(() -> sessionToken)
                        .or(() ->
                                Optional.of(Path.of(DEFAULT_TOKEN_FILE))
                                        .filter(Files::isReadable)
                                        .map(file ->
                                                parseToken(readFile(file), DEFAULT_TOKEN_FILE)));
    }

    /**
     * Returns the token from {@code --token-file} only. The user chose this token explicitly, so it
     * may be sent to any node.
     */
    Optional<String> explicitToken() {
        return tokenFile.map(file -> parseToken(readFile(file), file.toString()));
    }

    public SSLContext sslContext() {
        try {
            return ClientTls.fromCaFile(
                    caFile.or(() -> environmentVariable("BELAY_CA_FILE").map(Path::of)));
        } catch (IllegalStateException e) {
            throw new CliException(
                    String.valueOf(e.getMessage()), "Specify a readable PEM file with --ca-file.");
        }
    }

    /**
     * Formats these options as command-line arguments, for use in commands that the CLI suggests.
     */
    String toArguments() {
        return tokenFile.map(file -> " --token-file " + file).orElse("")
                + caFile.map(file -> " --ca-file " + file).orElse("");
    }

    private Optional<String> environmentVariable(String name) {
        return environment.get(name).filter(value -> !value.isEmpty());
    }

    private static String readFile(Path file) {
        try {
            return new String(Files.readAllBytes(file), ISO_8859_1);
        } catch (IOException e) {
            throw new CliException(
                    "Cannot read the token file %s (%s)."
                            .formatted(file, e.getClass().getSimpleName()),
                    "Specify a readable file with --token-file.");
        }
    }

    /**
     * Trims and validates a token. The error message never includes the text, which may be secret.
     */
    private static String parseToken(String text, String source) {
        var token = text.strip();
        if (!token.matches("[!-~]+")) {
            throw new CliException(
                    "The token in %s is %s."
                            .formatted(source, token.isEmpty() ? "empty" : "malformed"),
                    "Copy the token from the node's token file (belay.http.token-file).");
        }
        return token;
    }
}
