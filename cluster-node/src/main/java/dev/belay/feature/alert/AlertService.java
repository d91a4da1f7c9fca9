package dev.belay.feature.alert;

import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertResolution;
import dev.belay.decision.alert.AlertSenderElection;
import dev.belay.decision.alert.AlertTracker;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.status.HealthSummary;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Evaluates the cluster's concerns (problems) every second, and sends alerts if this node is the
 * designated sender. The sender is the Raft leader or, without a leader, the alphabetically first
 * of the nodes that can reach each other.
 */
final class AlertService {
    /**
     * How long after startup the node waits to catch up with the cluster log. After that, it
     * evaluates its local view even if the view is stale.
     */
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofMinutes(1);

    private static final Duration HEARTBEAT_INTERVAL = Duration.ofMinutes(1);
    private static final Logger LOG = LoggerFactory.getLogger(AlertService.class);

    private final ClusterReader reader;
    private final ServerName self;
    private final BooleanSupplier isLeader;
    private final Clock clock;
    private final DeliveredAlerts delivered;
    private final List<AlertOutbox> outboxes;
    private final List<AlertChannel> channels = new ArrayList<>();
    private final List<PeriodicTask> tasks = new ArrayList<>();
    private final TimeMark startedAt = TimeMark.now();
    private boolean isReady; // Accessed only by the evaluation thread.
    private volatile AlertTracker tracker;

    /**
     * Creates the service.
     *
     * @param heartbeatUrl empty to send no heartbeats
     */
    AlertService(
            ClusterReader reader,
            ServerName self,
            BooleanSupplier isLeader,
            Clock clock,
            AlertTransports transports,
            String heartbeatUrl,
            Path dataDir) {
        this.reader = reader;
        this.self = self;
        this.isLeader = isLeader;
        this.clock = clock;
        delivered = new DeliveredAlerts(dataDir);
        tracker = AlertTracker.restore(delivered.read());
        outboxes =
                transports.destinations().stream()
                        .map(destination ->
                                new AlertOutbox(
                                        destination,
                                        () ->
                                                testAlert(
                                                        "Alert delivery by %s from %s is working again."
                                                                .formatted(
                                                                        destination.name(), self)),
                                        System::nanoTime))
                        .toList();
        outboxes.stream()
                .filter(outbox -> tracker.trackedIds().contains(outbox.problemId(self)))
                .forEach(AlertOutbox::markFailing);
        channels.addAll(outboxes);
        BooleanSupplier isLeaderWithQuorum = () -> isLeader.getAsBoolean() && reader.isCurrent();
        if (transports.webhook().isMonitor()) {
            channels.add(
                    new HeartbeatChannel(
                            "webhook",
                            () ->
                                    transports
                                            .webhook()
                                            .statusPayload(
                                                    tracker.openAlerts().stream()
                                                            .filter(alert ->
                                                                    alert.concern().needsAttention()
                                                                            || !alert.concern()
                                                                                    .downVms()
                                                                                    .isEmpty())
                                                            .toList()),
                            isLeaderWithQuorum,
                            HEARTBEAT_INTERVAL));
        }
        if (!heartbeatUrl.isEmpty()) {
            channels.add(
                    new HeartbeatChannel(
                            "heartbeat",
                            () -> WebhookClient.Payload.get(heartbeatUrl),
                            isLeaderWithQuorum,
                            HEARTBEAT_INTERVAL));
        }
        channels.forEach(channel ->
                tasks.add(new PeriodicTask("alert-channel", "send alerts", channel::sendDue)));
        if (!channels.isEmpty()) {
            tasks.add(new PeriodicTask("alerts", "evaluate alerts", this::evaluate));
        }
    }

    List<PeriodicTask> tasks() {
        return List.copyOf(tasks);
    }

    private void evaluate() {
        if (!isReady) {
            // Until this node has read the cluster log, problems would wrongly appear new or
            // resolved.
            isReady = reader.isCurrent() || startedAt.isOlderThan(CATCH_UP_TIMEOUT);
            return;
        }
        var cluster = ClusterObserver.observe(reader);
        var conditions = cluster.conditions();
        var concerns = HealthSummary.of(cluster, conditions).concerns();
        var reportingNodes =
                cluster.nodes().stream()
                        .map(ObservedNode::name)
                        .filter(node -> reader.report(node).isPresent())
                        .collect(toSet());
        var resolution =
                new AlertResolution(
                        cluster,
                        conditions,
                        reader.state(Singletons.BACKUPS),
                        reader.state(Singletons.DRILLS),
                        reportingNodes);
        var update =
                tracker.update(
                        concerns,
                        concern ->
                                resolution
                                        .outcome(concern)
                                        .filter(_ -> !isAboutUntriedChannel(concern)),
                        clock.instant(),
                        senderRole(cluster));
        tracker = update.next();
        for (var alert : update.alerts()) {
            LOG.warn("alert: {}", alert.title());
            // A channel cannot report its own failure.
            outboxes.stream()
                    .filter(outbox ->
                            alert.hasEnded()
                                    || outbox.lastFailure().isEmpty()
                                    || !outbox.problemId(self).equals(alert.concern().id()))
                    .forEach(outbox -> outbox.add(alert));
        }
        var openIds = tracker.trackedIds();
        outboxes.forEach(outbox ->
                outbox.suppressOutdated(
                        openIds,
                        concern -> AlertTracker.isSuperseded(concern, resolution::outcome)));
        var undeliveredIds = undeliveredIds();
        delivered.write(
                tracker.openAlerts().stream()
                        .filter(alert -> !undeliveredIds.contains(alert.concern().id()))
                        .toList());
    }

    private boolean isAboutUntriedChannel(Concern problem) {
        return channels.stream()
                .anyMatch(channel ->
                        channel.isUntried() && channel.problemId(self).equals(problem.id()));
    }

    Set<String> undeliveredIds() {
        return outboxes.stream().flatMap(outbox -> outbox.pendingIds().stream()).collect(toSet());
    }

    /** Returns a problem for each kind of channel whose last attempt failed. */
    List<Concern> problems() {
        var problemsById = new TreeMap<String, Concern>();
        for (var channel : channels) {
            channel.lastFailure()
                    .ifPresent(failure ->
                            problemsById.computeIfAbsent(
                                    channel.problemId(self), id -> deliveryProblem(id, failure)));
        }
        return List.copyOf(problemsById.values());
    }

    private Concern deliveryProblem(String id, DeliveryResult failure) {
        return Concern.notice(
                id,
                Kind.ALERTS,
                "Alert delivery by %s is failing on %s".formatted(failure.channel(), self),
                "Belay keeps retrying. Last error: " + AlertText.toSingleLine(failure.error()),
                "Fix the receiver or the belay.alerts settings in belay.conf. Then run on %s: belay alert test"
                        .formatted(self));
    }

    private AlertTracker.SenderRole senderRole(ObservedCluster cluster) {
        return AlertSenderElection.senderRole(
                self,
                reader.isCurrent(),
                isLeader.getAsBoolean(),
                reader.nodes().stream().filter(NodeInfo::reachable).map(NodeInfo::name).toList(),
                cluster.nodes().stream()
                        .flatMap(node -> reader.report(node.name()).stream())
                        .anyMatch(NodeReport::hasUndeliveredAlerts));
    }

    /** Sends a test alert through all channels in parallel, and waits for the results. */
    List<DeliveryResult> test() {
        var alert =
                testAlert("This test was requested on %s. No action is needed.".formatted(self));
        var attempts =
                channels.stream()
                        .map(channel ->
                                CompletableFuture.supplyAsync(
                                        () -> channel.test(alert), Thread::startVirtualThread))
                        .toList();
        return attempts.stream().map(CompletableFuture::join).toList();
    }

    private Alert testAlert(String explanation) {
        var now = clock.instant();
        return new Alert(
                Alert.Transition.OPENED,
                new Concern(
                        "test",
                        Kind.ACCESS,
                        Urgency.NONE,
                        Optional.of(now),
                        "Belay test alert",
                        explanation,
                        "",
                        List.of(),
                        List.of()),
                now);
    }
}
