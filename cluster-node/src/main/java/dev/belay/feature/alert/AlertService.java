package dev.belay.feature.alert;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.NodeReport;
import dev.belay.cluster.Singletons;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertSender;
import dev.belay.decision.alert.Alerts;
import dev.belay.decision.alert.Resolution;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.Status;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks each second what concerns people, and tells them if this node is the one that speaks: the
 * journal's leader. Where there is none, it is the first by name of those that hear each other.
 */
final class AlertService {
    /** A node that has found no majority for so long tells what it sees. */
    private static final Duration ALONE = Duration.ofMinutes(1);

    private static final Duration HEARTBEAT = Duration.ofMinutes(1);
    private static final Logger LOG = LoggerFactory.getLogger(AlertService.class);

    private final ClusterReader reader;
    private final ServerName self;
    private final BooleanSupplier leads;
    private final Clock clock;
    private final DeliveredAlerts delivered;
    private final List<AlertOutbox> outboxes;
    private final List<AlertChannel> channels = new ArrayList<>();
    private final List<PeriodicTask> threads = new ArrayList<>();
    private final TimeMark begun = TimeMark.now();
    private boolean knows; // Of the thread only.
    private volatile Alerts alerts;

    /**
     * @param heartbeat a URL; may be empty
     */
    AlertService(
            ClusterReader reader,
            ServerName self,
            BooleanSupplier leads,
            Clock clock,
            AlertTransports ways,
            String heartbeat,
            Path dataDir) {
        this.reader = reader;
        this.self = self;
        this.leads = leads;
        this.clock = clock;
        delivered = new DeliveredAlerts(dataDir);
        alerts = Alerts.resuming(delivered.read());
        outboxes =
                ways.all().stream()
                        .map(way ->
                                new AlertOutbox(
                                        way,
                                        () ->
                                                trial(
                                                        "Alert delivery by %s from %s is working again."
                                                                .formatted(way.name(), self)),
                                        System::nanoTime))
                        .toList();
        outboxes.stream()
                .filter(outbox -> alerts.tracked().contains(outbox.problemId(self)))
                .forEach(AlertOutbox::suspect);
        channels.addAll(outboxes);
        BooleanSupplier hasQuorum = () -> leads.getAsBoolean() && reader.isCurrent();
        if (ways.webhook().isMonitor()) {
            channels.add(
                    new Heartbeat(
                            "webhook",
                            () ->
                                    ways.webhook()
                                            .state(
                                                    alerts.open().stream()
                                                            .filter(alert ->
                                                                    alert.concern().needsSomebody()
                                                                            || !alert.concern()
                                                                                    .down()
                                                                                    .isEmpty())
                                                            .toList()),
                            hasQuorum,
                            HEARTBEAT));
        }
        if (!heartbeat.isEmpty()) {
            channels.add(
                    new Heartbeat(
                            "heartbeat",
                            () -> WebhookClient.Payload.get(heartbeat),
                            hasQuorum,
                            HEARTBEAT));
        }
        channels.forEach(channel ->
                threads.add(new PeriodicTask("alert-channel", "send alerts", channel::work)));
        if (!channels.isEmpty()) {
            threads.add(new PeriodicTask("alerts", "evaluate alerts", this::look));
        }
    }

    List<PeriodicTask> tasks() {
        return List.copyOf(threads);
    }

    private void look() {
        if (!knows) {
            // Until it has read the journal, all that it finds would look new or resolved.
            knows = reader.isCurrent() || begun.isOlderThan(ALONE);
            return;
        }
        var seen = ClusterObserver.by(reader);
        var conditions = seen.conditions();
        var concerns = Status.of(seen, conditions).concerns();
        var reporting =
                seen.nodes().stream()
                        .map(ObservedNode::name)
                        .filter(node -> reader.report(node).isPresent())
                        .collect(Collectors.toSet());
        var resolution =
                new Resolution(
                        seen,
                        conditions,
                        reader.state(Singletons.BACKUPS),
                        reader.state(Singletons.DRILLS),
                        reporting);
        var step =
                alerts.look(
                        concerns,
                        old -> resolution.of(old).filter(_ -> !isUntried(old)),
                        clock.instant(),
                        duty(seen));
        alerts = step.next();
        for (var alert : step.messages()) {
            LOG.warn("alert: {}", alert.title());
            // A channel cannot report its own failure.
            outboxes.stream()
                    .filter(outbox ->
                            alert.over()
                                    || outbox.failure().isEmpty()
                                    || !outbox.problemId(self).equals(alert.concern().id()))
                    .forEach(outbox -> outbox.add(alert));
        }
        var open = alerts.tracked();
        outboxes.forEach(
                outbox -> outbox.retain(open, old -> Alerts.isSuperseded(old, resolution::of)));
        var pending = undelivered();
        delivered.write(
                alerts.open().stream()
                        .filter(alert -> !pending.contains(alert.concern().id()))
                        .toList());
    }

    private boolean isUntried(Concern problem) {
        return channels.stream()
                .anyMatch(channel ->
                        channel.isUntried() && channel.problemId(self).equals(problem.id()));
    }

    Set<String> undelivered() {
        return outboxes.stream()
                .flatMap(outbox -> outbox.pending().stream())
                .collect(Collectors.toSet());
    }

    /** Returns a problem for each kind of channel whose last attempt failed. */
    List<Concern> problems() {
        var found = new TreeMap<String, Concern>();
        for (var channel : channels) {
            channel.failure()
                    .ifPresent(failure ->
                            found.computeIfAbsent(
                                    channel.problemId(self), id -> problem(id, failure)));
        }
        return List.copyOf(found.values());
    }

    private Concern problem(String id, Delivery failure) {
        return Concern.notice(
                id,
                Kind.ALERTS,
                "Alert delivery by %s is failing on %s".formatted(failure.way(), self),
                "Belay keeps retrying. Last error: " + AlertText.line(failure.fault()),
                "Fix the receiver or the belay.alerts settings in belay.conf. Then run on %s: belay alert test"
                        .formatted(self));
    }

    private Alerts.Duty duty(ObservedCluster seen) {
        return AlertSender.duty(
                self,
                reader.isCurrent(),
                leads.getAsBoolean(),
                reader.nodes().stream().filter(NodeInfo::reachable).map(NodeInfo::name).toList(),
                seen.nodes().stream()
                        .flatMap(node -> reader.report(node.name()).stream())
                        .anyMatch(NodeReport::hasUndeliveredAlerts));
    }

    /** Tries all channels at the same time, and waits for the results. */
    List<Delivery> test() {
        var alert = trial("This test was requested on %s. No action is needed.".formatted(self));
        var tries =
                channels.stream()
                        .map(channel ->
                                CompletableFuture.supplyAsync(
                                        () -> channel.test(alert), Thread::startVirtualThread))
                        .toList();
        return tries.stream().map(CompletableFuture::join).toList();
    }

    private Alert trial(String why) {
        var now = clock.instant();
        return new Alert(
                Alert.Occasion.OPENED,
                new Concern(
                        "test",
                        Kind.ACCESS,
                        Urgency.NONE,
                        Optional.of(now),
                        "Belay test alert",
                        why,
                        "",
                        List.of(),
                        List.of()),
                now);
    }
}
