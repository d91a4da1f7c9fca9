package dev.belay.decision.server;

import dev.belay.decision.server.Presence.ConnectResult;
import java.util.Collection;

/**
 * Tells a node that is cut off from one that has lost a server. It misses the servers one after the
 * other, so that the first looks like a single loss. A doubt that it tried to store then could
 * arrive when the cut is over, and take the lease from a server that was never away (safety.md 13).
 */
public final class Isolation {
    private Isolation() {}

    /**
     * @param hearsQuorum whether the journal has one for this node
     * @param servers what this node has seen of each server. Their processes are missed sooner than
     *     their heartbeats
     */
    public static boolean isCutOff(boolean hearsQuorum, Collection<Presence> servers) {
        return !hearsQuorum
                && servers.stream().allMatch(one -> one.node().result() == ConnectResult.SILENT);
    }
}
