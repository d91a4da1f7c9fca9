package dev.belay.replica;

import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * The overhead of running a VM in lockstep, as measured on the primary server. At each checkpoint,
 * the guest pauses while its state is copied to the secondary.
 *
 * <p>Totals count from when the primary's node process began to monitor the VM. The rate, the
 * typical and longest pause, and the checkpoint size describe recent checkpoints.
 *
 * @param divergedCheckpoints the number of checkpoints that were triggered early because the output
 *     of primary and secondary differed
 * @param sentBytes the total checkpoint data sent to the secondary, or empty if unknown
 * @param budgetMillis the VM's latency budget, which normally limits the checkpoint interval
 */
public record LockstepStatistics(
        VmName vm,
        long checkpoints,
        @WireName("diverged") long divergedCheckpoints,
        @WireName("pausedMillis") long totalPausedMillis,
        Optional<Long> sentBytes,
        @WireName("perSecond") double checkpointsPerSecond,
        @WireName("pauseMillis") long typicalPauseMillis,
        long longestPauseMillis,
        Optional<Long> bytesPerCheckpoint,
        @WireName("delayMillis") long checkpointIntervalMillis,
        long budgetMillis) {
    public LockstepStatistics withTotals(
            long newCheckpoints, long newDivergedCheckpoints, long newTotalPausedMillis) {
        return new LockstepStatistics(
                vm,
                newCheckpoints,
                newDivergedCheckpoints,
                newTotalPausedMillis,
                sentBytes,
                checkpointsPerSecond,
                typicalPauseMillis,
                longestPauseMillis,
                bytesPerCheckpoint,
                checkpointIntervalMillis,
                budgetMillis);
    }
}
