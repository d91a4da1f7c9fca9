package dev.belay.cli.common;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.tls.Fingerprint;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;

/**
 * The nodes at which this user has logged in, and the words that they got there. Only they can read
 * the file.
 */
public final class Logins {
    private static final String WORD = "word";
    private static final String CERTIFICATE = "certificate";

    private final Optional<Path> file;

    public Logins(Environment environment) {
        file =
                environment
                        .get("XDG_CONFIG_HOME")
                        .filter(folder -> !folder.isEmpty())
                        .map(Path::of)
                        .or(() ->
                                environment
                                        .get("HOME")
                                        .filter(home -> !home.isEmpty())
                                        .map(home -> Path.of(home, ".config")))
                        .map(folder -> folder.resolve("belay/logins.json"));
    }

    /** Where the last login was. */
    Optional<URI> last() {
        return read().propertyStream()
                .reduce((_, later) -> later)
                .map(one -> URI.create(one.getKey()));
    }

    /** The word for this node. */
    public Optional<String> word(URI node) {
        return Optional.of(read().path(key(node)).path(WORD).asText())
                .filter(word -> !word.isEmpty());
    }

    /** The certificate that the node has made itself, and that the user took for the right one. */
    public Optional<Fingerprint> certificate(URI node) {
        return Optional.of(read().path(key(node)).path(CERTIFICATE).asText())
                .filter(letters -> !letters.isEmpty())
                .map(Fingerprint::typed);
    }

    private static String key(URI node) {
        return "%s://%s".formatted(node.getScheme(), node.getRawAuthority());
    }

    private ObjectNode read() {
        try {
            return file.isPresent()
                            && Files.isReadable(file.get())
                            && ApiClient.MAPPER.readTree(file.get().toFile())
                                    instanceof ObjectNode all
                    ? all
                    : ApiClient.MAPPER.createObjectNode();
        } catch (IOException e) {
            throw new CliException(
                    "Cannot read your saved logins from %s.".formatted(file.get()),
                    "Delete the file and log in again.");
        }
    }

    public void keep(URI node, String word, Optional<Fingerprint> certificate) {
        var all = read();
        all.remove(key(node)); // The newest is the last.
        var login = all.putObject(key(node)).put(WORD, word);
        certificate.ifPresent(it -> login.put(CERTIFICATE, it.toString()));
        write(all);
    }

    void forget(URI node) {
        var all = read();
        all.remove(key(node));
        write(all);
    }

    private void write(ObjectNode all) {
        var kept =
                file.orElseThrow(() ->
                        new CliException(
                                "Cannot save the login because you have no home directory.",
                                "Set the HOME environment variable."));
        try {
            Files.createDirectories(kept.getParent());
            var draft =
                    Files.createTempFile(
                            kept.getParent(),
                            "logins",
                            ".new",
                            PosixFilePermissions.asFileAttribute(
                                    PosixFilePermissions.fromString("rw-------")));
            Files.writeString(draft, all.toPrettyString());
            Files.move(draft, kept, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new CliException(
                    "Cannot save your login to %s: %s".formatted(kept, e),
                    "Make sure that you can write to the directory.");
        }
    }
}
