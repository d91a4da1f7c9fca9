package dev.belay.server;

import dev.belay.model.ReplicaId;
import dev.belay.model.WireName;
import dev.belay.replica.PairHeartbeats;

/**
 * The wire format of {@link PairHeartbeats} messages in cluster version 1. A node of Belay 0.4.0
 * sends them after it starts, until it has read the cluster version. They are addressed to {@link
 * ServerNode}, which converts and forwards them. This build never sends them.
 */
public final class LegacyPairMessages {
    private LegacyPairMessages() {}

    /**
     * A heartbeat that also reports whether its sender is {@code receiving} the recipient's
     * heartbeats.
     */
    public record LegacyHeartbeat(
            ReplicaId from, ReplicaId to, @WireName("hears") boolean receiving)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.Heartbeat(from, to, receiving);
        }
    }

    public record LegacyPeerRestarting(ReplicaId from, ReplicaId to)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.PeerRestarting(from, to);
        }
    }

    /** Asks the other replica of a lockstep pair for permission to keep running. */
    public record LegacyDeadlineExtensionRequest(
            ReplicaId from, ReplicaId to, @WireName("asked") long requestedAtNanos)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.DeadlineExtensionRequest(from, to, requestedAtNanos);
        }
    }

    public record LegacyDeadlineExtensionGranted(
            ReplicaId from, ReplicaId to, @WireName("asked") long requestedAtNanos)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.DeadlineExtensionGranted(from, to, requestedAtNanos);
        }
    }
}
