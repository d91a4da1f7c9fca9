package dev.belay.decision.alert;

import dev.belay.model.ServerName;
import java.util.Collection;

/**
 * Decides which node sends alerts. The sender is normally the Raft leader. Without a quorum, the
 * sender is the first reachable node in alphabetical order.
 */
public final class AlertSenderElection {
    private AlertSenderElection() {}

    /**
     * Returns this node's role in sending alerts. A node that is not the sender is either a
     * FOLLOWER or a STANDBY. A FOLLOWER treats due alerts as sent. A STANDBY treats them as unsent.
     *
     * @param isViewCurrent whether this node's view of the cluster is up to date, which requires a
     *     quorum
     * @param anyUndelivered whether any node has alerts that it has not delivered yet
     */
    public static AlertTracker.SenderRole senderRole(
            ServerName self,
            boolean isViewCurrent,
            boolean isLeader,
            Collection<ServerName> reachableNodes,
            boolean anyUndelivered) {
        boolean isSender =
                isViewCurrent
                        ? isLeader
                        : reachableNodes.stream()
                                .allMatch(node -> node.value().compareTo(self.value()) >= 0);
        if (isSender) {
            return AlertTracker.SenderRole.SENDER;
        }
        return anyUndelivered ? AlertTracker.SenderRole.STANDBY : AlertTracker.SenderRole.FOLLOWER;
    }
}
