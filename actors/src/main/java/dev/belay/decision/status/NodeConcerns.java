package dev.belay.decision.status;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.Component;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.placement.PeerSlowness;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Finds the root causes of one node's problems. Each cause becomes a concern: an entry in the list
 * of problems that the operator sees. A cause may include a function that returns the cluster view
 * as it would be after the fix.
 */
final class NodeConcerns {
    private static final String LINK_REMEDY = "Check the cable, the NIC and the switch.";
    private static final String SLOW_PEER_NOTE =
            "Until it recovers, VMs drop any mirror or secondary that it slows down.";

    private final ObservedNode node;
    private final List<RootCause> causes = new ArrayList<>();

    private NodeConcerns(ObservedNode node) {
        this.node = node;
    }

    static List<RootCause> findRootCauses(ObservedNode node, ObservedCluster cluster) {
        var view = cluster.view();
        var concerns = new NodeConcerns(node);
        concerns.checkStatus(view, cluster.vms());
        node.unhealthyComponents().forEach(concerns::addComponentCause);
        view.server(node.name()).ifPresent(server -> concerns.checkLinks(server, view));
        concerns.checkOtherProblems();
        return concerns.causes;
    }

    private void addCause(
            Kind kind,
            String subject,
            Urgency urgency,
            String title,
            String explanation,
            String remedy) {
        causes.add(
                new RootCause(
                        kind,
                        subject,
                        urgency,
                        Optional.empty(),
                        title,
                        explanation,
                        remedy,
                        view -> view,
                        Optional.empty()));
    }

    /**
     * Adds a cause unless the node is up. {@code UNREACHABLE} is urgent while automatic failover is
     * turned off ("disarmed"), because the server's VMs then do not fail over.
     */
    private void checkStatus(ClusterView view, List<Present> vms) {
        var name = node.name();
        if (!node.isServer()) {
            if (node.status() != ObservedNode.Status.UP) {
                addStatusCause(
                        Kind.WITNESS,
                        Urgency.SOON,
                        name.value().equals("witness")
                                ? "The witness is not responding"
                                : "Witness %s is not responding",
                        "Restart the witness or fix its network connection.",
                        currentView ->
                                currentView.withQuorum(
                                        currentView.quorum().withResponding(name, true)));
            }
            return;
        }
        switch (node.status()) {
            case UP -> {}
            case QUARANTINED ->
                    addStatusCause(
                            Urgency.SOON,
                            "Server %s is quarantined",
                            "Find out why the server keeps failing. Then release it from quarantine: belay server release "
                                    + name,
                            currentView ->
                                    withServerChanged(currentView, ServerView::withoutQuarantine));
            case MAINTENANCE ->
                    addStatusCause(
                            Urgency.NONE,
                            "Server %s is in maintenance mode",
                            describeBlockedEvacuation(view, vms)
                                    + "When you are done, unless the server entered this mode by itself to shut down, run: belay server activate "
                                    + name,
                            currentView ->
                                    withServerChanged(
                                            currentView,
                                            server -> server.withMaintenance(Optional.empty())));
            case UNREACHABLE ->
                    addStatusCause(
                            view.disarmPeriod().isPresent() ? Urgency.NOW : Urgency.NONE,
                            "Server %s is not responding",
                            view.disarmPeriod().isPresent()
                                    ? "Bring the server back online, or allow its VMs to fail over: belay arm"
                                    : "",
                            this::withNodeRecovered);
            case FROZEN ->
                    addStatusCause(
                            Urgency.NOW,
                            "Server %s is not responding, and neither are most other servers",
                            "Check the network and any other infrastructure that the servers share.",
                            this::withNodeRecovered);
            case UNREACHABLE_WITHOUT_FAILOVER ->
                    addStatusCause(
                            Urgency.NOW,
                            "Server %s is unreachable, and its VMs cannot fail over",
                            "Bring the server back online, or repair its network. If it is powered off for good, have it fenced: belay server confirm-off %s --yes-i-checked --seen out-of-reach"
                                    .formatted(name),
                            this::withNodeRecovered);
            case FENCING ->
                    addStatusCause(Urgency.NONE, "Server %s is down", "", this::withNodeRecovered);
            case FENCED ->
                    addStatusCause(
                            Urgency.SOON,
                            "Server %s is down",
                            "Repair the server if it has failed, and start it. It will rejoin automatically.",
                            this::withNodeRecovered);
            case ABSENT ->
                    addStatusCause(
                            Urgency.SOON,
                            "Server %s has never joined the cluster",
                            "Start Belay on that server.",
                            this::withNodeRecovered);
        }
    }

    private ClusterView withNodeRecovered(ClusterView view) {
        // Clear the capacity shortages, because they were computed without this server.
        return withServerChanged(view, ServerView::asRecovered)
                .withShortages(Map.<VmName, ClusterView.Shortage>of())
                .withQuorum(view.quorum().withResponding(node.name(), true));
    }

    private ClusterView withServerChanged(ClusterView view, UnaryOperator<ServerView> change) {
        return view.server(node.name())
                .map(server -> view.withServer(change.apply(server)))
                .orElse(view);
    }

    /** A server that holds only a disk copy has no memory reserved, and so looks empty. */
    private String describeBlockedEvacuation(ClusterView view, List<Present> vms) {
        var maintenance = view.server(node.name()).flatMap(ServerView::maintenance);
        return node.state() instanceof ServerState.Registered server
                        && maintenance.isPresent()
                        && VmEvacuationStatus.of(server, maintenance.get(), vms, view).stream()
                                .anyMatch(status -> !status.inProgress())
                ? "Do not power it off yet, because its evacuation is blocked. To see why, run: belay server show %s. "
                        .formatted(node.name())
                : "";
    }

    private void addStatusCause(
            Urgency urgency,
            String titleTemplate,
            String remedy,
            UnaryOperator<ClusterView> simulateFix) {
        addStatusCause(Kind.SERVER, urgency, titleTemplate, remedy, simulateFix);
    }

    private void addStatusCause(
            Kind kind,
            Urgency urgency,
            String titleTemplate,
            String remedy,
            UnaryOperator<ClusterView> simulateFix) {
        Optional<Instant> since = node.statusSince();
        causes.add(
                new RootCause(
                        kind,
                        node.name().value(),
                        urgency,
                        since,
                        titleTemplate.formatted(node.name()),
                        node.explanation(),
                        remedy,
                        simulateFix,
                        Optional.of(node.name())
                                .filter(_ -> node.isServer() && node.status().isLost())));
    }

    private void checkLinks(ServerView server, ClusterView view) {
        for (var peer : view.servers()) {
            var problem = PeerSlowness.linkProblem(server, peer);
            // Report each pair of servers only once.
            if (problem.isPresent() && server.name().value().compareTo(peer.name().value()) < 0) {
                addCause(
                        Kind.NETWORK,
                        "%s/%s".formatted(server.name(), peer.name()),
                        Urgency.SOON,
                        "The link between %s and %s is slow".formatted(server.name(), peer.name()),
                        ServerExplanation.asSentence(problem.get().reason()),
                        LINK_REMEDY + " " + SLOW_PEER_NOTE);
            }
        }
    }

    private void addComponentCause(Component component) {
        addCause(
                Kind.COMPONENT,
                "%s/%s/%s".formatted(node.name(), component.kind(), component.name()),
                Urgency.SOON,
                (component.kind() == Component.Kind.DISK_SPEED
                                ? "Server %s has a slow disk"
                                : component.kind().describesRedundancy()
                                        ? "Server %s has lost redundancy"
                                        : "Server %s has an unhealthy component")
                        .formatted(node.name()),
                ServerExplanation.asSentence(ServerExplanation.unhealthyReason(component)),
                component.isOnProbation()
                        ? "Wait. The waiting time is longer if the fault has recurred."
                        : switch (component.kind()) {
                            case DISK ->
                                    component.isHung()
                                            ? "Check the disk and its controller, or replace the disk. VMs migrate away automatically where possible."
                                            : "Free up space if the disk is full, or else replace it. VMs migrate away automatically where possible.";
                            case DRIVE, MEMORY ->
                                    "Replace the component. VMs migrate away automatically where possible.";
                            case DISK_SPEED ->
                                    "Check the disk and its controller. " + SLOW_PEER_NOTE;
                            case UPLINK, LINK_LOSS, LINK_DELAY -> LINK_REMEDY;
                            case TEMPERATURE -> "Check the fans and the room temperature.";
                            case RAID ->
                                    "Replace the failed drive, unless the array is already rebuilding. On the server, see: mdadm --detail /dev/"
                                            + component.name();
                            case ZFS_POOL ->
                                    "Replace the failed drive, unless the pool is already resilvering. On the server, see: zpool status "
                                            + component.name();
                            case POWER_SUPPLY ->
                                    "Check its cable and circuit, or replace it. If it is missing on purpose, add it to belay.bmc.ignore, and restart the node process.";
                            case FAN ->
                                    "Replace the fan. If it is missing on purpose, add it to belay.bmc.ignore, and restart the node process.";
                            case BOND ->
                                    "Check the member's cable, switch port and NIC. If you removed it on purpose, restart the node process.";
                            case PRESSURE ->
                                    "Migrate VMs to another server with belay vm move, or add capacity.";
                        });
    }

    private void checkOtherProblems() {
        var name = node.name();
        var unreachablePeers =
                node.cutOffFrom().stream()
                        .map(ServerName::value)
                        // Report each pair of nodes only once.
                        .filter(other -> name.value().compareTo(other) < 0)
                        .collect(joining(", "));
        if (!unreachablePeers.isEmpty()) {
            addCause(
                    Kind.NETWORK,
                    name.value(),
                    Urgency.SOON,
                    "%s and %s cannot reach each other".formatted(name, unreachablePeers),
                    "Other nodes can reach both.",
                    "Check the network between them.");
        }
        node.clockOffset()
                .ifPresent(offset ->
                        addCause(
                                Kind.CLOCK,
                                name.value(),
                                Urgency.SOON,
                                "Clock skew between %s and this node".formatted(name),
                                "The remote clock is %d s %s."
                                        .formatted(
                                                Math.round(offset.abs().toMillis() / 1000.0),
                                                offset.isNegative() ? "behind" : "ahead"),
                                "Synchronize the clocks with NTP."));
        node.fenceAgentProblem()
                .ifPresent(explanation ->
                        addCause(
                                Kind.FENCE_AGENT,
                                name.value(),
                                Urgency.SOON,
                                "The fence agent for %s is not working".formatted(name),
                                ServerExplanation.asSentence(explanation),
                                "Fix the fence agent. Until then, failover waits for the server's lease to expire."));
        node.failedDrill().ifPresent(this::addDrillCause);
    }

    private void addDrillCause(DrillPlan.LastDrill drill) {
        boolean wasRefused = drill.verdict() == DrillPlan.Verdict.REFUSED;
        causes.add(
                new RootCause(
                        Kind.DRILL,
                        node.name().value(),
                        Urgency.SOON,
                        Optional.of(drill.at()),
                        (wasRefused
                                        ? "The drill on %s could not run"
                                        : "The last drill on %s did not go as predicted")
                                .formatted(node.name()),
                        ServerExplanation.asSentence(drill.result()),
                        (wasRefused
                                        ? "Fix the cause, then run: belay drill %s"
                                        : "Review the timeline with belay vm failovers <name>. Fix the cause, then run: belay drill %s")
                                .formatted(node.name()),
                        view -> view,
                        Optional.empty()));
    }
}
