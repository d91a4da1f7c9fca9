package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Projection;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalException;
import dev.belay.persistence.raft.voter.RatisConfig;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checkpoints the journal, and trims what the older of two checkpoints includes (safety rule 52).
 * It runs on the leader. Every step can be repeated, so the next leader continues an interrupted
 * one. All methods block.
 */
public final class LogTrimmer {
    private static final Logger LOG = LoggerFactory.getLogger(LogTrimmer.class);

    /** Lease renewals wait while a batch is deleted. */
    private static final int BATCH_EVENTS = 2000;

    /** Nearly fills a segment of the Raft log, so that it needs a new one. */
    private static final int PADDING_BYTES = RatisConfig.SEGMENT_BYTES - 1024;

    private final JournalAccess journal;
    private final Checkpoints checkpoints;
    private final StoredEvents events;
    private final EntityStates entities;
    private final TrimPolicy policy;
    private final Map<String, Supplier<Projection>> projections;

    /** The newest checkpoint at the time when one of the two was found damaged. */
    private long unusablePair = -1;

    LogTrimmer(
            LogHistory history, TrimPolicy policy, Map<String, Supplier<Projection>> projections) {
        this.journal = history.journal();
        this.checkpoints = history.checkpoints();
        this.events = history.events();
        this.entities = history.entities();
        this.policy = policy;
        this.projections = projections;
    }

    public void checkpointIfDue(Instant now) {
        var extent = journal.extent();
        if (policy.isCheckpointDue(
                extent, checkpoints.headers(), () -> events.timeAt(extent.trimmedTo() + 1), now)) {
            checkpoint(extent, now);
        }
    }

    /**
     * Uses new projections instead of the node's own. They stop exactly at an offset, and an event
     * that they cannot apply ends the attempt.
     */
    private void checkpoint(JournalReply.Extent extent, Instant now) {
        var states = new TreeMap<String, List<Object>>();
        projections.forEach((name, factory) -> {
            var projection = factory.get();
            var previous = checkpoints.load(name, extent.trimmedTo());
            previous.ifPresent(checkpoint -> projection.restore(checkpoint.records()));
            long offset = previous.map(JournalFeed.Checkpoint::offset).orElse(0L);
            if (offset > extent.newestOffset()) {
                throw new JournalException.Refused("another leader has written a checkpoint");
            }
            events.forEach(offset + 1, extent.newestOffset(), projection::apply);
            states.put(name, projection.save());
        });
        checkpoints.save(extent.newestOffset(), now, events.timeAt(extent.newestOffset()), states);
        LOG.info("Checkpointed the cluster log at offset {}", extent.newestOffset());
    }

    /**
     * Trims as far as the checkpoints and this node's archive allow.
     *
     * @param rest runs between two batches, and returns whether to go on
     */
    public void trim(long archivedTo, BooleanSupplier rest) {
        var extent = journal.extent();
        var numbers = checkpoints.numbers();
        var headers = checkpoints.headers();
        long target =
                headers.size() < 2 ? 0 : Math.min(headers.get(0).offset(), headers.get(1).offset());
        boolean hasWork = target > extent.scrubbedTo() || numbers.size() > 2;
        if (!hasWork
                || numbers.size() < 2
                || target > archivedTo
                || !areReadable(numbers.subList(0, 2))) {
            return;
        }
        checkpoints.deleteBefore(numbers.get(1));
        entities.persistenceIds().forEach(entities::snapshot);
        for (long offset = extent.trimmedTo(); offset < target; ) {
            offset = Math.min(target, offset + BATCH_EVENTS);
            journal.submit(new Command.Trim(offset));
            if (!rest.getAsBoolean()) {
                return;
            }
        }
        journal.submit(new Command.Scrub(PADDING_BYTES));
        LOG.info("Trimmed the cluster log up to offset {}", target);
    }

    /** After damage, trimming waits until two newer checkpoints exist. */
    private boolean areReadable(List<Long> pair) {
        if (pair.getFirst() != unusablePair
                && !pair.stream()
                        .allMatch(number ->
                                projections.keySet().stream()
                                        .allMatch(name ->
                                                checkpoints.tryRead(number, name).isPresent()))) {
            unusablePair = pair.getFirst();
        }
        return pair.getFirst() != unusablePair;
    }
}
