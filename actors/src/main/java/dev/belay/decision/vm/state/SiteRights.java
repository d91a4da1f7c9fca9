package dev.belay.decision.vm.state;

import dev.belay.decision.Replication;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/** Where a VM that is shared with another site may start (safety rules 57 and 58). */
public final class SiteRights {
    private SiteRights() {}

    /** A peer that has finished its sync was up together with the running VM. */
    static Vm trusting(Vm vm, ReplicaId peer) {
        return vm.withReplication(
                vm.replication()
                        .map(known ->
                                known.trusting(
                                        List.of(
                                                new Replication.Trusted(
                                                        peer.server(), peer.incarnation())))));
    }

    public static List<Replication.Trusted> incarnationsIn(ClusterView view) {
        return view.servers().stream()
                .filter(ClusterView.ServerView::live)
                .map(server -> new Replication.Trusted(server.name(), server.incarnation()))
                .toList();
    }

    /** Returns the only server with the disks of a VM that has not run since its takeover. */
    public static Optional<ServerName> firstServer(Vm vm) {
        return vm.replication()
                .flatMap(Replication::server)
                .filter(_ ->
                        !vm.diskHistory().hasVmRun()
                                && vm.spec().disks().stream()
                                        .anyMatch(Replication::isTakenOverDisk));
    }

    /** Like {@link #firstServer}, but also for a VM that still is a standby. */
    public static Optional<ServerName> standbyServer(Vm vm) {
        return vm.isStandby() ? vm.replication().flatMap(Replication::server) : firstServer(vm);
    }

    /** Returns why the VM must not start on this incarnation. */
    public static Optional<String> obstacle(Vm vm, ServerName server, Incarnation incarnation) {
        return vm.replication()
                .flatMap(known -> {
                    if (known.role() != Replication.Role.SOURCE) {
                        return Optional.of("the VM belongs to site " + known.site());
                    }
                    if (!known.trusts(server, incarnation)) {
                        return Optional.of(
                                "this site may have been off, and site %s has yet to confirm that it has not taken over. If you are sure of that: belay site claim %s"
                                        .formatted(known.site(), vm.spec().name()));
                    }
                    return firstServer(vm)
                            .filter(first -> !first.equals(server))
                            .map(first -> "the disks of the takeover are on " + first);
                });
    }
}
