package dev.belay.persistence.raft;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftConfiguration;

/**
 * The voters that Raft has, and of whom it needs a majority. While they change it needs one of the
 * former voters, too: so whoever is elected has a voter in common with each majority that was
 * counted before.
 *
 * @param logIndex the entry of the log that made them the voters; of two electorates the one with more
 *     is newer
 * @param current the voters' addresses by their Raft ids
 * @param previous the same of those that they replace; empty: no change is under way
 */
record VoterConfiguration(long logIndex, Map<String, String> current, Map<String, String> previous) {
    VoterConfiguration {
        current = Map.copyOf(current);
        previous = Map.copyOf(previous);
    }

    /** Voters that are not about to change. */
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

    /** Whether those that are meant are enough to decide something. Nobody is no majority. */
    boolean isMajority(Predicate<String> isCounted) {
        return isMajority(current.keySet(), isCounted)
                && (previous.isEmpty() || isMajority(previous.keySet(), isCounted));
    }

    private static boolean isMajority(Set<String> voters, Predicate<String> isCounted) {
        return voters.stream().filter(isCounted).count() > voters.size() / 2;
    }

    /** All who have a say, by their ids. */
    Set<String> allVoterIds() {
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
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue, (address, _) -> address));
    }
}
