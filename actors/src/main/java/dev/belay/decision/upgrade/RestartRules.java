package dev.belay.decision.upgrade;

import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Refuses to restart a node at a moment when the cluster would tolerate its absence badly. */
public final class RestartRules {
    private static final Set<String> TRANSITIONAL_STATES =
            Set.of("Starting", "Raising", "GoingSolo", "FailingOver", "Stopping");

    private RestartRules() {}

    /**
     * @param neededForQuorum whether the cluster loses quorum without it
     */
    public record Node(String name, boolean up, boolean voter, boolean neededForQuorum) {}

    public record Vm(
            String name, String state, String explanation, String primary, boolean sharedDisk) {}

    public record Refusal(String reason, String remedy) {}

    public static Optional<Refusal> checkNodesUp(List<Node> nodes) {
        var downNodes = nodes.stream().filter(node -> !node.up()).map(Node::name).toList();
        return refuseIf(
                !downNodes.isEmpty(),
                "Nothing was changed: %s %s down. All other nodes must be up while the local node restarts."
                        .formatted(String.join(" and ", downNodes), downNodes.size() == 1 ? "is" : "are"),
                "Bring all nodes back first. To check: belay server list");
    }

    /** The only voter cannot be spared either, but has to be updated, too. */
    public static Optional<Refusal> checkQuorum(List<Node> nodes, String self) {
        boolean neededForQuorum = nodes.stream().anyMatch(node -> node.name().equals(self) && node.neededForQuorum());
        return refuseIf(
                neededForQuorum && voters(nodes).stream().anyMatch(voter -> !voter.equals(self)),
                "Nothing was changed: without %s, the cluster would lose quorum and pause all VMs."
                        .formatted(self),
                "Bring back the nodes that are down. If a node has just joined or left, wait a few seconds. See: belay server show "
                        + self);
    }

    public static Optional<Refusal> checkArmed(boolean disarmed) {
        return refuseIf(
                disarmed,
                "Cannot update while automatic failover is disarmed.",
                "Wait for the disarm period to expire, or run: belay arm");
    }

    public static Optional<Refusal> checkNoVmInTransition(List<Vm> vms) {
        return vms.stream()
                .filter(vm -> TRANSITIONAL_STATES.contains(vm.state()))
                .findFirst()
                .map(vm ->
                        new Refusal(
                                "Nothing was changed: %s is not protected yet. %s"
                                        .formatted(vm.name(), vm.explanation()),
                                "Retry once it is protected. See: belay vm show " + vm.name()));
    }

    /**
     * Other VMs are paused if the node is not back within its lease, but one with a shared disk is
     * killed then (safety.md 9).
     */
    public static Optional<Refusal> checkSharedDisks(List<Vm> vms, String self) {
        var vmsAtRisk =
                vms.stream()
                        .filter(vm -> vm.primary().equals(self) && vm.sharedDisk())
                        .map(Vm::name)
                        .toList();
        return refuseIf(
                !vmsAtRisk.isEmpty(),
                "Nothing was changed: %s is running VMs with shared disks (%s), which reboot if the node takes more than a few seconds to start."
                        .formatted(self, String.join(", ", vmsAtRisk)),
                "Live-migrate them first: belay server maintenance %s. To accept the risk, use --anyway."
                        .formatted(self));
    }

    /** Says what the restart costs all VMs; empty if it costs them nothing. */
    public static Optional<String> singleVoterWarning(List<Node> nodes, String self) {
        // A node of the last release does not tell whether it is needed.
        return voters(nodes).equals(List.of(self))
                ? Optional.of(
                        "%s is the only voting node, so VMs may pause for a few seconds while it restarts. A three-node cluster avoids this."
                                .formatted(self))
                : Optional.empty();
    }

    private static List<String> voters(List<Node> nodes) {
        return nodes.stream().filter(Node::voter).map(Node::name).toList();
    }

    private static Optional<Refusal> refuseIf(boolean condition, String reason, String remedy) {
        return condition ? Optional.of(new Refusal(reason, remedy)) : Optional.empty();
    }
}
