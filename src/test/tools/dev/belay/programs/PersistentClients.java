package dev.belay.programs;

import dev.belay.lab.SteadyClient;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Runs clients that keep their connections to a guest open while a test injects faults. Half of
 * them read a page over HTTPS, and half write to the database.
 */
public final class PersistentClients implements AutoCloseable {
    private static final Duration THINK_TIME = Duration.ofMillis(5);

    private final DebianGuest guest;
    private final List<SteadyClient> webClients = new ArrayList<>();
    private final Map<String, SteadyClient> databaseClients = new HashMap<>();

    /** The combined results of all web clients or all database clients. */
    public record Statistics(
            long replyCount,
            Duration longestWait,
            long wrongReplyCount,
            List<String> disconnectReasons) {
        private static Statistics of(List<SteadyClient.Stats> perClient) {
            return new Statistics(
                    perClient.stream().mapToLong(SteadyClient.Stats::replyCount).sum(),
                    perClient.stream()
                            .map(SteadyClient.Stats::longestWait)
                            .max(Comparator.naturalOrder())
                            .orElse(Duration.ZERO),
                    perClient.stream().mapToLong(SteadyClient.Stats::wrongReplyCount).sum(),
                    perClient.stream()
                            .map(SteadyClient.Stats::failure)
                            .flatMap(Optional::stream)
                            .toList());
        }

        public boolean hasNoErrors() {
            return wrongReplyCount == 0 && disconnectReasons.isEmpty();
        }
    }

    public PersistentClients(DebianGuest guest, int clientsPerService) throws IOException {
        this.guest = guest;
        try {
            for (int i = 1; i <= clientsPerService; i++) {
                webClients.add(new SteadyClient(WebClient.https(guest, WebPage.SMALL), THINK_TIME));
                var writer = new DatabaseWriter(guest);
                databaseClients.put(writer.name(), new SteadyClient(writer, THINK_TIME));
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    public Statistics webStatistics() {
        return Statistics.of(webClients.stream().map(SteadyClient::stats).toList());
    }

    public Statistics databaseStatistics() {
        return Statistics.of(databaseClients.values().stream().map(SteadyClient::stats).toList());
    }

    /** Waits until each client has received further replies or lost its connection. */
    public void awaitMoreReplies() {
        webClients.forEach(SteadyClient::awaitMoreReplies);
        databaseClients.values().forEach(SteadyClient::awaitMoreReplies);
    }

    public void resetLongestWaits() {
        webClients.forEach(SteadyClient::resetLongestWait);
        databaseClients.values().forEach(SteadyClient::resetLongestWait);
    }

    /** Stops the clients, and compares the acknowledged transactions with the database. */
    public TransactionAudit stopAndAudit() throws IOException {
        webClients.forEach(SteadyClient::finish);
        var acknowledgedByWriter = new HashMap<String, Long>();
        databaseClients.forEach(
                (name, writer) -> acknowledgedByWriter.put(name, writer.finish().replyCount()));
        return TransactionAudit.of(guest, acknowledgedByWriter);
    }

    @Override
    public void close() {
        webClients.forEach(SteadyClient::close);
        databaseClients.values().forEach(SteadyClient::close);
    }
}
