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
 * Clients who hold their connections through whatever happens: some read a page by HTTPS, as many
 * write to the data base.
 */
public final class Regulars implements AutoCloseable {
    private static final Duration BETWEEN = Duration.ofMillis(5);

    private final DebianGuest guest;
    private final List<SteadyClient> readers = new ArrayList<>();
    private final Map<String, SteadyClient> writers = new HashMap<>();

    /**
     * What one kind of them saw.
     *
     * @param longest wait for a reply since the last {@link #forget}
     * @param wrong replies that were not the right ones
     * @param broken why each connection that was lost ended
     */
    public record Service(long replies, Duration longest, long wrong, List<String> broken) {
        private static Service of(List<SteadyClient.Seen> seen) {
            return new Service(
                    seen.stream().mapToLong(SteadyClient.Seen::replies).sum(),
                    seen.stream()
                            .map(SteadyClient.Seen::longest)
                            .max(Comparator.naturalOrder())
                            .orElse(Duration.ZERO),
                    seen.stream().mapToLong(SteadyClient.Seen::wrong).sum(),
                    seen.stream()
                            .map(SteadyClient.Seen::broken)
                            .flatMap(Optional::stream)
                            .toList());
        }

        public boolean isFlawless() {
            return wrong == 0 && broken.isEmpty();
        }
    }

    /**
     * @param ofEach how many of either kind there are
     */
    public Regulars(DebianGuest guest, int ofEach) throws IOException {
        this.guest = guest;
        try {
            for (int number = 1; number <= ofEach; number++) {
                readers.add(new SteadyClient(WebClient.https(guest, Page.SMALL), BETWEEN));
                var writer = new DatabaseWriter(guest);
                writers.put(writer.name(), new SteadyClient(writer, BETWEEN));
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    public Service web() {
        return Service.of(readers.stream().map(SteadyClient::seen).toList());
    }

    public Service database() {
        return Service.of(writers.values().stream().map(SteadyClient::seen).toList());
    }

    /** Waits until all have had some more replies, or lost their connection. */
    public void awaitReplies() {
        readers.forEach(SteadyClient::seenSoon);
        writers.values().forEach(SteadyClient::seenSoon);
    }

    /** From now on the longest waits are counted anew. */
    public void forget() {
        readers.forEach(SteadyClient::forget);
        writers.values().forEach(SteadyClient::forget);
    }

    /** Lets them ask no more, and compares what was acknowledged with what is there. */
    public Books settle() throws IOException {
        readers.forEach(SteadyClient::finish);
        var acknowledged = new HashMap<String, Long>();
        writers.forEach((name, writer) -> acknowledged.put(name, writer.finish().replies()));
        return Books.of(guest, acknowledged);
    }

    @Override
    public void close() {
        readers.forEach(SteadyClient::close);
        writers.values().forEach(SteadyClient::close);
    }
}
