package dev.belay.decision.vm.fit;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.ClusterView.Shortage;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * When a server fails, all its VMs need room elsewhere at once. By priority, as then, each is given
 * the room that those before it leave. Its cost grows with the number of VMs, not with its square.
 */
public final class RoomForAll {
    /** More names than these cannot be read at a glance. */
    private static final int MOST_NAMES = 5;

    private static final Comparator<Present> FIRST_COME =
            Comparator.comparingInt((Present vm) -> -vm.vm().spec().priority())
                    .thenComparingInt(vm -> -vm.vm().spec().memoryMiB())
                    .thenComparing(vm -> name(vm).value());

    private RoomForAll() {}

    /** VMs for which there is room elsewhere, but not beside the others of their server. */
    public static Map<VmName, Shortage> shortages(ClusterView view, Collection<Present> vms) {
        var byServer =
                new TreeMap<ServerName, List<Present>>(Comparator.comparing(ServerName::value));
        for (var vm : vms) {
            // The second half of a pair has its room already.
            if (vm.vm().isWanted() && !(vm instanceof Lockstep)) {
                Rights.right(vm)
                        .ifPresent(right ->
                                byServer.computeIfAbsent(right.server(), _ -> new ArrayList<>())
                                        .add(vm));
            }
        }
        var found = new HashMap<VmName, Shortage>();
        byServer.forEach((server, all) -> found.putAll(whenLost(server, all, view)));
        return found;
    }

    private static Map<VmName, Shortage> whenLost(
            ServerName lost, List<Present> vms, ClusterView view) {
        var here = List.of(new Refusal(lost, "already down", true));
        var found = new HashMap<VmName, Shortage>();
        var placed = new ArrayList<VmName>();
        var left = view;
        for (var vm : vms.stream().sorted(FIRST_COME).toList()) {
            var refuge = Candidates.refuge(vm.vm(), left, here);
            if (refuge.isPresent()) {
                placed.add(name(vm));
                left = without(left, refuge.get(), vm.vm().spec().memoryMiB());
            } else if (Candidates.refuge(vm.vm(), view, here).isPresent()) {
                found.put(
                        name(vm),
                        new Shortage(
                                placed.subList(0, Math.min(MOST_NAMES, placed.size())),
                                Math.max(0, placed.size() - MOST_NAMES),
                                missing(vm, left, here)));
            }
        }
        return found;
    }

    private static ClusterView without(ClusterView view, ServerName server, int takenMiB) {
        return new ClusterView(
                view.servers().stream()
                        .map(there ->
                                there.name().equals(server)
                                        ? there.withFree(there.freeMiB() - takenMiB)
                                        : there)
                        .toList());
    }

    private static int missing(Present vm, ClusterView left, List<Refusal> here) {
        int needed = vm.vm().spec().memoryMiB();
        return left.servers().stream()
                .filter(server -> Candidates.isRefuge(vm.vm(), server.withFree(needed), here))
                .mapToInt(ServerView::freeMiB)
                .map(free -> needed - free)
                .min()
                .orElse(needed);
    }

    private static VmName name(Present vm) {
        return vm.vm().spec().name();
    }
}
