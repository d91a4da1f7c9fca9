package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.feature.status.EventHistory.Item;
import dev.belay.http.Json;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.apache.pekko.NotUsed;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Streams cluster log entries to one client as server-sent events (SSE). The next batch is read
 * only when the client has consumed the previous batch, which bounds the memory needed for a slow
 * client.
 *
 * <p>A notification about new entries only triggers a read. If a notification is missed, the next
 * read still finds those entries.
 */
final class EventFollower {
    private static final Logger LOG = LoggerFactory.getLogger(EventFollower.class);
    private static final int BATCH_SIZE = 500;

    /** An SSE comment, which clients do not treat as an event. */
    private static final ByteString HEARTBEAT = ByteString.fromString(":\n\n");

    /** The log is read again after this interval, even if no new entry was signaled. */
    private static final Duration MAX_POLL_INTERVAL = Duration.ofSeconds(5);

    private final EventHistory history;
    private final Optional<Instant> since;
    private final AtomicReference<CompletableFuture<Boolean>> currentAppendSignal =
            new AtomicReference<>(new CompletableFuture<>());

    private EventFollower(EventHistory history, Optional<Instant> since) {
        this.history = history;
        this.since = since;
    }

    /**
     * Streams the entries starting at the given offset. They are encoded by hand, because Pekko's
     * SSE support cannot send the comment lines that serve as heartbeats.
     */
    static Source<ByteString, NotUsed> source(
            JournalFeed feed,
            long offset,
            Optional<Instant> since,
            Predicate<Item> filter,
            Duration heartbeatInterval) {
        return Source.lazySource(() -> follow(feed, offset, since, filter))
                .mapMaterializedValue(_ -> NotUsed.getInstance())
                .keepAlive(heartbeatInterval, () -> HEARTBEAT);
    }

    private static Source<ByteString, NotUsed> follow(
            JournalFeed feed, long offset, Optional<Instant> since, Predicate<Item> filter) {
        var follower = new EventFollower(new EventHistory(feed), since);
        var unsubscribe =
                feed.addAppendListener(() -> follower.currentAppendSignal.get().complete(true));
        return Source.unfoldAsync(offset, follower::nextBatch)
                .mapConcat(entries -> entries)
                .filter(filter::test)
                .map(entry -> toServerSentEvent(entry))
                .watchTermination((materialized, termination) -> {
                    termination.whenComplete((_, _) -> unsubscribe.run());
                    return materialized;
                });
    }

    /**
     * Reads a batch and returns it with the next offset. If there are no entries, waits and then
     * returns an empty batch. Retrying here would build an ever-growing chain of futures on an idle
     * stream.
     */
    private CompletionStage<Optional<Pair<Long, List<Item>>>> nextBatch(long offset) {
        // Install the signal before reading, so that an append after the read is not missed.
        var appendSignal = new CompletableFuture<Boolean>();
        currentAppendSignal.set(appendSignal);
        return history.read(offset, BATCH_SIZE, since)
                .thenCompose(batch ->
                        batch.next() == offset
                                ? appendSignal
                                        .completeOnTimeout(
                                                false,
                                                MAX_POLL_INTERVAL.toMillis(),
                                                TimeUnit.MILLISECONDS)
                                        .thenApply(_ -> batch)
                                : CompletableFuture.completedFuture(batch))
                .handle((batch, failure) -> {
                    if (failure != null) {
                        // End the stream. The client reconnects with its last event ID.
                        LOG.warn("cluster log read failed at offset {}", offset, failure);
                        return Optional.empty();
                    }
                    return Optional.of(Pair.create(batch.next(), batch.items()));
                });
    }

    private static ByteString toServerSentEvent(Item entry) {
        return ByteString.fromString(
                "data:%s\nid:%d\n\n".formatted(Json.serialize(entry.view().get()), entry.offset()));
    }
}
