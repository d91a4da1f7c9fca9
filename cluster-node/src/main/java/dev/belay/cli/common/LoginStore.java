package dev.belay.cli.common;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.input.CheckedJson;
import dev.belay.tls.Fingerprint;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import tools.jackson.databind.node.ObjectNode;

/** Stores the user's session token for each node, in a file that only the user can read. */
public final class LoginStore {
    /** The name under which existing login files store the session token. */
    private static final String TOKEN_FIELD = "word";

    private static final String CERTIFICATE_FIELD = "certificate";

    private final Optional<Path> file;

    public LoginStore(Environment environment) {
        file =
                environment
                        .get("XDG_CONFIG_HOME")
                        .filter(directory -> !directory.isEmpty())
                        .map(Path::of)
                        .or(() ->
                                environment
                                        .get("HOME")
                                        .filter(home -> !home.isEmpty())
                                        .map(home -> Path.of(home, ".config")))
                        .map(directory -> directory.resolve("belay/logins.json"));
    }

    Optional<URI> mostRecentNode() {
        return read().propertyStream()
                .reduce((_, later) -> later)
                .map(entry -> URI.create(entry.getKey()));
    }

    public Optional<String> sessionToken(URI node) {
        return Optional.of(read().path(nodeKey(node)).path(TOKEN_FIELD).asString(""))
                .filter(sessionToken -> !sessionToken.isEmpty());
    }

    /** Returns the fingerprint of the node's self-signed certificate, as accepted at login. */
    public Optional<Fingerprint> pinnedFingerprint(URI node) {
        return Optional.of(read().path(nodeKey(node)).path(CERTIFICATE_FIELD).asString(""))
                .filter(text -> !text.isEmpty())
                .map(Fingerprint::parse);
    }

    private static String nodeKey(URI node) {
        return "%s://%s".formatted(node.getScheme(), node.getRawAuthority());
    }

    private ObjectNode read() {
        try {
            return file.isPresent()
                            && Files.isReadable(file.get())
                            && CheckedJson.read(
                                            () -> ApiClient.MAPPER.readTree(file.get().toFile()))
                                    instanceof ObjectNode logins
                    ? logins
                    : ApiClient.MAPPER.createObjectNode();
        } catch (IOException e) {
            throw new CliException(
                    "Cannot read your saved logins from %s.".formatted(file.get()),
                    "Delete the file and log in again.");
        }
    }

    public void save(URI node, String sessionToken, Optional<Fingerprint> certificateFingerprint) {
        var logins = read();
        logins.remove(nodeKey(node)); // Reinsert the entry so that the most recent login is last.
        var login = logins.putObject(nodeKey(node)).put(TOKEN_FIELD, sessionToken);
        certificateFingerprint.ifPresent(
                fingerprint -> login.put(CERTIFICATE_FIELD, fingerprint.toString()));
        write(logins);
    }

    void remove(URI node) {
        var logins = read();
        logins.remove(nodeKey(node));
        write(logins);
    }

    private void write(ObjectNode logins) {
        var path =
                file.orElseThrow(() ->
                        new CliException(
                                "Cannot save the login because you have no home directory.",
                                "Set the HOME environment variable."));
        try {
            Files.createDirectories(path.getParent());
            var tempFile =
                    Files.createTempFile(
                            path.getParent(),
                            "logins",
                            ".new",
                            PosixFilePermissions.asFileAttribute(
                                    PosixFilePermissions.fromString("rw-------")));
            Files.writeString(tempFile, logins.toPrettyString());
            Files.move(tempFile, path, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new CliException(
                    "Cannot save your login to %s: %s".formatted(path, e),
                    "Make sure that you can write to the directory.");
        }
    }
}
