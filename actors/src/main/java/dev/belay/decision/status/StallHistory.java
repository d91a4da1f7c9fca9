package dev.belay.decision.status;

import dev.belay.model.VmName;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides whether a VM in lockstep keeps its clients waiting repeatedly. One stall is no concern,
 * because any burst of writes causes one.
 *
 * @param seconds the longest stall that ended in each of the last seconds, oldest first
 * @param isRepeated stays true until a whole window has passed without a stall, so that an alert
 *     does not flap
 */
public record StallHistory(Duration latencyBudget, List<Duration> seconds, boolean isRepeated) {
    private static final int WINDOW_SECONDS = 60;
    private static final int MIN_STALLS = 3;

    public StallHistory {
        seconds = List.copyOf(seconds);
    }

    public static StallHistory empty(Duration latencyBudget) {
        return new StallHistory(latencyBudget, List.of(), false);
    }

    /** Returns the longest wait that a latency budget allows. */
    public static Duration limit(Duration latencyBudget) {
        return latencyBudget.multipliedBy(3).dividedBy(2);
    }

    public StallHistory afterSecond(Duration longestStall) {
        var window =
                Stream.concat(
                                seconds.stream().skip(seconds.size() < WINDOW_SECONDS ? 0 : 1),
                                Stream.of(longestStall))
                        .toList();
        long stalls =
                window.stream().filter(stall -> stall.compareTo(limit(latencyBudget)) > 0).count();
        return new StallHistory(latencyBudget, window, stalls >= (isRepeated ? 1 : MIN_STALLS));
    }

    public Optional<Concern> concern(VmName vm) {
        if (!isRepeated) {
            return Optional.empty();
        }
        return Optional.of(
                Concern.notice(
                        Concern.stallsId(vm),
                        Concern.Kind.VM,
                        "Clients of %s stall repeatedly".formatted(vm),
                        String.format(
                                Locale.ROOT,
                                "In the last minute, they waited up to %.1f s for a checkpoint, and the VM's latency budget is %d ms. The guest changes memory faster than the link or the servers can replicate it.",
                                Collections.max(seconds).toMillis() / 1e3,
                                latencyBudget.toMillis()),
                        "Use a faster cluster link. To accept longer stalls, raise latencyBudgetMillis in the VM's specification and reboot it. Or leave lockstep: belay vm protect %s --level component"
                                .formatted(vm)));
    }
}
