package dev.belay.persistence.raft.history;

import dev.belay.persistence.raft.store.JournalReply;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.function.BinaryOperator;
import java.util.function.Supplier;

/**
 * When the journal is checkpointed, and how long trimmed events stay in the archive.
 *
 * @param checkpointEvents the number of events after which a checkpoint is due
 * @param checkpointAge the time after which it is due anyway, so that removed secrets disappear
 */
public record TrimPolicy(
        int checkpointEvents,
        Duration checkpointAge,
        Duration archiveRetention,
        long maxArchiveBytes) {
    /**
     * Returns whether the leader should write a checkpoint.
     *
     * @param headers the existing checkpoints, newest first
     * @param oldestEventAt the time of the first event that is not trimmed
     */
    boolean isCheckpointDue(
            JournalReply.Extent extent,
            List<CheckpointHeader> headers,
            Supplier<Instant> oldestEventAt,
            Instant now) {
        if (extent.trimmedTo() == extent.newestOffset()) {
            return false;
        }
        var newest = headers.stream().findFirst();
        long offset = newest.map(CheckpointHeader::offset).orElse(0L);
        // Trimming needs two checkpoints, and a log from release 0.4.0 should not wait for days.
        boolean isBacklog =
                headers.size() == 1 && offset - extent.trimmedTo() > 2L * checkpointEvents;
        // A clock that was far ahead must not suspend the checkpoints.
        var age =
                Duration.between(
                                newest.map(CheckpointHeader::createdAt).orElseGet(oldestEventAt),
                                now)
                        .abs();
        return isBacklog
                || extent.newestOffset() - offset >= checkpointEvents
                || age.compareTo(checkpointAge) >= 0;
    }

    /**
     * Returns the epoch second before which events expire. A clock that is briefly ahead does not
     * advance it.
     */
    long expiredBefore(Instant now, List<CheckpointHeader> headers) {
        var earliest =
                headers.stream()
                        .map(CheckpointHeader::lastEventAt)
                        .reduce(now, BinaryOperator.minBy(Comparator.naturalOrder()));
        return earliest.minus(archiveRetention).getEpochSecond();
    }

    /**
     * Returns the epoch second after which a date is wrong. A clock that is briefly behind does not
     * lower it.
     */
    static long futureAfter(Instant now, List<CheckpointHeader> headers) {
        return headers.stream()
                .map(CheckpointHeader::lastEventAt)
                .reduce(now, BinaryOperator.maxBy(Comparator.naturalOrder()))
                .getEpochSecond();
    }
}
