package dev.belay.server;

import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The incarnation that this server was given last, with the boot in which it was, and whether it
 * was ended since, and the terms of its leases: one line, written whole or not at all.
 *
 * @param leaseTerms of the leases of the incarnations that are saved
 */
public record IncarnationFile(Path path, LeaseTerms leaseTerms) {
    private static final String CLEANED_UP_TOKEN = "clean";
    private static final String LEASE_PREFIX = "lease=";

    /**
     * @param cleanedUp everything that it ran was killed and that was or may have been said: it is
     *     never used again
     */
    public record Entry(String bootId, Incarnation incarnation, boolean cleanedUp) {
        /** What may be renewed before anything else happens: its replicas may still run. */
        public Incarnation renewableIncarnation(String currentBootId) {
            return bootId.equals(currentBootId) && !cleanedUp ? incarnation : Incarnation.NONE;
        }
    }

    /**
     * Empty when there is none, or none that can be read: the server then asks as one that knows
     * nothing.
     */
    public Optional<Entry> read() {
        try {
            var tokens =
                    readTokens().stream().filter(token -> !token.startsWith(LEASE_PREFIX)).toArray(String[]::new);
            boolean cleanedUp = tokens.length == 3 && tokens[2].equals(CLEANED_UP_TOKEN);
            return tokens.length == 2 || cleanedUp
                    ? Optional.of(
                            new Entry(tokens[0], new Incarnation(Long.parseLong(tokens[1])), cleanedUp))
                    : Optional.empty();
        } catch (IOException | NumberFormatException e) {
            return Optional.empty();
        }
    }

    /**
     * Why what was saved cannot be held with the terms that this node has now; empty: it can, or
     * was saved by a version that did not write them.
     */
    public Optional<String> conflictingLeaseTerms() {
        try {
            return readTokens().stream()
                    .filter(token -> token.startsWith(LEASE_PREFIX))
                    .filter(token -> !token.equals(formatTerms(leaseTerms)))
                    .map(token -> token.substring(LEASE_PREFIX.length()))
                    .findFirst();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private List<String> readTokens() throws IOException {
        return List.of(Files.readString(path).strip().split(" "));
    }

    private static String formatTerms(LeaseTerms leaseTerms) {
        return "%s%d/%d/%dms"
                .formatted(
                        LEASE_PREFIX,
                        leaseTerms.duration().toMillis(),
                        leaseTerms.renewal().toMillis(),
                        leaseTerms.margin().toMillis());
    }

    /** On the disk when this returns. */
    public void write(Entry entry) {
        try {
            DurableFile.write(
                    path,
                    "%s %d%s %s%n"
                            .formatted(
                                    entry.bootId(),
                                    entry.incarnation().value(),
                                    entry.cleanedUp() ? " " + CLEANED_UP_TOKEN : "",
                                    formatTerms(leaseTerms)));
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot save the incarnation to " + path, e);
        }
    }
}
