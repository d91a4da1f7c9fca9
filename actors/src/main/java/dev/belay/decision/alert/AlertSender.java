package dev.belay.decision.alert;

import dev.belay.model.ServerName;
import java.util.Collection;

/**
 * Decides which node sends alerts: the Raft leader, or without quorum the first reachable node by
 * name.
 */
public final class AlertSender {
    private AlertSender() {}

    /**
     * @param reachable the other nodes that this node hears
     * @param anyUndelivered whether some node reports alerts that it could not deliver yet
     */
    public static Alerts.Duty duty(
            ServerName self,
            boolean isCurrent,
            boolean isLeader,
            Collection<ServerName> reachable,
            boolean anyUndelivered) {
        boolean sends =
                isCurrent
                        ? isLeader
                        : reachable.stream()
                                .allMatch(node -> node.value().compareTo(self.value()) >= 0);
        if (sends) {
            return Alerts.Duty.SENDS;
        }
        return anyUndelivered ? Alerts.Duty.STANDS_BY : Alerts.Duty.FOLLOWS;
    }
}
