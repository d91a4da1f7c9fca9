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
 * Stores this server's latest incarnation (generation number). The file also records the boot in
 * which the incarnation was assigned, and whether all of the incarnation's VMs have been killed.
 * The file is a single line that is written atomically.
 *
 * @param leaseTerms the timing settings for the server's lease, which are stored with each entry
 */
public record IncarnationFile(Path path, LeaseTerms leaseTerms) {
    private static final String CLEANED_UP_TOKEN = "clean";
    private static final String LEASE_PREFIX = "lease=";

    /**
     * A stored incarnation.
     *
     * @param cleanedUp whether all VMs of the incarnation have been killed. Such an incarnation
     *     must never be used again, because the cleanup may already have been reported to the
     *     cluster.
     */
    public record Entry(String bootId, Incarnation incarnation, boolean cleanedUp) {
        /**
         * Returns the stored incarnation if its VMs may still be running, and {@link
         * Incarnation#NONE} otherwise. The node may renew that incarnation's lease immediately at
         * startup.
         */
        public Incarnation renewableIncarnation(String currentBootId) {
            return bootId.equals(currentBootId) && !cleanedUp ? incarnation : Incarnation.NONE;
        }
    }

    /**
     * Returns the stored entry, or empty if the file is missing or unreadable. Without an entry,
     * the server joins as if it had no previous incarnation.
     */
    public Optional<Entry> read() {
        try {
            var tokens =
                    readTokens().stream()
                            .filter(token -> !token.startsWith(LEASE_PREFIX))
                            .toArray(String[]::new);
            boolean cleanedUp = tokens.length == 3 && tokens[2].equals(CLEANED_UP_TOKEN);
            return tokens.length == 2 || cleanedUp
                    ? Optional.of(
                            new Entry(
                                    tokens[0],
                                    new Incarnation(Long.parseLong(tokens[1])),
                                    cleanedUp))
                    : Optional.empty();
        } catch (IOException | NumberFormatException e) {
            return Optional.empty();
        }
    }

    /**
     * Returns the stored lease terms if they differ from the current ones. Files from earlier Belay
     * versions contain no terms.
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
                        leaseTerms.renewalInterval().toMillis(),
                        leaseTerms.margin().toMillis());
    }

    /** Stores the entry durably before returning. */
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
