package dev.belay.qemu.host;

import dev.belay.decision.replica.CheckpointDelayPolicy;
import dev.belay.model.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * How VMs on two servers run.
 *
 * @param checkpointDelay what a pair begins with, unless its VM's budget is less: how long it is
 *     from one checkpoint to the next when nothing else asks for one. Each pauses the guest for
 *     tens of milliseconds, so shorter costs more; but one that is stuck because its second fell
 *     silent goes on at the next, so longer stalls longer
 * @param delayBounds what it may become
 * @param latencyBudget how long what a guest says shall be held back at most for the next
 *     checkpoint, when its VM does not say
 * @param pollInterval how often each half looks whether its connections to the other stand
 * @param hangTimeout how long QEMU may leave even an out-of-band command unanswered. Generous: a loaded
 *     server must not look like a dead one
 * @param joinTimeout how long the guest may be paused at the end of a raise before that is given up
 * @param stallTimeout how long a raise may make no progress before it is given up
 * @param mirrorTimeout how long the storage daemon with a copy of the disks of a VM at level
 *     RESTART may leave us unanswered; its guest's writes wait meanwhile
 * @param peerFlushInterval how often a primary flushes its peer's disks, if the guest has written
 * @param selfTestResultsDir where it is kept that a QEMU was seen to run VMs in lockstep; empty: every QEMU is
 *     trusted to
 */
@RecordBuilder
public record PairSettings(
        Duration checkpointDelay,
        CheckpointDelayPolicy.Bounds delayBounds,
        Duration latencyBudget,
        Duration pollInterval,
        Duration hangTimeout,
        Duration joinTimeout,
        Duration stallTimeout,
        Duration mirrorTimeout,
        Duration peerFlushInterval,
        Optional<Path> selfTestResultsDir) {
    public static final PairSettings DEFAULT =
            new PairSettings(
                    Duration.ofMillis(400),
                    new CheckpointDelayPolicy.Bounds(Duration.ofMillis(100), Duration.ofSeconds(1)),
                    Duration.ofMillis(400),
                    Duration.ofMillis(40),
                    Duration.ofMillis(1500),
                    Duration.ofSeconds(5),
                    Duration.ofSeconds(15),
                    Duration.ofSeconds(1),
                    Duration.ofSeconds(5),
                    Optional.empty());

    /** For a pair that proves a QEMU. */
    public static final PairSettings SELF_TEST =
            of(
                    Duration.ofMillis(100),
                    DEFAULT.delayBounds(),
                    DEFAULT.latencyBudget(),
                    DEFAULT.mirrorTimeout(),
                    Optional.empty());

    /** How long what this VM's guest says shall be held back at most. */
    public Duration latencyBudgetFor(VmSpec spec) {
        return spec.latencyBudgetMillis().map(Duration::ofMillis).orElse(latencyBudget);
    }

    /** The first of its pair. */
    public Duration initialCheckpointDelay(VmSpec spec) {
        var budget = latencyBudgetFor(spec);
        return budget.compareTo(checkpointDelay) < 0 ? budget : checkpointDelay;
    }

    /** The rest as usual. */
    public static PairSettings of(
            Duration checkpointDelay,
            CheckpointDelayPolicy.Bounds delayBounds,
            Duration latencyBudget,
            Duration mirrorTimeout,
            Optional<Path> selfTestResultsDir) {
        return new PairSettings(
                checkpointDelay,
                delayBounds,
                latencyBudget,
                DEFAULT.pollInterval(),
                DEFAULT.hangTimeout(),
                DEFAULT.joinTimeout(),
                DEFAULT.stallTimeout(),
                mirrorTimeout,
                DEFAULT.peerFlushInterval(),
                selfTestResultsDir);
    }
}
