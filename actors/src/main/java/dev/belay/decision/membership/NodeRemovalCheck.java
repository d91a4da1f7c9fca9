package dev.belay.decision.membership;

import dev.belay.decision.FencingProof;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.placement.OutdatedCopyEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import java.util.Collection;
import java.util.Optional;
import java.util.stream.Collectors;

/** Decides whether removing a node would endanger the quorum, data or a running VM. */
public record NodeRemovalCheck(
        ServerName name,
        boolean isReachable,
        boolean isOnlyVoter,
        QuorumStatus quorum,
        ServerState state,
        boolean mayBeRunningVms) {
    /**
     * Returns why the node cannot be removed yet and how to fix that, or empty if it can be
     * removed.
     */
    public Optional<String> refusalReason(Collection<Present> vmStates) {
        if (isOnlyVoter) {
            return Optional.of(
                    "%s is the only voting node and has the only copy of the cluster log. First add a third node, such as a witness, and wait until it becomes a voter: belay server add"
                            .formatted(name));
        }
        if (!quorum.unresponsive().isEmpty() && isReachable && quorum.voters().contains(name)) {
            // The remaining voters might be too few to commit this voter's removal.
            return Optional.of(
                    "%s is needed for quorum while %s is unreachable. Bring the unreachable node back, or remove or replace it first"
                            .formatted(name, quorum.unresponsive().getFirst()));
        }
        var dependentVms =
                vmStates.stream()
                        .filter(vmState -> vmState.vm().hasUpToDateDisksOnlyOn(name))
                        .map(vmState -> vmState.name().value())
                        .sorted()
                        .toList();
        var alternative =
                vmStates.stream()
                                .map(Present::vm)
                                .filter(vm -> vm.hasUpToDateDisksOnlyOn(name))
                                .anyMatch(OutdatedCopyEligibility::appliesTo)
                        ? " start the VMs from older copies (belay vm start <name> --from-outdated-copy),"
                        : "";
        return dependentVms.isEmpty()
                ? standbyRefusal(vmStates)
                        .or(this::runningVmsRefusal)
                        .or(() -> waitingVmsRefusal(vmStates))
                : Optional.of(
                        "Only %s has up-to-date disks for %s. Start the server,%s or delete these VMs first: belay vm delete <name>"
                                .formatted(name, String.join(", ", dependentVms), alternative));
    }

    private Optional<String> standbyRefusal(Collection<Present> vmStates) {
        var standbys =
                vmStates.stream()
                        .filter(vmState ->
                                SiteRights.standbyServer(vmState.vm()).equals(Optional.of(name)))
                        .map(vmState -> vmState.name().value())
                        .sorted()
                        .toList();
        return standbys.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "%s holds the disks of the standby of %s, which cannot move. Start a VM that this site has taken over. Delete any other standby, and the other site sends it again: belay vm delete <name> --force"
                                .formatted(name, String.join(", ", standbys)));
    }

    private Optional<String> runningVmsRefusal() {
        return switch (state) {
            case ServerState.Unknown _, ServerState.Fenced _ -> Optional.empty();
            case ServerState.Live live when live.maintenance().isPresent() && !mayBeRunningVms ->
                    Optional.empty();
            case ServerState.Live _ when isReachable ->
                    Optional.of(
                            "%1$s may be running VMs. Evacuate it first: belay server maintenance %1$s"
                                    .formatted(name));
            case ServerState.Live _, ServerState.Suspect _, ServerState.Fencing _ ->
                    Optional.of(
                            "%s is not responding and has not been fenced yet, so it may still be running VMs. See: belay server list"
                                    .formatted(name));
        };
    }

    /** Nothing watches a removed server, and no fence agent is called for it. */
    private Optional<String> waitingVmsRefusal(Collection<Present> vmStates) {
        var waiting =
                vmStates.stream()
                        .filter(vmState ->
                                ReplicaIds.awaitedServers(vmState).anyMatch(name::equals))
                        .map(vmState -> vmState.name().value())
                        .sorted()
                        .collect(Collectors.joining(", "));
        if (waiting.isEmpty()) {
            return Optional.empty();
        }
        return switch (state) {
            case ServerState.Live _ when !isReachable ->
                    Optional.of(
                            "%1$s is not responding, and may still have an instance of %2$s. Wait until it is fenced. If that does not happen, for example while failover is disarmed, make sure that it is powered off and confirm that: belay server confirm-off %1$s --yes-i-checked"
                                    .formatted(name, waiting));
            case ServerState.Live _ ->
                    Optional.of(
                            "%1$s is still stopping or restarting %2$s. Wait until it is evacuated: belay server maintenance %1$s"
                                    .formatted(name, waiting));
            case ServerState.Fenced fenced when fenced.proof().kind() == FencingProof.Kind.LEASE ->
                    Optional.of(
                            "The lease of %1$s has expired, but it may still be running %2$s. If 'belay status' shows a VM that keeps waiting, and you are certain that %1$s is powered off, confirm that first: belay server confirm-off %1$s --yes-i-checked"
                                    .formatted(name, waiting));
            default -> Optional.empty();
        };
    }
}
