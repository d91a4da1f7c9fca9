package dev.belay.decision.overview;

import dev.belay.decision.Component;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.DrillPlan;
import dev.belay.decision.overview.Concern.Kind;
import dev.belay.decision.overview.Concern.Urgency;
import dev.belay.decision.server.ServerExplanation;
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
    private final SeenNode node;
    private final List<Cause> found = new ArrayList<>();

    private NodeConcerns(SeenNode node) {
        this.node = node;
    }

    static List<Cause> of(SeenNode node, ClusterView view) {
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
            if (node.standing() != SeenNode.Standing.UP) {
                stands(
                        Kind.WITNESS,
                        Urgency.SOON,
                        name.value().equals("witness")
                                ? "The witness does not answer"
                                : "The witness %s does not answer",
                        "Start it again, or mend the network to it.",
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
                            "Find out why it was lost so often. Then let it have VMs again: belay server release "
                                    + name,
                            seen -> changed(seen, ServerView::released));
            case MAINTENANCE ->
                    stands(
                            Urgency.NONE,
                            "Server %s is in maintenance",
                            "End it when you are done: belay server activate " + name,
                            seen ->
                                    changed(
                                            seen,
                                            server -> server.withMaintenance(Optional.empty())));
            case UNREACHABLE ->
                    stands(
                            view.disarming().isPresent() ? Urgency.NOW : Urgency.NONE,
                            "Server %s does not answer",
                            view.disarming().isPresent()
                                    ? "Bring it back, or let its VMs start elsewhere: belay arm"
                                    : "",
                            this::back);
            case FROZEN ->
                    stands(
                            Urgency.NOW,
                            "Server %s does not answer, and neither do most others",
                            "Repair the network, or whatever they all depend on.",
                            this::back);
            case OUT_OF_REACH ->
                    stands(
                            Urgency.NOW,
                            "Server %s is out of reach, with the other one of a pair",
                            "Bring one of the two back.",
                            this::back);
            case FENCING -> stands(Urgency.NONE, "Server %s is lost", "", this::back);
            case FENCED ->
                    stands(
                            Urgency.SOON,
                            "Server %s is lost",
                            "Repair it and start it. It joins by itself.",
                            this::back);
            case ABSENT ->
                    stands(
                            Urgency.SOON,
                            "Server %s never joined",
                            "Start Belay on it.",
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
                "A part of server %s is sick".formatted(node.name()),
                ServerExplanation.asSentence(ServerExplanation.sick(part)),
                switch (part.kind()) {
                    case DISK, DRIVE, MEMORY ->
                            "Replace it. VMs that can leave it do so by themselves.";
                    case UPLINK -> "Look at its cable, its card and the switch.";
                    case TEMPERATURE -> "Look at its fans and at the room.";
                    case PRESSURE -> "Move VMs away: belay vm move, or give the server more of it.";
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
                    "%s and %s do not hear each other".formatted(name, unheard),
                    "Others hear both.",
                    "Look at the network between them.");
        }
        node.clockAhead()
                .ifPresent(ahead ->
                        add(
                                Kind.CLOCK,
                                name.value(),
                                Urgency.SOON,
                                "The clock of %s is wrong, or that of the node that answers"
                                        .formatted(name),
                                "It is %d s %s."
                                        .formatted(
                                                Math.round(ahead.abs().toMillis() / 1000.0),
                                                ahead.isNegative() ? "behind" : "ahead"),
                                "Let NTP set them."));
        node.fenceAgentTrouble()
                .ifPresent(why ->
                        add(
                                Kind.FENCE_AGENT,
                                name.value(),
                                Urgency.SOON,
                                "The fence agent of %s is of no use".formatted(name),
                                ServerExplanation.asSentence(why),
                                "Mend it. Until then a failover waits for the server's lease."));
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
                                        ? "There was no drill of %s"
                                        : "The last drill of %s did not go as forecast")
                                .formatted(node.name()),
                        ServerExplanation.asSentence(held.result()),
                        (isRefused
                                        ? "Mend that, and try it: belay drill %s"
                                        : "See what was decided: belay vm failovers <name>. When it is mended, try again: belay drill %s")
                                .formatted(node.name()),
                        view -> view,
                        Optional.empty()));
    }
}
