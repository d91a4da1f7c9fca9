package dev.belay.replica;

import dev.belay.model.WireName;
import dev.belay.model.VmName;
import java.util.Optional;

/**
 * What lockstep costs a VM, as the server measures it on which it runs first. Totals count since
 * that server's node process has watched the pair.
 *
 * @param checkpoints how many the guest has passed
 * @param divergedCheckpoints how many of them came early, because the two copies said different things
 * @param totalPausedMillis how long they paused the guest, together
 * @param sentBytes what went to the second server for them; empty while that is not known
 * @param checkpointsPerSecond checkpoints lately
 * @param typicalPauseMillis the typical pause lately
 * @param longestPauseMillis the longest lately
 * @param bytesPerCheckpoint lately
 * @param delayMillis how long it is from one to the next now when nothing asks for one
 * @param budgetMillis what that shall not exceed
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
        long delayMillis,
        long budgetMillis) {
    /** With newer totals. */
    public LockstepStatistics withTotals(long newCheckpoints, long newDivergedCheckpoints, long newTotalPausedMillis) {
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
                delayMillis,
                budgetMillis);
    }
}
