package dev.belay.feature.server;

import static java.util.stream.Collectors.joining;

import dev.belay.admin.NodeInfo;
import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.decision.server.ServerState.Suspect;
import dev.belay.decision.server.ServerState.Unknown;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A node as the API shows it. Server-specific fields are empty for a witness, which runs no VMs.
 *
 * @param incarnation the server's generation number, which increases after a reboot or fencing;
 *     empty if the server never joined the cluster
 * @param qemu the QEMU version; empty until the server reports it
 * @param machine the versioned machine type given to VMs that start on this server
 * @param cpu the model, vendor, missing features and clock rate that guests see
 * @param lockstep whether the server supports running VMs in lockstep with another server
 * @param vms the VMs that the server runs
 * @param secondaries the VMs for which the server holds or is receiving a standby copy
 * @param clockAheadSeconds how far the node's clock is ahead of the clock of the node that serves
 *     the request; empty if the difference is negligible
 * @param health the worst health of any component; empty if no component is known to be unhealthy
 * @param components the reported state of components such as NICs and drives
 * @param openToAll whether the node's API requires no authentication; empty until the node reports
 *     it
 * @param cutOffFrom the peers with which this node has no two-way connection, although other nodes
 *     can reach both sides
 * @param neededForQuorum whether the cluster would lose its quorum if this node failed. That would
 *     pause VMs that are not in lockstep.
 */
public record NodeView(
        ServerName name,
        String role,
        String state,
        boolean reachable,
        String address,
        String api,
        boolean voter,
        Optional<Long> incarnation,
        Optional<Integer> memoryMiB,
        Optional<Integer> reservedMiB,
        Optional<Integer> freeMiB,
        Optional<String> qemu,
        Optional<String> machine,
        Optional<String> accelerator,
        Optional<String> cpu,
        Optional<Boolean> lockstep,
        List<VmName> vms,
        List<VmName> secondaries,
        Optional<MaintenanceView> maintenance,
        String explanation,
        Optional<Long> clockAheadSeconds,
        Optional<Health> health,
        List<Component> components,
        Optional<Boolean> openToAll,
        List<ServerName> cutOffFrom,
        @WireName("needed") boolean neededForQuorum,
        Optional<Boolean> lockstepSecureBoot) {

    private static final String FORMER_SERVER =
            "It has left the cluster, and is shown only while a VM waits for it. Belay cannot tell whether it is running.";

    static NodeView of(
            NodeInfo node,
            List<VmName> secondaries,
            Optional<MaintenanceView> maintenance,
            Optional<DisarmPeriod> disarmPeriod,
            QuorumStatus quorum) {
        var server =
                node.server()
                        .flatMap(state ->
                                state instanceof Registered registered
                                        ? Optional.of(registered.server())
                                        : Optional.empty());
        var liveState = node.server().flatMap(ServerState::asLive);
        var qemuInfo = liveState.flatMap(Live::qemu);
        var components = liveState.map(Live::components).orElse(List.of());
        return new NodeView(
                node.name(),
                node.role(),
                node.state(),
                node.reachable(),
                node.address(),
                node.apiUrl(),
                node.voter(),
                server.map(registeredServer -> registeredServer.incarnation().value()),
                server.map(Server::memoryMiB),
                liveState.map(Live::reservedMiB),
                liveState.map(Live::freeMiB),
                qemuInfo.map(QemuInfo::version),
                qemuInfo.map(QemuInfo::machine),
                qemuInfo.map(QemuInfo::accelerator),
                qemuInfo.map(qemu -> qemu.cpu().text()),
                qemuInfo.map(info -> info.lockstepProblem().isEmpty()),
                node.vms(),
                secondaries,
                maintenance,
                (node.hasLeftCluster() ? FORMER_SERVER : describeState(node, disarmPeriod))
                        + describeLostConnections(node)
                        + describeClockSkew(node)
                        + quorum.quorumLossWarning(node.name())
                                .map(warning -> " " + warning)
                                .orElse("")
                        + describeFenceAgentError(node)
                        + maintenance
                                .map(maintenanceView -> " " + maintenanceView.describe(node.name()))
                                .orElse(""),
                node.clockAhead().map(offset -> Math.round(offset.toMillis() / 1000.0)),
                unhealthyComponents(components)
                        .map(Component::health)
                        .max(Comparator.naturalOrder()),
                components,
                node.allowsAnonymousAccess(),
                node.cutOffFrom(),
                !quorum.canAffordToLose(node.name()),
                qemuInfo.map(QemuInfo::supportsSecureBootInLockstep));
    }

    private static String describeLostConnections(NodeInfo node) {
        return node.cutOffFrom().isEmpty()
                ? ""
                : " It has no connection to %s, although other nodes can reach both sides. Check the network between them."
                        .formatted(
                                node.cutOffFrom().stream()
                                        .map(ServerName::value)
                                        .collect(joining(", ")));
    }

    private static String describeClockSkew(NodeInfo node) {
        return node.clockAhead()
                .map(offset ->
                        " Its clock is %d s %s the node you are connected to. Synchronize the clocks with NTP."
                                .formatted(
                                        Math.round(offset.abs().toMillis() / 1000.0),
                                        offset.isNegative() ? "behind" : "ahead of"))
                .orElse("");
    }

    private static String describeFenceAgentError(NodeInfo node) {
        return node.fenceAgentError()
                .map(error ->
                        " Its fence agent does not work from the node you are connected to: "
                                + error
                                + ".")
                .orElse("");
    }

    private static Stream<Component> unhealthyComponents(List<Component> components) {
        return components.stream().filter(Component::degradesServer);
    }

    private static String describeUnhealthyComponents(List<Component> components) {
        return unhealthyComponents(components)
                .map(component ->
                        " "
                                + ServerExplanation.asSentence(
                                        ServerExplanation.unhealthyReason(component)))
                .collect(joining());
    }

    /**
     * Explains the node's state, without the notes on connectivity, clock skew, quorum and
     * maintenance.
     *
     * @param disarmPeriod present while an operator has disabled automatic failover
     */
    public static String describeState(NodeInfo node, Optional<DisarmPeriod> disarmPeriod) {
        if (node.state().equals("absent") && node.role().equals("server")) {
            return "The server is configured but has never joined the cluster. Start Belay on it.";
        }
        if (!node.role().equals("server")) {
            return node.reachable()
                    ? "The witness provides a quorum vote and runs no VMs."
                    : "The witness is not responding. Without its vote, the failure of another node can cost the quorum and pause VMs.";
        }
        return describeServerState(node, node.server().orElse(new Unknown()), disarmPeriod)
                + node.server()
                        .filter(state ->
                                state instanceof Registered registered
                                        && registered.failures().quarantined())
                        .map(_ -> " Also, " + ServerExplanation.quarantineReason(node.name()) + ".")
                        .orElse("");
    }

    private static String describeServerState(
            NodeInfo node, ServerState state, Optional<DisarmPeriod> disarmPeriod) {
        return switch (state) {
            case Unknown _ ->
                    "The server has not been admitted yet. It will be admitted once it connects and the cluster has quorum.";
            case Live live when node.reachable() ->
                    "The server is up, with %d of %d MiB reserved for VMs."
                                    .formatted(live.reservedMiB(), live.server().memoryMiB())
                            + live.qemu()
                                    .flatMap(QemuInfo::lockstepProblem)
                                    .map(reason -> " Lockstep is unavailable: " + reason + ".")
                                    .orElse("")
                            + describeUnhealthyComponents(live.components());
            case Live live when live.fencingSuspension().isPresent() ->
                    "The server is not responding. "
                            + ServerExplanation.fencingSuspendedMessage(node.name())
                            + ".";
            case Live _ when node.state().equals("out-of-reach") ->
                    "The server is not responding to this node. "
                            + ServerExplanation.futileFencingMessage()
                            + ".";
            case Live _ ->
                    "The server is not responding to this node. "
                            + disarmPeriod
                                    .map(reason ->
                                            "It has not been fenced because "
                                                    + reason.describe()
                                                    + ".")
                                    .orElse(
                                            "If it stays unreachable from all nodes, it will be fenced and its VMs will fail over.");
            case Suspect _ ->
                    "The server is not responding. If it reconnects in time, its VMs keep running. Otherwise it will be fenced and its VMs will fail over where possible.";
            case Fencing fencing ->
                    "The server is down and its lease is no longer being renewed. VMs that can run elsewhere will fail over as soon as fencing is complete."
                            + fencing.agentFailure()
                                    .map(reason -> " Its fence agent failed: " + reason)
                                    .orElse("");
            case Fenced fenced ->
                    "The server is fenced: %s.".formatted(describeFencingProof(fenced));
        };
    }

    private static String describeFencingProof(Fenced fenced) {
        return switch (fenced.proof().kind()) {
            case LEASE -> "its lease expired, so no VM that can fail over is running on it";
            case AGENT -> "its fence agent powered it off";
            case REBOOTED -> "it rebooted, which stopped all its VMs";
            case VMS_TERMINATED -> "it terminated all its VMs";
            case OPERATOR -> "an operator confirmed that it is powered off";
        };
    }
}
