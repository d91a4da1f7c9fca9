package dev.belay.config;

import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The notices by which a recovery's survivor tells former nodes that they were given up (safety
 * rule 36).
 */
public record RecoveryNotices(Path dataDir) {
    /** The path on the join port, which is followed by the former node's name. */
    public static final String PATH = "/former-nodes/";

    /** Returns the notice's text, to which an encrypted cluster appends a proof. */
    public static String statement(ServerName survivor, ServerName formerNode) {
        return "%s has given up %s".formatted(survivor, formerNode);
    }

    /** Keeps an earlier notice that has a proof, because the keys may be gone by now. */
    public void add(ServerName formerNode, String statement, Optional<String> proof)
            throws IOException {
        if (proof.isPresent() || find(formerNode).isEmpty()) {
            Files.createDirectories(directory());
            DurableFile.write(
                    directory().resolve(formerNode.value()), statement + "\n" + proof.orElse(""));
        }
    }

    public Optional<String> find(ServerName formerNode) {
        try {
            return Optional.of(Files.readString(directory().resolve(formerNode.value())));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private Path directory() {
        return dataDir.resolve("former-nodes");
    }
}
