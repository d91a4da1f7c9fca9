package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Lists the cluster's nodes and identifies the local node. The list is either configured statically
 * or read from the cluster log. In the latter case it can {@link #update change} at any time, so
 * callers must not cache it.
 */
public final class NodeDirectory {
    public enum Role {
        SERVER,
        WITNESS
    }

    /**
     * A cluster node.
     *
     * @param address the address on the cluster network
     * @param api the URL of the admin endpoint, for display
     */
    public record Node(
            ServerName name, Role role, String address, int port, boolean voter, String api) {}

    private final ServerName self;
    private volatile List<Node> nodes;

    public NodeDirectory(ServerName self, List<Node> nodes) {
        this.self = self;
        this.nodes = validatedCopy(self, nodes);
    }

    private static List<Node> validatedCopy(ServerName self, List<Node> nodes) {
        if (nodes.stream().noneMatch(node -> node.name().equals(self))) {
            throw new IllegalArgumentException(
                    "belay.cluster.nodes must include this node, '%s', but only lists %s"
                            .formatted(
                                    self,
                                    nodes.stream().map(node -> node.name().value()).toList()));
        }
        if (nodes.stream().map(Node::name).distinct().count() != nodes.size()) {
            throw new IllegalArgumentException(
                    "Duplicate node names in belay.cluster.nodes: "
                            + nodes.stream().map(node -> node.name().value()).toList());
        }
        return List.copyOf(nodes);
    }

    public void update(List<Node> newNodes) {
        nodes = validatedCopy(self, newNodes);
    }

    public ServerName self() {
        return self;
    }

    public List<Node> nodes() {
        return nodes;
    }

    public Optional<Node> node(ServerName name) {
        return nodes.stream().filter(node -> node.name().equals(name)).findFirst();
    }

    public Node selfNode() {
        return node(self).orElseThrow();
    }

    public Optional<Node> nodeAt(String host) {
        // A loop, because this runs for every member at every beacon tick.
        for (var node : nodes) {
            if (node.address().equals(host)) {
                return Optional.of(node);
            }
        }
        return Optional.empty();
    }

    public List<Node> servers() {
        return nodes.stream().filter(node -> node.role() == Role.SERVER).toList();
    }

    /** The local node always counts as reachable. */
    public List<ServerName> unreachableVoters(Predicate<ServerName> isReachable) {
        return nodes.stream()
                .filter(Node::voter)
                .map(Node::name)
                .filter(name -> !name.equals(self) && !isReachable.test(name))
                .toList();
    }
}
