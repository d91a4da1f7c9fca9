package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.model.ServerName;
import java.util.Optional;

/**
 * A way to deliver alerts, such as mail or a webhook. A channel tracks whether its last delivery
 * succeeded.
 */
interface AlertChannel {
    /**
     * Sends all messages that are due. This method is called every second, on a dedicated thread.
     */
    void sendDueMessages();

    /** Makes one immediate delivery attempt. */
    DeliveryResult sendTestAlert(Alert alert);

    /** Returns the result of the last attempt if that attempt failed. */
    Optional<DeliveryResult> lastFailure();

    /**
     * Returns the ID of the warning (a "concern") that the cluster status shows while this channel
     * is failing on the given node.
     */
    String failureConcernId(ServerName node);

    default boolean isFirstAttemptPending() {
        return false;
    }
}
