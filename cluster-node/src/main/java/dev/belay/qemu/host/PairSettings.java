package dev.belay.qemu.host;

import dev.belay.model.spec.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * Settings for VMs that use a pair of servers, for mirrored disks or for lockstep (QEMU COLO). A
 * sync first copies the VM from the primary server to its peer. In lockstep, checkpoints then copy
 * the guest's state repeatedly.
 *
 * @param checkpointDelay the time until the first periodic checkpoint, capped by the latency budget
 * @param checkpointDelayBounds the range of the interval between later ones
 * @param latencyBudget the interval between periodic checkpoints, unless the VM sets its own
 * @param pollInterval how often each pair member checks its connections to its peer
 * @param hangTimeout how long QEMU may take to reply to an out-of-band command. The value is
 *     generous so that a busy server is not mistaken for a failed server.
 * @param finalPauseTimeout how long the paused end of a sync may make no progress, for a small
 *     guest
 * @param stallTimeout how long a sync may make no progress before it is aborted
 * @param mirrorTimeout how long the peer's storage daemon may take to respond if only the disks are
 *     mirrored. The guest's writes block in the meantime.
 * @param heartbeatTimeout how long a lockstep peer may be silent before failover
 * @param peerFlushInterval how often a primary flushes its peer's disks while the guest is writing
 * @param selfTestResultsDir the directory that records which QEMU builds passed the lockstep
 *     self-test, or empty to trust every build
 * @param maxThrottlePercent how much of its CPU time a guest may lose so that a memory copy ends
 */
@RecordBuilder
public record PairSettings(
        Duration checkpointDelay,
        DelayBounds checkpointDelayBounds,
        Duration latencyBudget,
        Duration pollInterval,
        Duration hangTimeout,
        Duration finalPauseTimeout,
        Duration stallTimeout,
        Duration mirrorTimeout,
        Duration heartbeatTimeout,
        Duration peerFlushInterval,
        Optional<Path> selfTestResultsDir,
        int maxThrottlePercent) {

    public record DelayBounds(Duration shortest, Duration longest) {}

    public static final PairSettings DEFAULT =
            new PairSettings(
                    Duration.ofMillis(400),
                    new DelayBounds(Duration.ofMillis(100), Duration.ofSeconds(1)),
                    Duration.ofMillis(400),
                    Duration.ofMillis(40),
                    Duration.ofMillis(1500),
                    Duration.ofSeconds(5),
                    Duration.ofSeconds(15),
                    Duration.ofSeconds(1),
                    Duration.ofMillis(400),
                    Duration.ofSeconds(5),
                    Optional.empty(),
                    99);

    public static final PairSettings SELF_TEST =
            of(
                    Duration.ofMillis(100),
                    DEFAULT.checkpointDelayBounds(),
                    Duration.ofMillis(100),
                    DEFAULT.mirrorTimeout(),
                    DEFAULT.heartbeatTimeout(),
                    Optional.empty());

    public Duration latencyBudgetFor(VmSpec spec) {
        return spec.latencyBudgetMillis().map(Duration::ofMillis).orElse(latencyBudget);
    }

    public Duration checkpointInterval(VmSpec spec) {
        return Duration.ofMillis(
                Math.clamp(
                        latencyBudgetFor(spec).toMillis(),
                        checkpointDelayBounds.shortest().toMillis(),
                        checkpointDelayBounds.longest().toMillis()));
    }

    public Duration initialCheckpointDelay(VmSpec spec) {
        var budget = latencyBudgetFor(spec);
        return budget.compareTo(checkpointDelay) < 0 ? budget : checkpointDelay;
    }

    public static PairSettings of(
            Duration checkpointDelay,
            DelayBounds checkpointDelayBounds,
            Duration latencyBudget,
            Duration mirrorTimeout,
            Duration heartbeatTimeout,
            Optional<Path> selfTestResultsDir) {
        return new PairSettings(
                checkpointDelay,
                checkpointDelayBounds,
                latencyBudget,
                DEFAULT.pollInterval(),
                DEFAULT.hangTimeout(),
                DEFAULT.finalPauseTimeout(),
                DEFAULT.stallTimeout(),
                mirrorTimeout,
                heartbeatTimeout,
                DEFAULT.peerFlushInterval(),
                selfTestResultsDir,
                DEFAULT.maxThrottlePercent());
    }

    public PairSettings withMaxThrottlePercent(int percent) {
        return PairSettingsBuilder.builder(this).maxThrottlePercent(percent).build();
    }
}
