package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Finds the nodes through which this one can join the cluster. Pekko's search for seed nodes is
 * unsuitable: each attempt makes every member compare configurations, which overwhelms a slow one.
 */
public final class MemberFinder {
    private static final String REQUEST = LivenessPort.PROTOCOL + " member";

    /** In order of preference as the target of a join. */
    public enum State {
        MEMBER,
        /** The node responds, but its release does not tell. */
        UNKNOWN,
        SILENT,
        STARTING
    }

    public record Peer(NodeDirectory.Node node, State state, long generation) {
        static Peer of(NodeDirectory.Node node, long generation) {
            return new Peer(node, generation > 0 ? State.MEMBER : State.STARTING, generation);
        }
    }

    private final NodeDirectory nodes;
    private final Beacons beacons;
    private final int port;
    private final Map<ServerName, Peer> replies = new ConcurrentHashMap<>();
    private final Set<ServerName> pending = ConcurrentHashMap.newKeySet();

    public MemberFinder(NodeDirectory nodes, Beacons beacons, int livenessPort) {
        this.nodes = nodes;
        this.beacons = beacons;
        this.port = livenessPort;
    }

    /** Tells other nodes which generation this one has joined, or 0. */
    public static void answerOn(LivenessPort port, LongSupplier generation) {
        port.register(REQUEST, _ -> REQUEST + " " + generation.getAsLong());
    }

    /**
     * Returns what is known about the other nodes, and asks those without beacons in the
     * background.
     */
    public List<Peer> peers() {
        return nodes.nodes().stream()
                .filter(node -> !node.name().equals(nodes.self()))
                .map(this::describe)
                .toList();
    }

    private Peer describe(NodeDirectory.Node node) {
        var summary = beacons.summaryOf(node.name());
        if (summary.isPresent()) {
            replies.remove(node.name());
            return Peer.of(node, summary.get().generation());
        }
        if (pending.add(node.name())) {
            Thread.startVirtualThread(() -> {
                replies.put(node.name(), ask(node));
                pending.remove(node.name());
            });
        }
        return replies.getOrDefault(node.name(), new Peer(node, State.SILENT, 0));
    }

    private Peer ask(NodeDirectory.Node node) {
        try {
            var reply = LivenessPortClient.query(node, port, REQUEST, 2000);
            return reply.matches(REQUEST + " \\d{1,18}")
                    ? Peer.of(node, Long.parseLong(reply.substring(REQUEST.length() + 1)))
                    : new Peer(node, State.UNKNOWN, 0);
        } catch (IOException _) {
            return new Peer(node, State.SILENT, 0);
        }
    }
}
