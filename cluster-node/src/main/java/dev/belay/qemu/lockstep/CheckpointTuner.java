package dev.belay.qemu.lockstep;

import dev.belay.decision.replica.CheckpointDelayPolicy;
import dev.belay.os.Await;
import dev.belay.os.Tool;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepStatistics;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the overhead of lockstep on a VM's primary, and uses {@link CheckpointDelayPolicy} to
 * adjust the delay between checkpoints. A checkpoint is a brief pause in which the guest's state is
 * copied to the secondary.
 *
 * <p>{@link #poll} blocks and must not be called concurrently.
 */
public final class CheckpointTuner {
    private static final Logger log = LoggerFactory.getLogger(CheckpointTuner.class);
    public static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
    private static final Duration SS_COMMAND_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration CHECKPOINT_TIMEOUT = Duration.ofSeconds(1);
    private static final Pattern BYTES_SENT = Pattern.compile("bytes_sent:(\\d+)");

    private final Replica replica;
    private final PairQmp qmp;
    private final PairSettings settings;
    private final PairState pairState;
    private final CheckpointTracker checkpoints;

    private final Object delayLock = new Object();

    /** QEMU's current checkpoint delay, or empty if it must be queried. */
    private Optional<Duration> cachedDelay = Optional.empty();

    private long lastPollNanos = System.nanoTime();
    private long sampleStartNanos = lastPollNanos;
    private long lastCheckpointCount;
    private OptionalLong initialBytesSent = OptionalLong.empty();
    private OptionalLong lastBytesSent = OptionalLong.empty();
    private volatile Optional<LockstepStatistics> statistics = Optional.empty();

    public CheckpointTuner(
            Replica replica,
            PairQmp qmp,
            PairSettings settings,
            PairState pairState,
            CheckpointTracker checkpoints) {
        this.replica = replica;
        this.qmp = qmp;
        this.settings = settings;
        this.pairState = pairState;
        this.checkpoints = checkpoints;
    }

    /**
     * Returns the statistics, or empty before the first poll. The checkpoint totals are current;
     * all other values date from the last poll. May be called from any thread.
     */
    public Optional<LockstepStatistics> statistics() {
        return statistics.map(snapshot ->
                snapshot.withTotals(
                        checkpoints.checkpointCount(),
                        checkpoints.divergenceCount(),
                        checkpoints.pausedMillis()));
    }

    public void poll() {
        if (cachedDelay.isEmpty()) {
            loadDelay();
            return;
        }
        var currentDelay = cachedDelay.get();
        var sample = checkpoints.sampleSince(sampleStartNanos);
        var nextDelay =
                CheckpointDelayPolicy.nextDelay(
                        currentDelay, sample, latencyBudget(), settings.checkpointDelayBounds());
        updateStatistics(nextDelay);
        if (sample.checkpoints() >= CheckpointDelayPolicy.MIN_SAMPLE_SIZE) {
            sampleStartNanos = System.nanoTime();
        }
        if (!nextDelay.equals(currentDelay)) {
            log.info(
                    "{}: checkpoint interval is now {} ms (was {} ms); recent pause {} ms, {} of {} checkpoints on demand, latency budget {} ms",
                    replica.replicaId(),
                    nextDelay.toMillis(),
                    currentDelay.toMillis(),
                    sample.typicalPause().toMillis(),
                    sample.onDemandCheckpoints(),
                    sample.checkpoints(),
                    latencyBudget().toMillis());
            // If the change below fails, the next poll must query QEMU.
            cachedDelay = Optional.empty();
            synchronized (delayLock) {
                checkpoints.onDelayChanged(nextDelay);
                setDelay(qmp, nextDelay);
            }
        }
        cachedDelay = Optional.of(nextDelay);
    }

    public boolean isCheckpointOverdue() {
        return checkpoints.isOverdue(System.nanoTime());
    }

    /**
     * Forces a checkpoint and blocks until it completes. Throws on timeout. May be called from any
     * thread.
     */
    public void forceCheckpoint() {
        var initialCount = checkpoints.checkpointCount();
        var startNanos = System.nanoTime();
        var shortTimeoutQmp = qmp.withTimeout(CHECKPOINT_TIMEOUT);
        synchronized (delayLock) {
            checkpoints.onCheckpointForced();
            setDelay(shortTimeoutQmp, queryDelay(shortTimeoutQmp));
        }
        // A checkpoint in progress also counts: it contains the latest state, because the guest has
        // been paused since it began.
        if (!Await.until(CHECKPOINT_TIMEOUT, () -> checkpoints.checkpointCount() > initialCount)) {
            throw new HypervisorException(
                    replica.replicaId()
                            + " and its secondary did not complete a checkpoint within "
                            + CHECKPOINT_TIMEOUT.toMillis()
                            + " ms.",
                    false);
        }
        log.info(
                "{} completed the requested checkpoint in {} ms",
                replica.replicaId(),
                (System.nanoTime() - startNanos) / 1_000_000);
    }

    private static Duration queryDelay(PairQmp qmp) {
        return Duration.ofMillis(
                qmp.run("query-migrate-parameters").path("x-checkpoint-delay").asLong());
    }

    /**
     * Sets the delay, which makes QEMU take a checkpoint immediately, even if the value is
     * unchanged.
     */
    private static void setDelay(PairQmp qmp, Duration delay) {
        qmp.run(
                "migrate-set-parameters",
                QmpClient.arguments().put("x-checkpoint-delay", delay.toMillis()));
    }

    /** Reads the delay from QEMU, because an earlier node process may have changed it. */
    private void loadDelay() {
        var currentDelay = queryDelay(qmp);
        cachedDelay = Optional.of(currentDelay);
        checkpoints.recordExistingDelay(currentDelay);
        updateStatistics(currentDelay);
    }

    private Duration latencyBudget() {
        return settings.latencyBudgetFor(replica.spec());
    }

    private void updateStatistics(Duration delay) {
        var sample = checkpoints.sampleSince(lastPollNanos);
        var now = System.nanoTime();
        var count = checkpoints.checkpointCount();
        var bytesSent = queryBytesSent();
        if (initialBytesSent.isEmpty()) {
            initialBytesSent = bytesSent;
        }
        var newCheckpoints = count - lastCheckpointCount;
        statistics =
                Optional.of(
                        new LockstepStatistics(
                                replica.replicaId().vm(),
                                count,
                                checkpoints.divergenceCount(),
                                checkpoints.pausedMillis(),
                                difference(initialBytesSent, bytesSent),
                                Math.round(newCheckpoints * 10e9 / (now - lastPollNanos)) / 10.0,
                                sample.typicalPause().toMillis(),
                                checkpoints.maxPauseMillisSince(lastPollNanos),
                                newCheckpoints == 0
                                        ? Optional.empty()
                                        : difference(lastBytesSent, bytesSent)
                                                .map(bytes -> bytes / newCheckpoints),
                                delay.toMillis(),
                                latencyBudget().toMillis()));
        lastPollNanos = now;
        lastCheckpointCount = count;
        lastBytesSent = bytesSent;
    }

    private static Optional<Long> difference(OptionalLong before, OptionalLong after) {
        return before.isPresent() && after.isPresent()
                ? Optional.of(after.getAsLong() - before.getAsLong())
                : Optional.empty();
    }

    /**
     * Reads the migration connection's byte count from the kernel, because QEMU does not report it
     * during lockstep.
     */
    private OptionalLong queryBytesSent() {
        var destination =
                PairQemuArguments.endpoint(
                        pairState.secondaryAddress().host(),
                        pairState.secondaryAddress().migrationPort());
        var result = Tool.run(SS_COMMAND_TIMEOUT, List.of("ss", "-tinH", "dst", destination));
        var matcher = BYTES_SENT.matcher(result.output());
        var total = OptionalLong.empty();
        while (matcher.find()) {
            total = OptionalLong.of(total.orElse(0) + Long.parseLong(matcher.group(1)));
        }
        return total;
    }
}
