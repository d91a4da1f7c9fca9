package dev.belay.decision.alert;

import dev.belay.model.ServerName;
import java.util.Collection;

/**
 * Decides which node sends alerts. The sender is normally the Raft leader. Without a quorum, it is
 * the first reachable node in alphabetical order.
 */
public final class AlertSenderElection {
    private AlertSenderElection() {}

    /**
     * Returns this node's role in sending alerts.
     *
     * @param isViewCurrent whether this node's view of the cluster is up to date, which requires a
     *     quorum
     * @param reachableNodes the other nodes that this node can reach
     * @param anyUndelivered whether any node reports alerts that it has not delivered yet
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
