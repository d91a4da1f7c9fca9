package dev.belay.feature.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Projection;
import dev.belay.feature.status.EventView;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.history.ArchiveWriter;
import dev.belay.persistence.raft.history.LogHistory;
import dev.belay.persistence.raft.history.LogTrimmer;
import dev.belay.persistence.raft.history.TrimPolicy;
import dev.belay.persistence.raft.voter.JournalException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a voter's share of trimming: every voter archives, and the leader also checkpoints and
 * trims. Only one thread may call {@link #poll}.
 */
public final class LogKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(LogKeeper.class);
    private static final Duration REPAIR_INTERVAL = Duration.ofSeconds(30);

    /** A failed attempt may have read the whole log. */
    private static final Duration RETRY_DELAY = Duration.ofMinutes(10);

    private static final int MAX_REFUSALS = 3;

    private final ArchiveWriter archive;
    private final LogTrimmer trimmer;
    private final BooleanSupplier isLeader;
    private final Duration rest;
    private TimeMark nextAttemptAt = TimeMark.now();
    private TimeMark nextRepairAt = TimeMark.now();
    private int refusalCount;
    private volatile Optional<String> problem = Optional.empty();

    /**
     * Creates the keeper.
     *
     * @param rest the pause between two batches of deletions, which leaves time for other writes
     */
    public LogKeeper(
            LogHistory history,
            TrimPolicy policy,
            Map<String, Supplier<Projection>> projections,
            BooleanSupplier isLeader,
            Duration rest) {
        this.archive = history.newArchiveWriter(policy, EventView::toLine);
        this.trimmer = history.newTrimmer(policy, projections);
        this.isLeader = isLeader;
        this.rest = rest;
    }

    /** Blocks, for minutes at the first trim of an old log. */
    public void poll(Instant now) {
        if (!nextAttemptAt.hasPassed()) {
            return;
        }
        try {
            if (isLeader.getAsBoolean()) {
                trimmer.checkpointIfDue(now);
            }
            long archivedTo = archive.archive(now);
            if (isLeader.getAsBoolean()) {
                trimmer.trim(
                        archivedTo,
                        () -> Await.sleepMillis(rest.toMillis()) && isLeader.getAsBoolean());
            }
            if (nextRepairAt.hasPassed()) {
                nextRepairAt = TimeMark.after(REPAIR_INTERVAL);
                archive.repair(now);
            }
            problem = Optional.empty();
            refusalCount = 0;
        } catch (JournalException.Unavailable | JournalException.OutcomeUnknown e) {
            LOG.debug("trimming was interrupted by an election: {}", e.toString());
        } catch (Exception e) { // Pekko's serialization throws checked exceptions undeclared.
            boolean isRefusal =
                    e instanceof JournalException || e instanceof JournalFeed.TrimmedException;
            if (isRefusal && ++refusalCount < MAX_REFUSALS) {
                LOG.debug("another leader may have trimmed meanwhile: {}", e.toString());
                return;
            }

            LOG.error("cannot trim or archive the cluster log", e);
            problem = Optional.of(e.toString());
            nextAttemptAt = TimeMark.after(RETRY_DELAY);
        }
    }

    public Optional<String> problem() {
        return problem;
    }
}
