package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.model.ServerName;
import java.util.Optional;

/** A destination for alerts that remembers whether it works. */
interface AlertChannel {
    /** Sends what is due. Called each second, on a thread of its own. */
    void sendDue();

    /** Tries the channel once, now. */
    DeliveryResult test(Alert alert);

    /** Returns the last attempt, if it failed. */
    Optional<DeliveryResult> lastFailure();

    /** Returns the ID under which a failure on this node is listed. */
    String problemId(ServerName node);

    /** Whether its first attempt is still to come, so nobody knows if it works. */
    default boolean isUntried() {
        return false;
    }
}
