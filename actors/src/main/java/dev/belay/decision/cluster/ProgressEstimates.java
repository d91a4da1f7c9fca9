package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * What servers expect of VMs that are on their way, as they say when people ask.
 *
 * @param queuePositions of those that wait to be started: which place each has in its server's queue, from 1
 * @param remainingSyncTimes of those that are being copied: how long that will still take, at the pace so far
 */
public record ProgressEstimates(@WireName("turns") Map<VmName, Integer> queuePositions, @WireName("copies") Map<VmName, Duration> remainingSyncTimes) {
    public static final ProgressEstimates NONE = new ProgressEstimates(Map.of(), Map.of());

    public ProgressEstimates {
        queuePositions = Map.copyOf(queuePositions);
        remainingSyncTimes = Map.copyOf(remainingSyncTimes);
    }

    /** With what another server says. */
    public ProgressEstimates merge(ProgressEstimates other) {
        var mergedPositions = new HashMap<>(queuePositions);
        mergedPositions.putAll(other.queuePositions);
        var mergedTimes = new HashMap<>(remainingSyncTimes);
        mergedTimes.putAll(other.remainingSyncTimes);
        return new ProgressEstimates(mergedPositions, mergedTimes);
    }

    /**
     * How long its copy will take, as a sentence that follows others; empty when that is not known.
     *
     * @param milestone what then
     */
    public String describeRemaining(VmName vm, String milestone) {
        var remaining = remainingSyncTimes.get(vm);
        if (remaining == null) {
            return "";
        }
        long minutes = remaining.plusSeconds(30).toMinutes();
        if (minutes <= 1) {
            return " About a minute until %s.".formatted(milestone);
        }
        return minutes < 120
                ? " About %d minutes until %s.".formatted(minutes, milestone)
                : " About %d hours until %s.".formatted(remaining.plusMinutes(30).toHours(), milestone);
    }
}
