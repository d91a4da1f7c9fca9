package dev.belay.persistence.raft;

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
 * Gives connections to other voters up that have been silent for long, so that new ones are made.
 *
 * <p>Neither Ratis nor gRPC does. A machine that lost its power closes no connection, and when it
 * is back only the next repetition of a packet of the old connection learns that nobody knows it.
 * The kernel makes the pause between two of them as long as the machine was away, up to two
 * minutes. So long a voter that is back would hear of no leader.
 */
final class VoterReconnector {
    /** More than a follower takes for the chunks of a snapshot, see {@link RatisConfig}. */
    private static final Duration NO_RESPONSE_TIMEOUT = Duration.ofSeconds(5);

    private final RaftServer server;
    private final Set<RaftPeerId> reconnectingVoters = ConcurrentHashMap.newKeySet();

    /**
     * When this voter last knew a leader. It is empty until the voter takes part, as the time
     * before says nothing.
     */
    private Optional<TimeMark> leaderLastSeen = Optional.empty();

    VoterReconnector(RaftServer server) {
        this.server = server;
    }

    /**
     * Gives up connections that are silent. To be called again and again, by one thread at a time.
     */
    void poll() throws IOException {
        var division = server.getDivision(RatisConfig.GROUP);
        var info = division.getInfo();
        if (info.getLeaderId() != null || leaderLastSeen.isEmpty()) {
            leaderLastSeen = Optional.of(TimeMark.now());
        }
        var role = info.getRoleInfoProto();
        if (role.hasLeaderInfo()) {
            role.getLeaderInfo().getFollowerInfoList().stream()
                    .filter(voter -> voter.getLastRpcElapsedTimeMs() > NO_RESPONSE_TIMEOUT.toMillis())
                    .map(voter -> RaftPeerId.valueOf(voter.getId().getId()))
                    .forEach(this::reconnect);
        } else if (leaderLastSeen.orElseThrow().isOlderThan(NO_RESPONSE_TIMEOUT)) {
            // The voters that are to vote for this one, or for which it is to vote, may be back,
            // too.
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
     * Makes a new connection. It is there at once, but Ratis gives the old one seconds to end, and
     * uses it meanwhile. So the next renewal comes only after that and another silence.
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
