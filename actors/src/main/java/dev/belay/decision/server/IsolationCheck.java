package dev.belay.decision.server;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import java.util.Collection;

/**
 * Tells a node that is cut off from one that has lost a server. It misses the servers one after the
 * other, so that the first looks like a single loss. A doubt that it tried to store then could
 * arrive when the cut is over, and take the lease from a server that was never away (safety.md 13).
 */
public final class IsolationCheck {
    private IsolationCheck() {}

    /**
     * @param hasQuorum whether the journal has one for this node
     * @param servers what this node has seen of each server. Their processes are missed sooner than
     *     their heartbeats
     */
    public static boolean isIsolated(boolean hasQuorum, Collection<ServerLiveness> servers) {
        return !hasQuorum
                && servers.stream().allMatch(server -> server.nodeProbes().result() == ConnectResult.SILENT);
    }
}
