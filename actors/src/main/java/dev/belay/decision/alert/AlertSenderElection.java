package dev.belay.decision.alert;

import dev.belay.model.ServerName;
import java.util.Collection;

/**
 * Decides which node sends alerts: the Raft leader, or without quorum the first reachable node by
 * name.
 */
public final class AlertSenderElection {
    private AlertSenderElection() {}

    /**
     * @param reachable the other nodes that this node hears
     * @param anyUndelivered whether some node reports alerts that it could not deliver yet
     */
    public static AlertTracker.SenderRole senderRole(
            ServerName self,
            boolean isViewCurrent,
            boolean isLeader,
            Collection<ServerName> reachable,
            boolean anyUndelivered) {
        boolean isSender =
                isViewCurrent
                        ? isLeader
                        : reachable.stream()
                                .allMatch(node -> node.value().compareTo(self.value()) >= 0);
        if (isSender) {
            return AlertTracker.SenderRole.SENDER;
        }
        return anyUndelivered ? AlertTracker.SenderRole.STANDBY : AlertTracker.SenderRole.FOLLOWER;
    }
}
