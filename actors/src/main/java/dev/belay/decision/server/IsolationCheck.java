package dev.belay.decision.server;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import java.util.Collection;

/**
 * Distinguishes this node's own isolation from the failure of a server. An isolated node detects
 * the missing servers one at a time, so at first only one server appears to have failed.
 *
 * <p>An isolated node must not try to mark a server as suspect in the cluster log. The entry could
 * be committed after the partition heals, and a healthy server would then lose its permission to
 * run VMs (safety rule 13).
 */
public final class IsolationCheck {
    private IsolationCheck() {}

    /**
     * Returns whether this node can reach neither a quorum nor any server. The check uses
     * connection probes, which detect an unresponsive server sooner than heartbeats do.
     */
    public static boolean isIsolated(boolean hasQuorum, Collection<ServerLiveness> servers) {
        return !hasQuorum
                && servers.stream()
                        .allMatch(server ->
                                server.nodeProbes().result() == ConnectResult.NO_RESPONSE);
    }
}
