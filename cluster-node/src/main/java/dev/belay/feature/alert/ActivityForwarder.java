package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.alert.ForwardedActivity;
import dev.belay.decision.alert.ResolutionChecker;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.ActivityBacklog;
import dev.belay.decision.task.TaskState;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;

/**
 * Sends the activity log to a syslog receiver while this node leads. The position is stored after
 * the delivery, so a change of leader may repeat entries, but skips none.
 */
final class ActivityForwarder implements AlertChannel {
    /** Also limits the events that record the position. */
    private static final Duration INTERVAL = Duration.ofSeconds(5);

    private static final int BATCH_SIZE = 200;

    /**
     * The cluster's side of the forwarding.
     *
     * @param since returns the entries from an ID on, or empty while they are still being read
     */
    record Source(
            LongFunction<Optional<ActivityBacklog>> since,
            Consumer<AlertReceivers.RecordForwarding> record) {}

    private final String name;
    private final String channel;
    private final SyslogSender sender;
    private final Source source;
    private final Supplier<AlertReceivers> receivers;
    private final BooleanSupplier isLeader;

    /**
     * Ahead of the stored position until that has reached this node. Only the task's thread uses
     * it.
     */
    private ForwardedActivity sent = ForwardedActivity.NONE;

    private volatile Optional<DeliveryResult> lastFailure = Optional.empty();
    private volatile boolean hasAttempted;

    ActivityForwarder(
            AlertReceivers.SyslogReceiver receiver,
            ServerName self,
            Source source,
            Supplier<AlertReceivers> receivers,
            BooleanSupplier isLeader) {
        name = receiver.name();
        channel = "activity:" + name;
        sender = new SyslogSender(receiver, self);
        this.source = source;
        this.receivers = receivers;
        this.isLeader = isLeader;
    }

    PeriodicTask createTask() {
        return new PeriodicTask(
                "activity-forwarder",
                "forward the activity log",
                Duration.ZERO,
                () -> INTERVAL,
                this::sendDueMessages);
    }

    @Override
    public void sendDueMessages() {
        var stored = receivers.get().forwardedTo(name);
        if (!isLeader.getAsBoolean() || stored.isEmpty()) {
            lastFailure = Optional.empty();
            hasAttempted = false;
            return;
        }
        if (stored.get().isAfter(sent)) {
            sent = stored.get();
        }
        source.since().apply(sent.oldestNeededId()).ifPresent(this::send);
        if (sent.isAfter(stored.get())) {
            source.record().accept(new AlertReceivers.RecordForwarding(name, sent));
        }
    }

    private void send(ActivityBacklog backlog) {
        hasAttempted = true;
        var ids = backlog.entries().stream().map(Activity::id).collect(Collectors.toSet());
        sent =
                new ForwardedActivity(
                        sent.lastId(),
                        sent.unfinishedIds().stream().filter(ids::contains).toList());
        var due =
                backlog.entries().stream()
                        .filter(entry -> sent.isDue(entry.id(), isRunning(entry)))
                        .toList();
        if (due.isEmpty()) {
            lastFailure = Optional.empty();
            return;
        }
        if (sent.lastId() > 0
                && sent.lastId() < backlog.completeFrom()
                && !deliver(
                        List.of(
                                SyslogMessage.aboutActivity(
                                        "Entries from ID %d to %d may be missing, because the activity log no longer has them all."
                                                .formatted(
                                                        sent.lastId() + 1, backlog.completeFrom()),
                                        Instant.now())))) {
            return;
        }
        for (var batch : due.stream().gather(Gatherers.windowFixed(BATCH_SIZE)).toList()) {
            if (!deliver(batch.stream().map(SyslogMessage::of).toList())) {
                return;
            }
            batch.forEach(entry -> sent = sent.afterSending(entry.id(), isRunning(entry)));
        }
    }

    private static boolean isRunning(Activity entry) {
        return entry.result() == TaskState.RUNNING;
    }

    private boolean deliver(List<SyslogMessage> messages) {
        var result = sender.send(channel, messages);
        lastFailure = Optional.of(result).filter(_ -> !result.error().isEmpty());
        return result.error().isEmpty();
    }

    @Override
    public DeliveryResult sendTestAlert(Alert alert) {
        return sender.send(
                channel,
                List.of(SyslogMessage.aboutActivity(AlertText.oneLine(alert), Instant.now())));
    }

    @Override
    public Optional<DeliveryResult> lastFailure() {
        return lastFailure;
    }

    /** As with a heartbeat, the failure belongs to whichever node leads. */
    @Override
    public String failureConcernId(ServerName node) {
        return ResolutionChecker.HEARTBEAT_ID_PREFIX + channel;
    }

    @Override
    public boolean isFirstAttemptPending() {
        return !hasAttempted && isLeader.getAsBoolean();
    }
}
