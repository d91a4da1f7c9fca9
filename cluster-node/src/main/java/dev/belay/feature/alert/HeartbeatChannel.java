package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.ResolutionChecker;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls a URL periodically while this node is the Raft leader. When the calls stop, an external
 * monitoring service can conclude that no node is able to send alerts.
 */
final class HeartbeatChannel implements AlertChannel {
    private static final Logger LOG = LoggerFactory.getLogger(HeartbeatChannel.class);

    private final String name;
    private final Supplier<WebhookClient.Payload> payloadSupplier;
    private final BooleanSupplier isLeader;
    private final Duration interval;
    private volatile Optional<DeliveryResult> lastFailure = Optional.empty();

    private volatile boolean hasAttempted;

    // The next two fields are accessed only by the thread that calls {@code sendDueMessages}.
    private TimeMark lastCallAt = TimeMark.now();
    private Optional<WebhookClient.Payload> lastPayload = Optional.empty();

    /** Creates the channel. A changed payload is sent without waiting for the interval. */
    HeartbeatChannel(
            String name,
            Supplier<WebhookClient.Payload> payloadSupplier,
            BooleanSupplier isLeader,
            Duration interval) {
        this.name = name;
        this.payloadSupplier = payloadSupplier;
        this.isLeader = isLeader;
        this.interval = interval;
    }

    @Override
    public void sendDueMessages() {
        if (!isLeader.getAsBoolean()) {
            // A follower must not call the URL, because that would mask missing heartbeats from the
            // leader. If this node was the leader and its last call failed, keep reporting that
            // failure until the new leader has had time to call the URL.
            if (lastPayload.isEmpty() || lastCallAt.isOlderThan(interval.multipliedBy(2))) {
                lastFailure = Optional.empty();
            }
            return;
        }
        var currentPayload = Optional.of(payloadSupplier.get());
        if (!currentPayload.equals(lastPayload) || lastCallAt.isOlderThan(interval)) {
            lastCallAt = TimeMark.now();
            lastPayload = currentPayload;
            var _ = callUrl();
        }
    }

    @Override
    public DeliveryResult sendTestAlert(Alert alert) {
        return callUrl();
    }

    private DeliveryResult callUrl() {
        try {
            var result = new DeliveryResult(name, WebhookClient.send(payloadSupplier.get()), "");
            if (!result.error().isEmpty() && lastFailure.isEmpty()) {
                LOG.warn("cannot call the {} URL, will retry: {}", name, result.error());
            }
            lastFailure = Optional.of(result).filter(_ -> !result.error().isEmpty());
            hasAttempted = true;
            return result;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return DeliveryResult.failed(name, "interrupted");
        }
    }

    @Override
    public Optional<DeliveryResult> lastFailure() {
        return lastFailure;
    }

    /** Returns the ID under which the cluster status lists a failure of this channel. */
    @Override
    public String failureConcernId(ServerName node) {
        return ResolutionChecker.HEARTBEAT_ID_PREFIX + name;
    }

    @Override
    public boolean isFirstAttemptPending() {
        return !hasAttempted && isLeader.getAsBoolean();
    }
}
