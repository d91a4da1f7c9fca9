package dev.belay.persistence.raft.voter;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftConfiguration;

/**
 * The set of Raft voters. Decisions need a majority of them. During a membership change, a majority
 * of the previous voters is needed too, so that the previous and the new voters cannot decide
 * independently.
 *
 * @param logIndex the index of the log entry that established this configuration; higher is newer
 * @param current the voters' addresses, by Raft ID
 * @param previous the addresses of the previous voters, or empty if no change is in progress
 */
public record VoterConfiguration(
        long logIndex, Map<String, String> current, Map<String, String> previous) {
    public VoterConfiguration {
        current = Map.copyOf(current);
        previous = Map.copyOf(previous);
    }

    /**
     * Returns a configuration with no change in progress. Its log index is -1, because it does not
     * come from the log.
     */
    static VoterConfiguration of(Map<String, String> voters) {
        return new VoterConfiguration(-1, voters, Map.of());
    }

    static VoterConfiguration of(RaftConfiguration raft) {
        return new VoterConfiguration(
                raft.getLogEntryIndex(),
                addresses(raft.getCurrentPeers()),
                addresses(raft.getPreviousPeers()));
    }

    private static Map<String, String> addresses(java.util.Collection<RaftPeer> peers) {
        return peers.stream()
                .collect(
                        Collectors.toMap(
                                peer -> peer.getId().toString(),
                                RaftPeer::getAddress,
                                (address, _) -> address));
    }

    /**
     * Returns whether the voters whose IDs satisfy the predicate form a majority. An empty
     * configuration has no majority.
     */
    boolean isMajority(Predicate<String> isCounted) {
        return isMajority(current.keySet(), isCounted)
                && (previous.isEmpty() || isMajority(previous.keySet(), isCounted));
    }

    private static boolean isMajority(Set<String> voters, Predicate<String> isCounted) {
        return voters.stream().filter(isCounted).count() > voters.size() / 2;
    }

    public Set<String> allVoterIds() {
        var ids = new TreeSet<>(current.keySet());
        ids.addAll(previous.keySet());
        return ids;
    }

    void write(WireWriter out) {
        out.i64(logIndex);
        for (var voters : List.of(current, previous)) {
            out.i32(voters.size());
            voters.forEach((id, address) -> out.text(id).text(address));
        }
    }

    static VoterConfiguration read(WireReader in) {
        return new VoterConfiguration(in.i64(), readVoters(in), readVoters(in));
    }

    private static Map<String, String> readVoters(WireReader in) {
        return in.list(8, () -> Map.entry(in.text(), in.text())).stream()
                .collect(
                        Collectors.toMap(
                                Map.Entry::getKey, Map.Entry::getValue, (address, _) -> address));
    }
}
