package dev.belay.decision.vm.fit;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Lets a VM boot after those that its specification lists under {@code after}. */
public final class StartOrder {
    /** How long a VM waits for others. One that cannot start must not keep the rest down. */
    public static final Duration PATIENCE = Duration.ofMinutes(2);

    /** A VM counts as up when it has run this long. */
    public static final Duration BOOT_TIME = Duration.ofSeconds(30);

    private StartOrder() {}

    /**
     * Returns the VMs that should run and are not up yet. Stopped and unknown ones do not count.
     */
    public static List<VmName> awaited(VmSpec spec, ClusterView view) {
        return spec.after().stream()
                .filter(name ->
                        Optional.ofNullable(view.related().get(name))
                                .filter(other -> !isUp(other, view))
                                .isPresent())
                .toList();
    }

    private static boolean isUp(ClusterView.Related vm, ClusterView view) {
        return vm.isUp()
                && vm.server()
                        .flatMap(view::server)
                        .filter(ClusterView.ServerView::answers)
                        .isPresent();
    }

    /**
     * Adds the VMs that others depend on to a view.
     *
     * @param isBooting whether a VM started less than {@link #BOOT_TIME} ago
     */
    public static ClusterView withRelated(
            ClusterView view,
            Collection<VmState.Present> vms,
            Predicate<VmName> isBooting,
            Set<VmName> named) {
        var found = new HashMap<VmName, ClusterView.Related>();
        for (var state : vms) {
            var spec = state.vm().spec();
            if (state.vm().isWanted()
                    && (spec.placement().apart().isPresent() || named.contains(spec.name()))) {
                var server =
                        state instanceof VmState.Placing placing
                                ? Optional.of(placing.candidate())
                                : Rights.right(state).map(RunRight::server);
                boolean runs =
                        !Rights.isNotKnownToRun(state)
                                && Rights.right(state)
                                        .filter(right -> Candidates.lives(view, right))
                                        .isPresent()
                                && !(state instanceof VmState.Starting
                                        || state instanceof VmState.Stopping);
                found.put(
                        spec.name(),
                        new ClusterView.Related(
                                spec.placement().apart(),
                                server,
                                runs && !isBooting.test(spec.name())));
            }
        }
        return view.withRelated(found);
    }

    /** Returns a cycle that this specification would close, beginning and ending with its VM. */
    public static Optional<List<VmName>> cycle(VmSpec spec, Stream<VmSpec> others) {
        var after = new HashMap<VmName, List<VmName>>();
        others.forEach(other -> after.put(other.name(), other.after()));
        after.put(spec.name(), spec.after());
        var reachedFrom = new HashMap<VmName, VmName>();
        var open = new ArrayDeque<>(List.of(spec.name()));
        while (!open.isEmpty() && !reachedFrom.containsKey(spec.name())) {
            var vm = open.remove();
            for (var next : after.getOrDefault(vm, List.of())) {
                if (reachedFrom.putIfAbsent(next, vm) == null) {
                    open.add(next);
                }
            }
        }
        if (!reachedFrom.containsKey(spec.name())) {
            return Optional.empty();
        }
        var cycle = new ArrayList<>(List.of(spec.name()));
        do {
            cycle.add(reachedFrom.getOrDefault(cycle.getLast(), spec.name()));
        } while (!cycle.getLast().equals(spec.name()));
        return Optional.of(List.copyOf(cycle.reversed()));
    }
}
