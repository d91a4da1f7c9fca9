package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;

/**
 * Tracks which nodes' APIs are open, meaning that they accept unauthenticated requests. Each node
 * reports this through its {@link LivenessPort}. The result is used only for display.
 */
public final class ApiExposureTracker extends PeerPoller<Boolean> {
    private volatile boolean localApiOpen;

    public ApiExposureTracker(NodeDirectory directory, int livenessPort, boolean localApiOpen) {
        super(
                directory,
                livenessPort,
                LivenessPort.API_ACCESS_REQUEST,
                EvictionPolicy.IF_UNREACHABLE_OR_INVALID);
        this.localApiOpen = localApiOpen;
    }

    public void setLocalApiOpen(boolean isOpen) {
        localApiOpen = isOpen;
    }

    /**
     * Returns whether the node's API is open, or empty if the node is unreachable or its release
     * does not report this.
     */
    public Optional<Boolean> isApiOpen(ServerName node) {
        return node.equals(nodeDirectory.self()) ? Optional.of(localApiOpen) : cachedValue(node);
    }

    @Override
    Optional<Boolean> onReply(ServerName peer, String reply, Duration roundTrip) {
        boolean isOpen = reply.equals(LivenessPort.API_OPEN_REPLY);
        return isOpen || reply.equals(LivenessPort.API_PROTECTED_REPLY)
                ? Optional.of(isOpen)
                : Optional.empty();
    }
}
