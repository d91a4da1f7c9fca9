package dev.belay.decision.cluster;

import dev.belay.model.VmName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * What servers expect of VMs that are on their way, as they say when people ask.
 *
 * @param turns of those that wait to be started: which place each has in its server's queue, from 1
 * @param copies of those that are being copied: how long that will still take, at the pace so far
 */
public record Outlook(Map<VmName, Integer> turns, Map<VmName, Duration> copies) {
    public static final Outlook NONE = new Outlook(Map.of(), Map.of());

    public Outlook {
        turns = Map.copyOf(turns);
        copies = Map.copyOf(copies);
    }

    /** With what another server says. */
    public Outlook and(Outlook other) {
        var allTurns = new HashMap<>(turns);
        allTurns.putAll(other.turns);
        var allCopies = new HashMap<>(copies);
        allCopies.putAll(other.copies);
        return new Outlook(allTurns, allCopies);
    }

    /**
     * How long its copy will take, as a sentence that follows others; empty when that is not known.
     *
     * @param until what then
     */
    public String left(VmName vm, String until) {
        var left = copies.get(vm);
        if (left == null) {
            return "";
        }
        long minutes = left.plusSeconds(30).toMinutes();
        if (minutes <= 1) {
            return " About a minute until %s.".formatted(until);
        }
        return minutes < 120
                ? " About %d minutes until %s.".formatted(minutes, until)
                : " About %d hours until %s.".formatted(left.plusMinutes(30).toHours(), until);
    }
}
