package dev.belay.replica;

import dev.belay.decision.DiskPosition;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;

/**
 * How to compare both copies of a VM's disks, once the cluster log can record the outcome.
 *
 * @param timeLimit present for a scheduled comparison, which is throttled and stops after this time
 * @param winner the server whose copy is right where both are readable; empty to change neither
 */
public record ComparisonRequest(
        DiskPosition from, Optional<Duration> timeLimit, Optional<ServerName> winner) {
    public static ComparisonRequest whole(Optional<ServerName> winner) {
        return new ComparisonRequest(DiskPosition.START, Optional.empty(), winner);
    }

    public boolean isScheduled() {
        return timeLimit.isPresent();
    }
}
