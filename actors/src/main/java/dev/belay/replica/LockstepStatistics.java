package dev.belay.replica;

import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * The overhead of running a VM in lockstep on two servers, as measured on the primary server. At
 * each checkpoint, the guest pauses while its state is copied to the secondary. Totals are counted
 * from the time when the primary's node process began to monitor the VM.
 *
 * @param checkpoints the total number of checkpoints
 * @param divergedCheckpoints the number of checkpoints that were triggered early because the output
 *     of primary and secondary differed
 * @param sentBytes the total checkpoint data sent to the secondary, or empty if unknown
 * @param checkpointsPerSecond the recent checkpoint rate
 * @param typicalPauseMillis the typical recent pause
 * @param longestPauseMillis the longest recent pause
 * @param bytesPerCheckpoint the size of recent checkpoints
 * @param checkpointIntervalMillis the current interval between periodic checkpoints
 * @param budgetMillis the upper limit for that interval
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
