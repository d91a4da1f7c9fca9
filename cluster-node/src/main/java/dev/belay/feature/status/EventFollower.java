package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.JournalFeed.Entry;
import dev.belay.http.Json;
import java.time.Duration;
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
 * One client of the event stream. It reads the feed only when the client has taken what came
 * before, so a slow client costs one batch of memory and no more. Nothing is handed over from the
 * writer: a wake-up only says that reading is worth while, so none can be lost.
 */
final class EventFollower {
    private static final Logger LOG = LoggerFactory.getLogger(EventFollower.class);
    private static final int BATCH_SIZE = 100;

    /** A comment: no client takes it for a message. */
    private static final ByteString HEARTBEAT = ByteString.fromString(":\n\n");

    /** The journal is read again after this long, even without a wake-up. */
    private static final Duration MAX_POLL_INTERVAL = Duration.ofSeconds(5);

    private final JournalFeed feed;
    private final AtomicReference<CompletableFuture<Boolean>> currentAppendSignal =
            new AtomicReference<>(new CompletableFuture<>());

    private EventFollower(JournalFeed feed) {
        this.feed = feed;
    }

    /**
     * The entries as server-sent events. They are written out here, as Pekko's own know no
     * comments, and a heartbeat is one.
     */
    static Source<ByteString, NotUsed> source(
            JournalFeed feed, long from, Predicate<Entry> filter, Duration heartbeatInterval) {
        return Source.lazySource(() -> follow(feed, from, filter))
                .mapMaterializedValue(_ -> NotUsed.getInstance())
                .keepAlive(heartbeatInterval, () -> HEARTBEAT);
    }

    private static Source<ByteString, NotUsed> follow(
            JournalFeed feed, long from, Predicate<Entry> filter) {
        var follower = new EventFollower(feed);
        var unsubscribe = feed.onAppend(() -> follower.currentAppendSignal.get().complete(true));
        return Source.unfoldAsync(from, follower::nextBatch)
                .mapConcat(entries -> entries)
                .filter(filter::test)
                .map(entry -> toServerSentEvent(entry))
                .watchTermination((materialized, termination) -> {
                    termination.whenComplete((_, _) -> unsubscribe.run());
                    return materialized;
                });
    }

    /**
     * The entries from {@code from} on. Empty after a sleep: each step ends, so that a quiet stream
     * holds no growing chain of futures.
     */
    private CompletionStage<Optional<Pair<Long, List<Entry>>>> nextBatch(long from) {
        // Armed before the read: what is appended after the read wakes us up.
        var appendSignal = new CompletableFuture<Boolean>();
        currentAppendSignal.set(appendSignal);
        return feed.read(from, BATCH_SIZE)
                .thenCompose(entries ->
                        entries.isEmpty()
                                ? appendSignal.completeOnTimeout(
                                                false,
                                                MAX_POLL_INTERVAL.toMillis(),
                                                TimeUnit.MILLISECONDS)
                                        .thenApply(_ -> entries)
                                : CompletableFuture.completedFuture(entries))
                .handle((entries, failure) -> {
                    if (failure != null) {
                        // Ends the stream; the client comes back with the last id it has.
                        LOG.warn("cluster log read failed at offset {}", from, failure);
                        return Optional.empty();
                    }
                    var nextOffset = entries.isEmpty() ? from : entries.getLast().offset() + 1;
                    return Optional.of(Pair.create(nextOffset, entries));
                });
    }

    private static ByteString toServerSentEvent(Entry entry) {
        return ByteString.fromString(
                "data:%s\nid:%d\n\n".formatted(Json.serialize(EventView.of(entry)), entry.offset()));
    }
}
