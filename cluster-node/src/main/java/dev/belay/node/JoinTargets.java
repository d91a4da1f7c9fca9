package dev.belay.node;

import dev.belay.cluster.liveness.MemberFinder.Peer;
import dev.belay.cluster.liveness.MemberFinder.State;
import dev.belay.model.ServerName;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Chooses the node that a starting node asks for admission. */
final class JoinTargets {
    /** Pekko ignores the reply of any node but the last one asked, so each gets time to reply. */
    static final int ATTEMPTS_PER_TARGET = 10;

    private static final int ATTEMPTS_PER_GUESS = 4;

    private final Map<ServerName, Integer> attempts = new HashMap<>();
    private @Nullable ServerName current;

    /**
     * Returns the target of the next attempt.
     *
     * @param includeSilent whether to try nodes whose liveness port may be blocked
     */
    Optional<Peer> next(List<Peer> peers, long newestGeneration, boolean includeSilent) {
        long newest =
                peers.stream().mapToLong(Peer::generation).reduce(newestGeneration, Math::max);
        var target =
                peers.stream()
                        .filter(peer ->
                                switch (peer.state()) {
                                    case MEMBER -> peer.generation() == newest;
                                    case UNKNOWN -> true;
                                    case SILENT -> includeSilent;
                                    case STARTING -> false;
                                })
                        .min(
                                Comparator.comparing((Peer peer) -> peer.state() == State.SILENT)
                                        .thenComparingInt(this::completedTurns)
                                        .thenComparing(Peer::state)
                                        .thenComparing(
                                                peer -> !peer.node().name().equals(current)));
        target.ifPresent(peer -> {
            current = peer.node().name();
            attempts.merge(peer.node().name(), 1, Integer::sum);
        });
        return target;
    }

    private int completedTurns(Peer peer) {
        return attempts.getOrDefault(peer.node().name(), 0)
                / (peer.state() == State.MEMBER ? ATTEMPTS_PER_TARGET : ATTEMPTS_PER_GUESS);
    }
}
