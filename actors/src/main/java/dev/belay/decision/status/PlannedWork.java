package dev.belay.decision.status;

import dev.belay.decision.Failover;
import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Set;

/** Marks the concerns that an operator's work explains, so that they page nobody. */
record PlannedWork(ObservedCluster cluster) {
    Concern mark(Concern concern) {
        var drill =
                cluster.notices().stream()
                        .filter(notice -> notice.id().startsWith(Concern.DRILL_ID_PREFIX))
                        .findFirst();
        if (!cluster.isCurrent() || !cluster.view().quorum().hasQuorum()) {
            return drill.filter(_ -> isAboutNodes(concern))
                    .map(notice -> during(notice, concern))
                    .orElse(concern);
        }
        if (concern.urgency() == Urgency.NOW) {
            return concern;
        }
        var server =
                cluster.nodes().stream()
                        .filter(node -> concern.id().equals("server/" + node.name()))
                        .findFirst();
        if (server.isPresent()) {
            return drill.filter(notice ->
                            notice.id().equals(Concern.DRILL_ID_PREFIX + server.get().name())
                                    && server.get().status().isLost())
                    .map(notice -> during(notice, concern))
                    .orElseGet(() -> markServer(server.get(), concern));
        }
        return concern.id().startsWith(Concern.VM_ID_PREFIX)
                        && areAllMigrating(concern.affectedVms())
                ? concern.asPlanned(Urgency.NONE)
                : concern;
    }

    private static boolean isAboutNodes(Concern concern) {
        return Set.of(Kind.VOTES, Kind.SERVER, Kind.WITNESS).contains(concern.kind());
    }

    private static Concern during(Concern drill, Concern concern) {
        return concern.withText(
                        concern.title() + " during a drill",
                        "%s. %s %s"
                                .formatted(
                                        drill.title(), drill.explanation(), concern.explanation()))
                .asPlanned(Urgency.NONE);
    }

    /**
     * A server that was shut down is expected back soon, unless it is in maintenance mode. Nobody
     * plans to lose running VMs.
     */
    private Concern markServer(ObservedNode node, Concern concern) {
        if (node.status().isLost()
                && cluster.vms().stream()
                        .flatMap(state -> state.vm().failoverReports().stream())
                        .anyMatch(report ->
                                RootCause.followsLoss(report, node.name(), concern.since()))) {
            return concern;
        }
        if (node.state() instanceof ServerState.Registered registered
                && registered.maintenance().isPresent()
                && node.status() != ObservedNode.Status.QUARANTINED) {
            var note = node.status().isLost() ? " It is in maintenance mode." : "";
            return concern.withText(concern.title(), concern.explanation() + note)
                    .asPlanned(concern.downVms().isEmpty() ? Urgency.NONE : concern.urgency());
        }
        return node.state() instanceof ServerState.Fenced fenced
                        && fenced.proof().kind() == FencingProof.Kind.VMS_TERMINATED
                ? concern.asPlanned(concern.urgency())
                : concern;
    }

    private boolean areAllMigrating(List<VmName> names) {
        var wanted = Set.copyOf(names);
        return cluster.vms().stream()
                .filter(state -> wanted.contains(state.name()))
                .allMatch(this::isMigrating);
    }

    private boolean isMigrating(VmState.Present state) {
        var vm = state.vm();
        boolean isUnderWay =
                vm.failover().filter(Failover::isPlanned).isPresent()
                        || (state instanceof VmState.Syncing sync
                                && sync.purpose() == PairPurpose.MIGRATION)
                        || (state instanceof VmState.Pairing pairing
                                && pairing.purpose() == PairPurpose.MIGRATION);
        return isUnderWay && !VmCondition.isGuestStalled(state, cluster.view());
    }
}
