package dev.belay.decision.upgrade;

import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Checks whether it is safe to restart a node for an update. Each check returns a refusal, or empty
 * if it passes.
 */
public final class RestartRules {
    /**
     * VM states as the API names them. "Raising" means syncing to a second server, and "GoingSolo"
     * means switching from two servers to one.
     */
    private static final Set<String> TRANSITIONAL_STATES =
            Set.of("Starting", "Raising", "GoingSolo", "FailingOver", "Stopping");

    private RestartRules() {}

    public record Node(String name, boolean up, boolean voter, boolean neededForQuorum) {}

    public record Vm(
            String name, String state, String explanation, String primary, boolean hasSharedDisk) {}

    public record Refusal(String reason, String remedy) {}

    public static Optional<Refusal> checkNodesUp(List<Node> nodes) {
        var downNodes = nodes.stream().filter(node -> !node.up()).map(Node::name).toList();
        return refuseIf(
                !downNodes.isEmpty(),
                "Nothing was changed: %s %s down. All other nodes must be up while the local node restarts."
                        .formatted(
                                String.join(" and ", downNodes),
                                downNodes.size() == 1 ? "is" : "are"),
                "Bring all nodes back first. To check: belay server list");
    }

    /**
     * Refuses a restart that would break quorum. A sole voter is exempt, because it could otherwise
     * never be updated.
     */
    public static Optional<Refusal> checkQuorum(List<Node> nodes, String self) {
        boolean neededForQuorum =
                nodes.stream().anyMatch(node -> node.name().equals(self) && node.neededForQuorum());
        return refuseIf(
                neededForQuorum && voters(nodes).stream().anyMatch(voter -> !voter.equals(self)),
                "Nothing was changed: without %s, the cluster would lose quorum and pause VMs."
                        .formatted(self),
                "Bring back the nodes that are down. If a node has just joined or left, wait a few seconds. See: belay server show "
                        + self);
    }

    public static Optional<Refusal> checkNotDisarmed(boolean disarmed) {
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
     * Refuses a restart while the node runs VMs that would be killed if the lease expired (safety
     * rule 9). These are Xen guests, and VMs with shared disks that Belay 0.3.0 or older started.
     *
     * @param pausableVms the VMs whose watchdogs are known to pause them
     */
    public static Optional<Refusal> checkVmsCanPause(
            List<Vm> vms, String self, Set<String> pausableVms) {
        var vmsAtRisk =
                vms.stream()
                        .filter(vm -> vm.primary().equals(self) && vm.hasSharedDisk())
                        .map(Vm::name)
                        .filter(name -> !pausableVms.contains(name))
                        .toList();
        return refuseIf(
                !vmsAtRisk.isEmpty(),
                "Nothing was changed: %s is running VMs with shared disks (%s) that cannot pause, because they run on Xen or were started by Belay 0.3.0 or older. They reboot if the node takes more than a few seconds to start."
                        .formatted(self, String.join(", ", vmsAtRisk)),
                "Move them first: belay server maintenance %s. To accept the risk, use --anyway."
                        .formatted(self));
    }

    public static Optional<String> singleVoterWarning(List<Node> nodes, String self) {
        // Count the voters instead of using neededForQuorum, because nodes of the previous release
        // do not report whether they are needed for quorum.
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
