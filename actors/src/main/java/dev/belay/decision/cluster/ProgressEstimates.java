package dev.belay.decision.cluster;

import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Estimates for VMs that are waiting to start or are syncing their disks or memory. The estimates
 * are collected from the servers on demand.
 *
 * @param queuePositions each waiting VM's position in its server's start queue, starting at 1
 * @param remainingSyncTimes the time left for each syncing VM, based on the transfer rate so far
 */
public record ProgressEstimates(
        @WireName("turns") Map<VmName, Integer> queuePositions,
        @WireName("copies") Map<VmName, Duration> remainingSyncTimes) {
    public static final ProgressEstimates NONE = new ProgressEstimates(Map.of(), Map.of());

    public ProgressEstimates {
        queuePositions = Map.copyOf(queuePositions);
        remainingSyncTimes = Map.copyOf(remainingSyncTimes);
    }

    public ProgressEstimates merge(ProgressEstimates other) {
        var mergedPositions = new HashMap<>(queuePositions);
        mergedPositions.putAll(other.queuePositions);
        var mergedTimes = new HashMap<>(remainingSyncTimes);
        mergedTimes.putAll(other.remainingSyncTimes);
        return new ProgressEstimates(mergedPositions, mergedTimes);
    }

    /**
     * Returns the remaining sync time as a sentence with a leading space, or an empty string if it
     * is unknown.
     *
     * @param milestone completes the sentence "About 5 minutes until ..."
     */
    public String describeRemainingTime(VmName vm, String milestone) {
        var remaining = remainingSyncTimes.get(vm);
        if (remaining == null) {
            return "";
        }
        if (remaining.toSeconds() < 45) {
            return " Less than a minute until %s.".formatted(milestone);
        }
        long minutes = remaining.plusSeconds(30).toMinutes();
        if (minutes <= 1) {
            return " About a minute until %s.".formatted(milestone);
        }
        return minutes < 120
                ? " About %d minutes until %s.".formatted(minutes, milestone)
                : " About %d hours until %s."
                        .formatted(remaining.plusMinutes(30).toHours(), milestone);
    }
}
