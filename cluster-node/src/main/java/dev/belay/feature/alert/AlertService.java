package dev.belay.feature.alert;

import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.config.MailAccount;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.alert.AlertSenderElection;
import dev.belay.decision.alert.AlertTracker;
import dev.belay.decision.alert.ResolutionChecker;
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
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Evaluates the cluster's concerns (problems) every second, and sends alerts if this node is the
 * designated sender. The sender is normally the Raft leader. A node that is cut off from the quorum
 * sends alerts if its name sorts first among the nodes that it can reach.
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
    private final DeliveredAlerts deliveredAlerts;

    private final List<AlertChannel> channels = new CopyOnWriteArrayList<>();
    private final Function<MailAccount, AlertMailer> mailers;
    private final ActivityForwarder.Source activity;

    /**
     * The channels that are stored in the cluster, with the tasks that send their alerts. Guarded
     * by this.
     */
    private final Map<AlertReceivers.Receiver, Map<AlertChannel, PeriodicTask>> storedChannels =
            new HashMap<>();

    private final List<PeriodicTask> tasks = new ArrayList<>();
    private final TimeMark startedAt = TimeMark.now();
    private boolean isCatchUpWaitOver; // Accessed only by the evaluation thread.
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
            Function<MailAccount, AlertMailer> mailers,
            ActivityForwarder.Source activity,
            String heartbeatUrl,
            Path dataDir) {
        this.reader = reader;
        this.self = self;
        this.isLeader = isLeader;
        this.clock = clock;
        deliveredAlerts = new DeliveredAlerts(dataDir);
        tracker = deliveredAlerts.read(self);
        this.mailers = mailers;
        this.activity = activity;
        addChannels(transports, "");
        if (!heartbeatUrl.isEmpty()) {
            channels.add(
                    new HeartbeatChannel(
                            "heartbeat",
                            () -> WebhookClient.Payload.httpGet(heartbeatUrl),
                            this::isLeaderWithQuorum,
                            HEARTBEAT_INTERVAL));
        }
        channels.forEach(channel -> tasks.add(senderTask(channel)));
        tasks.add(new PeriodicTask("alerts", "evaluate alerts", this::evaluate));
    }

    private static PeriodicTask senderTask(AlertChannel channel) {
        return new PeriodicTask("alert-channel", "send alerts", channel::sendDueMessages);
    }

    private boolean isLeaderWithQuorum() {
        return isLeader.getAsBoolean() && reader.isCaughtUp();
    }

    /** Returns the new channels. The suffix becomes part of their names. */
    private List<AlertChannel> addChannels(AlertTransports transports, String suffix) {
        var newOutboxes =
                transports.destinations().stream()
                        .map(destination -> destination.withSuffix(suffix))
                        .map(destination ->
                                new AlertOutbox(
                                        destination,
                                        () ->
                                                newTestAlert(
                                                        "Alert delivery by %s from %s is working again."
                                                                .formatted(
                                                                        destination.name(), self)),
                                        System::nanoTime))
                        .toList();
        newOutboxes.stream()
                .filter(outbox -> trackedConcernIds().contains(outbox.failureConcernId(self)))
                .forEach(AlertOutbox::markFailing);
        var added = new ArrayList<AlertChannel>(newOutboxes);
        if (transports.webhook().expectsPeriodicStatus()) {
            added.add(
                    new HeartbeatChannel(
                            "webhook" + suffix,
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
                            this::isLeaderWithQuorum,
                            HEARTBEAT_INTERVAL));
        }
        channels.addAll(added);
        return added;
    }

    /** Starts and stops channels to match those that are stored in the cluster. */
    private synchronized void updateStoredChannels() {
        var receivers =
                reader.state(Singletons.ALERT_RECEIVERS).all().stream()
                        .map(AlertReceivers.Receiver::settings)
                        .toList();
        var undeliveredByName = new HashMap<String, Set<Alert>>();
        Map.copyOf(storedChannels)
                .forEach((receiver, senders) -> {
                    if (!receivers.contains(receiver)) {
                        storedChannels.remove(receiver);
                        undeliveredByName.put(receiver.name(), stopChannels(senders));
                    }
                });
        for (var receiver : receivers) {
            if (!storedChannels.containsKey(receiver)) {
                var undelivered = undeliveredByName.getOrDefault(receiver.name(), Set.of());
                storedChannels.put(receiver, startChannels(receiver, undelivered));
            }
        }
    }

    /** Returns the alerts that the channels have not delivered. */
    private Set<Alert> stopChannels(Map<AlertChannel, PeriodicTask> senders) {
        var undelivered = new LinkedHashSet<Alert>();
        senders.forEach((channel, task) -> {
            task.close();
            channels.remove(channel);
            if (channel instanceof AlertOutbox outbox) {
                undelivered.addAll(outbox.queuedAlerts());
            }
        });
        return undelivered;
    }

    private Map<AlertChannel, PeriodicTask> startChannels(
            AlertReceivers.Receiver receiver, Set<Alert> undelivered) {
        var senders = new HashMap<AlertChannel, PeriodicTask>();
        var transports = AlertTransports.of(receiver, mailers, self);
        for (var channel : addChannels(transports, ":" + receiver.name())) {
            if (channel instanceof AlertOutbox outbox) {
                undelivered.forEach(outbox::add);
            }
            senders.put(channel, senderTask(channel));
        }
        if (receiver instanceof AlertReceivers.SyslogReceiver syslog && syslog.sendsActivity()) {
            var forwarder =
                    new ActivityForwarder(
                            syslog,
                            self,
                            activity,
                            () -> reader.state(Singletons.ALERT_RECEIVERS),
                            this::isLeaderWithQuorum);
            channels.add(forwarder);
            senders.put(forwarder, forwarder.createTask());
        }
        senders.values().forEach(PeriodicTask::start);
        return senders;
    }

    /** Returns the channels that queue alerts, as opposed to those that only send heartbeats. */
    private Stream<AlertOutbox> outboxes() {
        return channels.stream().filter(AlertOutbox.class::isInstance).map(AlertOutbox.class::cast);
    }

    List<PeriodicTask> tasks() {
        return List.copyOf(tasks);
    }

    void evaluate() {
        if (!isCatchUpWaitOver) {
            // Until this node has read the cluster log, concerns would wrongly appear new or
            // resolved.
            isCatchUpWaitOver = reader.isCaughtUp() || startedAt.isOlderThan(CATCH_UP_TIMEOUT);
            return;
        }
        updateStoredChannels();
        if (channels.isEmpty()) {
            // A channel that is added much later must not hear about old problems. A node that
            // has not caught up may only be missing the stored channels.
            if (reader.isCaughtUp() && !trackedConcernIds().isEmpty()) {
                tracker = AlertTracker.restore(List.of());
                deliveredAlerts.writeAsync(List.of(), Set.of());
            }
            return;
        }
        var cluster = ClusterObserver.observe(reader);
        var conditions = cluster.vmConditions();
        var exclusion = reader.exclusion();
        var concerns =
                exclusion
                        .map(List::of)
                        .orElseGet(
                                () -> forAlerts(HealthSummary.of(cluster, conditions).concerns()));
        var reportingNodes =
                cluster.nodes().stream()
                        .map(ObservedNode::name)
                        .filter(node -> reader.latestReportOf(node).isPresent())
                        .collect(toSet());
        var checker =
                new ResolutionChecker(
                        cluster,
                        conditions,
                        reader.state(Singletons.BACKUP_PLANS),
                        reader.state(Singletons.DRILL_PLAN),
                        reportingNodes);
        for (var node : reportingNodes) {
            tracker =
                    tracker.withSender(
                            node,
                            reader.latestReportOf(node)
                                    .map(NodeReport::sentAlerts)
                                    .orElse(Set.of()));
        }
        var update =
                tracker.update(
                        concerns,
                        concern ->
                                checker.outcome(concern)
                                        .filter(_ ->
                                                exclusion.isEmpty()
                                                        && !isAboutUntriedChannel(concern)),
                        clock.instant(),
                        senderRole(cluster),
                        new AlertTracker.Nodes(self, reachableNodes()));
        tracker = update.next();
        for (var alert : update.alerts()) {
            LOG.warn("alert: {}", alert.title());
            // Do not send the alert about a channel's failure through that same channel.
            outboxes()
                    .filter(outbox ->
                            alert.isResolution()
                                    || outbox.lastFailure().isEmpty()
                                    || !outbox.failureConcernId(self).equals(alert.concern().id()))
                    .forEach(outbox -> outbox.add(alert));
        }
        var trackedConcernIds = trackedConcernIds();
        outboxes()
                .forEach(outbox ->
                        outbox.suppressOutdated(
                                trackedConcernIds,
                                concern -> AlertTracker.isSuperseded(concern, checker::outcome)));
        saveDeliveredAlerts();
    }

    /**
     * A problem whose resolution is still queued is saved as open, so that a restart sends that
     * again.
     */
    private void saveDeliveredAlerts() {
        var queued = outboxes().flatMap(outbox -> outbox.queuedAlerts().stream()).toList();
        var alerts = new TreeMap<String, Alert>();
        var sentHere = new HashSet<>(sentConcernIds());
        for (var alert : queued) {
            if (alert.isResolution()) {
                alerts.put(
                        alert.concern().id(),
                        new Alert(Alert.Transition.OPENED, alert.concern(), alert.startedAt()));
                sentHere.add(alert.concern().id());
            }
        }
        var undeliveredIds =
                queued.stream()
                        .filter(alert -> !alert.isResolution())
                        .map(alert -> alert.concern().id())
                        .collect(toSet());
        tracker.openAlerts().stream()
                .filter(alert -> !undeliveredIds.contains(alert.concern().id()))
                .forEach(alert -> alerts.put(alert.concern().id(), alert));
        deliveredAlerts.writeAsync(List.copyOf(alerts.values()), sentHere);
    }

    /**
     * Returns whether the concern is about a channel that this node has not tried since startup.
     * The channel may still be failing, so the concern stays open.
     */
    private boolean isAboutUntriedChannel(Concern concern) {
        return channels.stream()
                .anyMatch(channel ->
                        channel.isFirstAttemptPending()
                                && channel.failureConcernId(self).equals(concern.id()));
    }

    /** Without quorum, this node cannot tell who has failed, so it reports only what it sees. */
    private List<Concern> forAlerts(List<Concern> concerns) {
        var quorumLoss =
                concerns.stream().filter(concern -> concern.kind() == Kind.VOTES).findFirst();
        return quorumLoss.isEmpty()
                ? concerns
                : Stream.concat(
                                Stream.of(seenFromHere(quorumLoss.get())),
                                concerns.stream().filter(concern -> concern.kind() == Kind.ALERTS))
                        .toList();
    }

    private Concern seenFromHere(Concern quorumLoss) {
        var silentNodes =
                reader.nodes().stream()
                        .filter(node -> !node.reachable() && !node.name().equals(self))
                        .map(node -> node.name().value())
                        .sorted()
                        .toList();
        var concern =
                quorumLoss.withText(
                        "Node %s has lost quorum".formatted(self),
                        quorumLoss.explanation()
                                + (silentNodes.isEmpty()
                                        ? ""
                                        : " It cannot reach %s."
                                                .formatted(String.join(", ", silentNodes))));
        return reader.state(Singletons.SHUTDOWN).keepsVmsStopped()
                ? concern.asPlanned(concern.urgency())
                : concern;
    }

    Set<String> sentConcernIds() {
        return tracker.sentBy(self);
    }

    Set<String> trackedConcernIds() {
        return tracker.trackedIds();
    }

    Set<String> undeliveredConcernIds() {
        return outboxes().flatMap(outbox -> outbox.pendingConcernIds().stream()).collect(toSet());
    }

    /** Returns a concern for each kind of channel whose last delivery attempt failed. */
    List<Concern> deliveryConcerns() {
        var concernsById = new TreeMap<String, Concern>();
        for (var channel : channels) {
            channel.lastFailure()
                    .ifPresent(failure ->
                            concernsById.computeIfAbsent(
                                    channel.failureConcernId(self),
                                    id -> deliveryConcern(id, failure)));
        }
        return List.copyOf(concernsById.values());
    }

    private Concern deliveryConcern(String id, DeliveryResult failure) {
        return Concern.notice(
                id,
                Kind.ALERTS,
                "Alert delivery by %s is failing on %s".formatted(failure.channel(), self),
                "Belay keeps retrying. Last error: " + AlertText.toSingleLine(failure.error()),
                "Fix the receiver or the channel's settings. Then run on %s: belay alert test"
                        .formatted(self));
    }

    private List<ServerName> reachableNodes() {
        return reader.nodes().stream().filter(NodeInfo::reachable).map(NodeInfo::name).toList();
    }

    private AlertTracker.SenderRole senderRole(ObservedCluster cluster) {
        return AlertSenderElection.senderRole(
                self,
                reader.isCaughtUp(),
                isLeader.getAsBoolean(),
                reachableNodes(),
                cluster.nodes().stream()
                        .flatMap(node -> reader.latestReportOf(node.name()).stream())
                        .anyMatch(NodeReport::hasUndeliveredAlerts));
    }

    /** Sends a test alert through all channels in parallel, and waits for the results. */
    List<DeliveryResult> sendTestAlert() {
        updateStoredChannels();
        var alert =
                newTestAlert("This test was requested on %s. No action is needed.".formatted(self));
        var attempts =
                channels.stream()
                        .map(channel ->
                                CompletableFuture.supplyAsync(
                                        () -> channel.sendTestAlert(alert),
                                        Thread::startVirtualThread))
                        .toList();
        return attempts.stream().map(CompletableFuture::join).toList();
    }

    private Alert newTestAlert(String explanation) {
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
