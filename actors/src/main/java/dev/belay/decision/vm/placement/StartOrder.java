package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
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

/** Delays a VM's boot until its dependencies ({@link VmSpec#startAfter}) are up. */
public final class StartOrder {
    /** Limits the wait, because a dependency may never start. */
    public static final Duration DEPENDENCY_TIMEOUT = Duration.ofMinutes(2);

    /** A VM counts as up when it has run this long. */
    public static final Duration BOOT_TIME = Duration.ofSeconds(30);

    private StartOrder() {}

    /**
     * Returns the dependencies that should run but are not up yet, ignoring stopped and unknown
     * VMs.
     */
    public static List<VmName> pendingDependencies(VmSpec spec, ClusterView view) {
        return spec.startAfter().stream()
                .filter(name ->
                        Optional.ofNullable(view.relatedVms().get(name))
                                .filter(dependency -> !isUp(dependency, view))
                                .isPresent())
                .toList();
    }

    private static boolean isUp(ClusterView.RelatedVm vm, ClusterView view) {
        return vm.hasBooted()
                && vm.server()
                        .flatMap(view::server)
                        .filter(ClusterView.ServerView::acceptsWork)
                        .isPresent();
    }

    /**
     * Adds two kinds of VM to the view: dependencies of other VMs, and members of anti-affinity
     * groups.
     *
     * @param isBooting tests whether a VM started less than {@link #BOOT_TIME} ago
     */
    public static ClusterView withRelatedVms(
            ClusterView view,
            Collection<VmState.Present> vms,
            Predicate<VmName> isBooting,
            Set<VmName> dependencyNames) {
        var relatedVms = new HashMap<VmName, ClusterView.RelatedVm>();
        for (var state : vms) {
            var spec = state.spec();
            if (state.vm().shouldRun()
                    && (spec.placement().antiAffinityGroup().isPresent()
                            || dependencyNames.contains(spec.name()))) {
                var server =
                        state instanceof VmState.Placing placing
                                ? Optional.of(placing.candidate())
                                : ReplicaIds.current(state).map(ReplicaId::server);
                boolean isRunning =
                        !ReplicaIds.isDownOrFailingOver(state)
                                && ReplicaIds.current(state)
                                        .filter(replicaId ->
                                                ServerEligibility.isIncarnationLive(
                                                        view, replicaId))
                                        .isPresent()
                                && !(state instanceof VmState.Starting
                                        || state instanceof VmState.Stopping);
                relatedVms.put(
                        spec.name(),
                        new ClusterView.RelatedVm(
                                spec.placement().antiAffinityGroup(),
                                server,
                                isRunning && !isBooting.test(spec.name())));
            }
        }
        return view.withRelatedVms(relatedVms);
    }

    /**
     * Returns a dependency cycle that this spec would create. The list begins and ends with the
     * spec's VM.
     */
    public static Optional<List<VmName>> findCycle(VmSpec spec, Stream<VmSpec> otherSpecs) {
        var dependencies = new HashMap<VmName, List<VmName>>();
        otherSpecs.forEach(other -> dependencies.put(other.name(), other.startAfter()));
        dependencies.put(spec.name(), spec.startAfter());
        var reachedFrom = new HashMap<VmName, VmName>();
        var queue = new ArrayDeque<>(List.of(spec.name()));
        while (!queue.isEmpty() && !reachedFrom.containsKey(spec.name())) {
            var vm = queue.remove();
            for (var dependency : dependencies.getOrDefault(vm, List.of())) {
                if (reachedFrom.putIfAbsent(dependency, vm) == null) {
                    queue.add(dependency);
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
