package dev.belay.server;

import dev.belay.model.RunRight;
import dev.belay.model.WireName;
import dev.belay.replica.PairHeartbeats;

/**
 * The wire format of {@link PairHeartbeats} messages in cluster version 1. These messages are
 * addressed to {@link ServerNode}, which converts and forwards them.
 */
public final class LegacyPairMessages {
    private LegacyPairMessages() {}

    public record LegacyHeartbeat(RunRight from, RunRight to, @WireName("hears") boolean receiving)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.Heartbeat(from, to, receiving);
        }
    }

    public record LegacyPeerRestarting(RunRight from, RunRight to)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.PeerRestarting(from, to);
        }
    }

    public record LegacyVouchRequest(
            RunRight from, RunRight to, @WireName("asked") long requestedAtNanos)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.VouchRequest(from, to, requestedAtNanos);
        }
    }

    public record LegacyVouchGranted(
            RunRight from, RunRight to, @WireName("asked") long requestedAtNanos)
            implements ServerNode.HeartbeatEnvelope {
        @Override
        public PairHeartbeats.Message content() {
            return new PairHeartbeats.VouchGranted(from, to, requestedAtNanos);
        }
    }

    public static ServerNode.HeartbeatEnvelope of(PairHeartbeats.RemoteMessage message) {
        return switch (message) {
            case PairHeartbeats.Heartbeat(var from, var to, var receiving) ->
                    new LegacyHeartbeat(from, to, receiving);
            case PairHeartbeats.PeerRestarting(var from, var to) ->
                    new LegacyPeerRestarting(from, to);
            case PairHeartbeats.VouchRequest(var from, var to, var requestedAtNanos) ->
                    new LegacyVouchRequest(from, to, requestedAtNanos);
            case PairHeartbeats.VouchGranted(var from, var to, var requestedAtNanos) ->
                    new LegacyVouchGranted(from, to, requestedAtNanos);
        };
    }
}
