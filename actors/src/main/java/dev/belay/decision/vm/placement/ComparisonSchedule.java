package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;

/**
 * Chooses the VMs whose disk copies are compared now. Each server takes part in one comparison at a
 * time. Every node derives the same choice from the cluster log, so none has to coordinate.
 */
public final class ComparisonSchedule {
    /**
     * The due VMs take turns of this length, so that a huge or failing one delays no other for
     * days. An interruption loses at most one turn's work.
     */
    private static final Duration TURN = Duration.ofMinutes(30);

    /**
     * A new VM's copies have just been synced, but those of an updated cluster may be years old.
     */
    private static final Duration FIRST_DELAY = Duration.ofDays(1);

    private ComparisonSchedule() {}

    /** Returns nothing if the interval is zero. */
    public static List<Present> select(
            Collection<Present> vms, ClusterView view, Instant now, Duration interval) {
        var due =
                new ArrayList<>(
                        vms.stream()
                                .filter(state ->
                                        interval.isPositive() && isDue(state, now, interval))
                                .filter(state -> ReplicaIds.syncedPair(state).isPresent())
                                .filter(state ->
                                        DiskJobConflicts.plannedChangeName(state, view).isEmpty())
                                .sorted(Comparator.comparing(state -> state.name().value()))
                                .toList());
        if (!due.isEmpty()) {
            Collections.rotate(
                    due, -Math.floorMod(now.getEpochSecond() / TURN.toSeconds(), due.size()));
        }
        var busyServers = new HashSet<ServerName>();
        var selected = new ArrayList<Present>();
        for (var state : due) {
            var pair = ReplicaIds.syncedPair(state).orElseThrow();
            var servers = List.of(pair.primary().server(), pair.peer().server());
            if (Collections.disjoint(busyServers, servers)) {
                busyServers.addAll(servers);
                selected.add(state);
            }
        }
        return selected;
    }

    /** A date in the future is due, because it comes from a clock that was wrong. */
    private static boolean isDue(Present state, Instant now, Duration interval) {
        var health = state.vm().copyHealth();
        var delay =
                health.comparedAt().isEmpty() && FIRST_DELAY.compareTo(interval) < 0
                        ? FIRST_DELAY
                        : interval;
        return health.resumeAt().isPresent()
                || health.comparedAt()
                        .or(health::trackedSince)
                        .filter(last -> Duration.between(last, now).abs().compareTo(delay) >= 0)
                        .isPresent();
    }

    public static Duration restOfTurn(Instant now) {
        return TURN.minusSeconds(Math.floorMod(now.getEpochSecond(), TURN.toSeconds()));
    }
}
