package dev.belay.decision.vm.explanation;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Determines whether a VM could fail over if its server failed, and explains any obstacle to the
 * user. A {@link ReplicaId} identifies a replica, which is the VM's process on one server.
 */
final class FailoverCoverage {
    private FailoverCoverage() {}

    /**
     * Returns whether the replica's server responds and has not restarted since the replica
     * started.
     */
    static boolean isStatusCurrent(ReplicaId replicaId, ClusterView view) {
        return staleReason(replicaId, view).isEmpty();
    }

    /**
     * Returns why the replica's recorded status may be stale, as a phrase to follow the server's
     * name.
     */
    static Optional<String> staleReason(ReplicaId replicaId, ClusterView view) {
        var server = view.server(replicaId.server());
        if (server.filter(serverView -> serverView.incarnation().isAfter(replicaId.incarnation()))
                .isPresent()) {
            return Optional.of("has since restarted");
        }
        if (server.filter(serverView -> !serverView.acceptsWork()).isPresent()) {
            return Optional.of("is not responding to this node");
        }
        return view.unconfirmedReplicas().contains(replicaId)
                ? Optional.of("has not confirmed this since contact or quorum was lost")
                : Optional.empty();
    }

    /**
     * Returns whether another server could host the VM, even if all VMs on its current server
     * failed over together.
     */
    static boolean hasFailoverTarget(Present state, ReplicaId replicaId, ClusterView view) {
        var excludedServers =
                List.of(
                        new PlacementRefusal(
                                replicaId.server(), "the VM is already running there", true));
        return ServerEligibility.bestServerIncludingQuarantined(state.vm(), view, excludedServers)
                        .isPresent()
                && memoryShortage(state, view).isEmpty();
    }

    private static Optional<ClusterView.Shortage> memoryShortage(Present state, ClusterView view) {
        return Optional.ofNullable(view.shortages().get(state.name()));
    }

    /** Explains why the VM could not start elsewhere if its server failed. */
    static String describeMissingFailoverTarget(
            Present state, ServerName currentServer, ClusterView view) {
        var shortage = memoryShortage(state, view);
        if (shortage.isPresent()) {
            return "If %s fails, the other servers have enough memory for %s, but are %d MiB short for this VM."
                    .formatted(
                            currentServer,
                            joinCompetingVms(shortage.get()),
                            shortage.get().missingMiB());
        }
        if (state.spec().isPinnedByLocalDisk()) {
            return "A local disk pins the VM to this server. If the server fails, the VM stays down until the server is back.";
        }
        if (state.spec().isMirrored()) {
            return "Only this server has the VM's disks. If the server fails, the VM stays down until the server is back. "
                    + describeMissingSecondServer(state.vm(), view);
        }
        return view.servers().size() < 2
                ? "Not protected, because there is no other server to fail over to."
                : "Not protected, because no other server can take over (%s)."
                        .formatted(
                                joinRefusals(
                                        ServerEligibility.refusalsOfOtherServers(
                                                state.vm(), view, currentServer)));
    }

    static String explainWhyMirrorServerCannotStartVm(Running state, ClusterView view) {
        return memoryShortage(state, view).isPresent()
                ? describeMissingFailoverTarget(state, state.replicaId().server(), view)
                : "Blocked by "
                        + joinRefusals(
                                ServerEligibility.refusalsOfOtherServers(
                                                state.vm(), view, state.replicaId().server())
                                        .stream()
                                        .filter(refusal ->
                                                ServerEligibility.hasUpToDateDisks(
                                                        state.vm(), refusal.server()))
                                        .toList())
                        + ".";
    }

    private static String joinCompetingVms(ClusterView.Shortage shortage) {
        var names = new ArrayList<>(shortage.competingVms().stream().map(VmName::value).toList());
        if (shortage.unlistedCount() > 0) {
            names.add(shortage.unlistedCount() + " more");
        }
        var last = names.removeLast();
        return names.isEmpty() ? last : String.join(", ", names) + " and " + last;
    }

    static String failoverDisarmedWarning(ClusterView view) {
        return view.disarmPeriod()
                .map(disarmPeriod -> " Not protected, because " + disarmPeriod.describe() + ".")
                .orElse("");
    }

    static boolean wouldLoseQuorumWithout(ReplicaId replicaId, ClusterView view) {
        return !view.quorum().canAffordToLose(replicaId.server());
    }

    /** Returns a warning if any of these replicas is on a server that the quorum depends on. */
    static String quorumWarning(ClusterView view, ReplicaId... replicas) {
        return Stream.of(replicas)
                .flatMap(replicaId -> view.quorum().quorumLossWarning(replicaId.server()).stream())
                .findFirst()
                .map(warning -> " However, the VM is currently not protected. " + warning)
                .orElse("");
    }

    static String describeMissingSecondServer(Vm vm, ClusterView view) {
        var declined = vm.pairingAttempts().declinedCopy();
        if (declined.isPresent() && vm.needsLockstep()) {
            return "Lockstep was declined, because %s. Belay tries again every %d minutes, or now with: belay vm protect %s --level system."
                    .formatted(
                            declined.get().explanation(),
                            PairEligibility.DELAY_AFTER_DECLINED_COPY.toMinutes(),
                            vm.spec().name());
        }
        var refusals = vm.pairingAttempts().refusals();
        boolean wasSyncAttempted =
                refusals.isEmpty()
                        || !ServerEligibility.refusalsReportedByServers(refusals).isEmpty();
        if (vm.pairingAttempts().failures() > 0 && wasSyncAttempted) {
            return refusals.isEmpty()
                    ? vm.pairingAttempts().failures() == 1
                            ? "Replication restarts in a moment."
                            : "Replication restarts after a delay. To see why it ended, run belay events."
                    : "The last sync attempt failed (%s). Retrying after a delay."
                            .formatted(joinRefusals(refusals));
        }
        if (refusals.isEmpty()) {
            return view.servers().size() < 2
                    ? "Not protected, because there is no other server to replicate to."
                    : "Looking for a second server.";
        }
        return vm.needsMirror()
                ? "No other server can mirror the disks (%s). Replication starts as soon as a server is available."
                        .formatted(joinRefusals(refusals))
                : "No other server can host the secondary (%s). Syncing starts once a server is available with %d MiB free, a little more than twice the VM's memory."
                        .formatted(
                                joinRefusals(refusals),
                                PairEligibility.secondServerMemoryMiB(
                                        vm.spec(), PairPurpose.LOCKSTEP));
    }

    static String joinRefusals(List<PlacementRefusal> refusals) {
        return refusals.stream()
                .map(refusal ->
                        refusal.server() + ": " + stripTrailingPeriod(refusal.explanation()))
                .collect(joining("; "));
    }

    static String stripTrailingPeriod(String text) {
        return text.endsWith(".") ? text.substring(0, text.length() - 1) : text;
    }
}
