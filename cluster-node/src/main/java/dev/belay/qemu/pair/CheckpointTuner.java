package dev.belay.qemu.pair;

import dev.belay.decision.replica.CheckpointDelayPolicy;
import dev.belay.os.Tool;
import dev.belay.os.Await;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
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
 * Measures what lockstep costs one VM, on its primary, and sets the delay between checkpoints as
 * {@link CheckpointDelayPolicy} says. Looking blocks, and is done by one thread at a time.
 */
final class CheckpointTuner {
    private static final Logger log = LoggerFactory.getLogger(CheckpointTuner.class);
    static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
    private static final Duration SS_COMMAND_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration CHECKPOINT_TIMEOUT = Duration.ofSeconds(1);
    private static final Pattern BYTES_SENT = Pattern.compile("bytes_sent:(\\d+)");

    private final Replica replica;
    private final PairQmp qmp;
    private final PairSettings settings;
    private final PairState pairState;
    private final CheckpointTracker checkpoints;

    /** Held while the delay is set. */
    private final Object delayLock = new Object();

    /** The delay that QEMU has, as far as is known. */
    private Optional<Duration> delay = Optional.empty();

    private long lastPollNanos = System.nanoTime();
    private long lastDecisionNanos = lastPollNanos;
    private long lastCount;
    private OptionalLong initialBytesSent = OptionalLong.empty();
    private OptionalLong lastBytesSent = OptionalLong.empty();
    private volatile Optional<LockstepStatistics> statistics = Optional.empty();

    CheckpointTuner(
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
     * What is counted here as of now, the rest as of the last look; empty before the first. Any
     * thread.
     */
    Optional<LockstepStatistics> statistics() {
        return statistics.map(snapshot ->
                snapshot.withTotals(
                        checkpoints.count(), checkpoints.divergenceCount(), checkpoints.pausedMillis()));
    }

    void poll() {
        if (delay.isEmpty()) {
            loadDelay();
            return;
        }
        var currentDelay = delay.get();
        var sample = checkpoints.sampleSince(lastDecisionNanos);
        var nextDelay = CheckpointDelayPolicy.nextDelay(currentDelay, sample, latencyBudget(), settings.delayBounds());
        updateStatistics(nextDelay);
        if (sample.checkpoints() >= CheckpointDelayPolicy.MIN_SAMPLE_SIZE) {
            lastDecisionNanos = System.nanoTime();
        }
        if (!nextDelay.equals(currentDelay)) {
            log.info(
                    "{}: checkpoint interval is now {} ms (was {} ms); recent pause {} ms, {} of {} checkpoints on demand, latency budget {} ms",
                    replica.runRight(),
                    nextDelay.toMillis(),
                    currentDelay.toMillis(),
                    sample.typicalPause().toMillis(),
                    sample.onDemand(),
                    sample.checkpoints(),
                    latencyBudget().toMillis());
            // When it cannot be set, what it is now is looked up anew.
            delay = Optional.empty();
            synchronized (delayLock) {
                checkpoints.onDelayChanged(nextDelay);
                setDelay(qmp, nextDelay);
            }
        }
        delay = Optional.of(nextDelay);
    }

    boolean isOverdue() {
        return checkpoints.isOverdue(System.nanoTime());
    }

    /** Fails when they do not within the limit. Any thread. Blocks. */
    void forceCheckpoint() {
        var initialCount = checkpoints.count();
        var startNanos = System.nanoTime();
        var shortTimeoutQmp = qmp.withTimeout(CHECKPOINT_TIMEOUT);
        synchronized (delayLock) {
            checkpoints.onCheckpointForced();
            setDelay(shortTimeoutQmp, queryDelay(shortTimeoutQmp));
        }
        // One that was under way had stopped the guest before, so it will do.
        if (!Await.until(CHECKPOINT_TIMEOUT, () -> checkpoints.count() > initialCount)) {
            throw new HypervisorException(
                    replica.runRight()
                            + " and its secondary did not complete a checkpoint within "
                            + CHECKPOINT_TIMEOUT.toMillis()
                            + " ms.",
                    false);
        }
        log.info(
                "{} completed the requested checkpoint in {} ms",
                replica.runRight(),
                (System.nanoTime() - startNanos) / 1_000_000);
    }

    private static Duration queryDelay(PairQmp qmp) {
        return Duration.ofMillis(
                qmp.run("query-migrate-parameters").path("x-checkpoint-delay").asLong());
    }

    /** QEMU passes a checkpoint at once then, also when it is what it was. */
    private static void setDelay(PairQmp qmp, Duration delay) {
        qmp.run(
                "migrate-set-parameters",
                QmpClient.arguments().put("x-checkpoint-delay", delay.toMillis()));
    }

    /** An earlier process of the node may have changed it. */
    private void loadDelay() {
        var currentDelay = queryDelay(qmp);
        delay = Optional.of(currentDelay);
        checkpoints.restoreDelay(currentDelay);
        updateStatistics(currentDelay);
    }

    private Duration latencyBudget() {
        return settings.latencyBudgetFor(replica.manifest().spec());
    }

    private void updateStatistics(Duration delay) {
        var sample = checkpoints.sampleSince(lastPollNanos);
        var now = System.nanoTime();
        var count = checkpoints.count();
        var bytesSent = queryBytesSent();
        if (initialBytesSent.isEmpty()) {
            initialBytesSent = bytesSent;
        }
        var newCheckpoints = count - lastCount;
        statistics =
                Optional.of(
                        new LockstepStatistics(
                                replica.runRight().vm(),
                                count,
                                checkpoints.divergenceCount(),
                                checkpoints.pausedMillis(),
                                difference(initialBytesSent, bytesSent),
                                Math.round(newCheckpoints * 10e9 / (now - lastPollNanos)) / 10.0,
                                sample.typicalPause().toMillis(),
                                checkpoints.maxPauseMillisSince(lastPollNanos),
                                newCheckpoints == 0
                                        ? Optional.empty()
                                        : difference(lastBytesSent, bytesSent).map(bytes -> bytes / newCheckpoints),
                                delay.toMillis(),
                                latencyBudget().toMillis()));
        lastPollNanos = now;
        lastCount = count;
        lastBytesSent = bytesSent;
    }

    private static Optional<Long> difference(OptionalLong before, OptionalLong after) {
        return before.isPresent() && after.isPresent()
                ? Optional.of(after.getAsLong() - before.getAsLong())
                : Optional.empty();
    }

    /** QEMU does not tell it while in lockstep; the kernel knows of the connection. */
    private OptionalLong queryBytesSent() {
        var destination = PairCommand.endpoint(pairState.address().host(), pairState.address().migrationPort());
        var result = Tool.run(SS_COMMAND_TIMEOUT, List.of("ss", "-tinH", "dst", destination));
        var matcher = BYTES_SENT.matcher(result.output());
        var total = OptionalLong.empty();
        while (matcher.find()) {
            total = OptionalLong.of(total.orElse(0) + Long.parseLong(matcher.group(1)));
        }
        return total;
    }
}
