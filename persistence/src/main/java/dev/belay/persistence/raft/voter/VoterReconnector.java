package dev.belay.persistence.raft.voter;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;

/**
 * Replaces the connection to any voter that has been unresponsive for a while. Neither Ratis nor
 * gRPC does this.
 *
 * <p>A machine that loses power does not close its connections. After it reboots, a dead connection
 * is detected only by the next TCP retransmission. After a long outage, retransmissions are up to
 * two minutes apart, so the rebooted voter could wait that long for the leader.
 */
final class VoterReconnector {
    /**
     * Must exceed the time that {@link RatisConfig} gives a follower to acknowledge snapshot
     * chunks.
     */
    private static final Duration NO_RESPONSE_TIMEOUT = Duration.ofSeconds(5);

    private final RaftServer server;
    private final Set<RaftPeerId> reconnectingVoters = ConcurrentHashMap.newKeySet();

    /** Empty until the first poll, so that startup does not count as time without a leader. */
    private Optional<TimeMark> leaderLastSeen = Optional.empty();

    VoterReconnector(RaftServer server) {
        this.server = server;
    }

    /** Replaces unresponsive connections. Call this periodically, from one thread at a time. */
    void poll() throws IOException {
        var division = server.getDivision(RatisConfig.groupId(server));
        var info = division.getInfo();
        if (info.getLeaderId() != null || leaderLastSeen.isEmpty()) {
            leaderLastSeen = Optional.of(TimeMark.now());
        }
        var role = info.getRoleInfoProto();
        if (role.hasLeaderInfo()) {
            role.getLeaderInfo().getFollowerInfoList().stream()
                    .filter(voter ->
                            voter.getLastRpcElapsedTimeMs() > NO_RESPONSE_TIMEOUT.toMillis())
                    .map(voter -> RaftPeerId.valueOf(voter.getId().getId()))
                    .forEach(this::reconnect);
        } else if (leaderLastSeen.orElseThrow().isOlderThan(NO_RESPONSE_TIMEOUT)) {
            // Elections may be failing because of dead connections to rebooted voters.
            otherVoters(division).forEach(this::reconnect);
        }
    }

    private List<RaftPeerId> otherVoters(RaftServer.Division division) {
        var otherVoters = new ArrayList<RaftPeerId>();
        division.getRaftConf().getCurrentPeers().forEach(peer -> otherVoters.add(peer.getId()));
        otherVoters.remove(server.getId());
        return otherVoters;
    }

    /**
     * Makes Ratis reconnect to a voter by reporting a connection error. Closing the old connection
     * takes seconds, and Ratis keeps using it meanwhile. The delay before the next reconnect starts
     * only after the close, so that the new connection gets the full timeout to respond.
     */
    private void reconnect(RaftPeerId voter) {
        if (reconnectingVoters.add(voter)) {
            Thread.ofVirtual()
                    .name("journal-link-" + voter)
                    .start(() -> {
                        try {
                            server.getServerRpc()
                                    .handleException(
                                            voter,
                                            new IOException(voter + " is not responding"),
                                            true);
                            Thread.sleep(NO_RESPONSE_TIMEOUT);
                        } catch (InterruptedException e) {
                            Thread.currentThread().interrupt();
                        } finally {
                            reconnectingVoters.remove(voter);
                        }
                    });
        }
    }
}
