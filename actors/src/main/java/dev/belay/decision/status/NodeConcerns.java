package dev.belay.decision.status;

import dev.belay.decision.Component;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** What is not as it should be with one server or witness. */
final class NodeConcerns {
    private final ObservedNode node;
    private final List<Cause> found = new ArrayList<>();

    private NodeConcerns(ObservedNode node) {
        this.node = node;
    }

    static List<Cause> of(ObservedNode node, ClusterView view) {
        var concerns = new NodeConcerns(node);
        concerns.standing(view);
        node.sickParts().forEach(concerns::sick);
        concerns.rest();
        return concerns.found;
    }

    private void add(
            Kind kind, String about, Urgency urgency, String title, String why, String todo) {
        found.add(
                new Cause(
                        kind,
                        about,
                        urgency,
                        Optional.empty(),
                        title,
                        why,
                        todo,
                        view -> view,
                        Optional.empty()));
    }

    private void standing(ClusterView view) {
        var name = node.name();
        if (!node.isServer()) {
            if (node.standing() != ObservedNode.Standing.UP) {
                stands(
                        Kind.WITNESS,
                        Urgency.SOON,
                        name.value().equals("witness")
                                ? "The witness is not responding"
                                : "Witness %s is not responding",
                        "Restart the witness or fix its network connection.",
                        seen -> seen.with(seen.votes().with(name, true)));
            }
            return;
        }
        switch (node.standing()) {
            case UP -> {}
            case QUARANTINED ->
                    stands(
                            Urgency.SOON,
                            "Server %s is quarantined",
                            "Find out why the server keeps failing. Then release it from quarantine: belay server release "
                                    + name,
                            seen -> changed(seen, ServerView::released));
            case MAINTENANCE ->
                    stands(
                            Urgency.NONE,
                            "Server %s is in maintenance mode",
                            "When you are done, run: belay server activate " + name,
                            seen ->
                                    changed(
                                            seen,
                                            server -> server.withMaintenance(Optional.empty())));
            case UNREACHABLE ->
                    stands(
                            view.disarming().isPresent() ? Urgency.NOW : Urgency.NONE,
                            "Server %s is not responding",
                            view.disarming().isPresent()
                                    ? "Bring the server back online, or allow its VMs to fail over: belay arm"
                                    : "",
                            this::back);
            case FROZEN ->
                    stands(
                            Urgency.NOW,
                            "Server %s is not responding, and neither are most other servers",
                            "Check the network and any other infrastructure that the servers share.",
                            this::back);
            case OUT_OF_REACH ->
                    stands(
                            Urgency.NOW,
                            "Server %s and its lockstep partner are unreachable",
                            "Bring either server back online.",
                            this::back);
            case FENCING -> stands(Urgency.NONE, "Server %s is down", "", this::back);
            case FENCED ->
                    stands(
                            Urgency.SOON,
                            "Server %s is down",
                            "Repair and start the server. It will rejoin automatically.",
                            this::back);
            case ABSENT ->
                    stands(
                            Urgency.SOON,
                            "Server %s has never joined the cluster",
                            "Start Belay on that server.",
                            this::back);
        }
    }

    private ClusterView back(ClusterView seen) {
        // Whether there was room for all was asked without it.
        return changed(seen, ServerView::back)
                .with(Map.<dev.belay.model.VmName, ClusterView.Shortage>of())
                .with(seen.votes().with(node.name(), true));
    }

    private ClusterView changed(ClusterView seen, UnaryOperator<ServerView> change) {
        return seen.server(node.name()).map(server -> seen.with(change.apply(server))).orElse(seen);
    }

    private void stands(
            Urgency urgency, String title, String todo, UnaryOperator<ClusterView> cured) {
        stands(Kind.SERVER, urgency, title, todo, cured);
    }

    private void stands(
            Kind kind,
            Urgency urgency,
            String title,
            String todo,
            UnaryOperator<ClusterView> cured) {
        Optional<Instant> since = node.since();
        found.add(
                new Cause(
                        kind,
                        node.name().value(),
                        urgency,
                        since,
                        title.formatted(node.name()),
                        node.explanation(),
                        todo,
                        cured,
                        Optional.of(node.name())
                                .filter(_ -> node.isServer() && node.standing().isLost())));
    }

    private void sick(Component part) {
        add(
                Kind.COMPONENT,
                "%s/%s/%s".formatted(node.name(), part.kind(), part.name()),
                Urgency.SOON,
                "Server %s has an unhealthy component".formatted(node.name()),
                ServerExplanation.asSentence(ServerExplanation.sick(part)),
                switch (part.kind()) {
                    case DISK ->
                            "Free up space if the disk is full, or else replace it. VMs migrate away automatically where possible.";
                    case DRIVE, MEMORY ->
                            "Replace the component. VMs migrate away automatically where possible.";
                    case UPLINK -> "Check the cable, the NIC and the switch.";
                    case TEMPERATURE -> "Check the fans and the room temperature.";
                    case PRESSURE ->
                            "Migrate VMs to another server with belay vm move, or add capacity.";
                });
    }

    private void rest() {
        var name = node.name();
        var unheard =
                node.cutOffFrom().stream()
                        .map(ServerName::value)
                        // Each pair is told once.
                        .filter(other -> name.value().compareTo(other) < 0)
                        .collect(Collectors.joining(", "));
        if (!unheard.isEmpty()) {
            add(
                    Kind.NETWORK,
                    name.value(),
                    Urgency.SOON,
                    "%s and %s cannot reach each other".formatted(name, unheard),
                    "Other nodes can reach both.",
                    "Check the network between them.");
        }
        node.clockAhead()
                .ifPresent(ahead ->
                        add(
                                Kind.CLOCK,
                                name.value(),
                                Urgency.SOON,
                                "Clock skew between %s and this node".formatted(name),
                                "The remote clock is %d s %s."
                                        .formatted(
                                                Math.round(ahead.abs().toMillis() / 1000.0),
                                                ahead.isNegative() ? "behind" : "ahead"),
                                "Synchronize the clocks with NTP."));
        node.fenceAgentTrouble()
                .ifPresent(why ->
                        add(
                                Kind.FENCE_AGENT,
                                name.value(),
                                Urgency.SOON,
                                "The fence agent for %s is not working".formatted(name),
                                ServerExplanation.asSentence(why),
                                "Fix the fence agent. Until then, failover waits for the server's lease to expire."));
        node.badDrill().ifPresent(this::drill);
    }

    private void drill(DrillPlan.Held held) {
        boolean isRefused = held.course() == DrillPlan.Course.REFUSED;
        found.add(
                new Cause(
                        Kind.DRILL,
                        node.name().value(),
                        Urgency.SOON,
                        Optional.of(held.at()),
                        (isRefused
                                        ? "The drill on %s could not run"
                                        : "The last drill on %s did not go as predicted")
                                .formatted(node.name()),
                        ServerExplanation.asSentence(held.result()),
                        (isRefused
                                        ? "Fix the cause, then run: belay drill %s"
                                        : "Review the timeline with belay vm failovers <name>. Fix the cause, then run: belay drill %s")
                                .formatted(node.name()),
                        view -> view,
                        Optional.empty()));
    }
}
