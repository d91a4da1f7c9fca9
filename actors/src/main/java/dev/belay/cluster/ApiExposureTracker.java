package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;

/**
 * Which nodes' APIs answer anybody who reaches them, as each says of itself over its {@link
 * LivenessPort}. For people: nothing is decided by it.
 */
public final class ApiExposureTracker extends PeerPoller<Boolean> {
    private volatile boolean localApiOpen;

    /**
     * @param livenessPort that of the other nodes' lifelines
     * @param localApiOpen whether this node's API answers anybody
     */
    public ApiExposureTracker(NodeDirectory directory, int livenessPort, boolean localApiOpen) {
        super(directory, livenessPort, LivenessPort.API_ACCESS_REQUEST, EvictionPolicy.IF_UNREACHABLE_OR_INVALID);
        this.localApiOpen = localApiOpen;
    }

    public void setLocalApiOpen(boolean isOpen) {
        localApiOpen = isOpen;
    }

    /**
     * Whether that node's API answers anybody; empty: the node does not answer, or is too old to
     * know.
     */
    public Optional<Boolean> isOpen(ServerName node) {
        return node.equals(directory.self()) ? Optional.of(localApiOpen) : cached(node);
    }

    @Override
    Optional<Boolean> onReply(ServerName peer, String reply, Duration roundTrip) {
        boolean isOpen = reply.equals(LivenessPort.API_OPEN_REPLY);
        return isOpen || reply.equals(LivenessPort.API_PROTECTED_REPLY) ? Optional.of(isOpen) : Optional.empty();
    }
}
