package dev.belay.feature.server;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.input.FieldReader;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds nodes by the name given in an API request. Lookups throw a {@link ProblemException} if
 * there is no match.
 */
public record NodeLookup(ClusterReader reader) {
    public NodeInfo server(String name) {
        var node = node(name);
        if (!node.role().equals("server")) {
            throw new ProblemException(
                    Code.SERVER_NOT_FOUND,
                    "Node '%s' is a witness and does not run VMs.".formatted(name),
                    "Specify a server. List servers: belay server list, or GET /api/v1/servers.");
        }
        return node;
    }

    /** An operator must still be able to confirm that such a server is off. */
    Optional<NodeInfo> awaitedFormerServer(String name) {
        return reader.awaitedFormerServers().stream()
                .filter(server -> server.name().value().equals(name))
                .findFirst();
    }

    NodeInfo node(String name) {
        return nodes().filter(node -> node.name().value().equals(name))
                .findFirst()
                .orElseThrow(() ->
                        new ProblemException(
                                Code.SERVER_NOT_FOUND,
                                "There is no server or witness named '%s' in the cluster."
                                        .formatted(FieldReader.toDisplayText(name)),
                                "Cluster nodes: "
                                        + String.join(
                                                ", ",
                                                nodes().map(node -> node.name().value()).toList())
                                        + "."));
    }

    Stream<NodeInfo> nodes() {
        return reader.nodes().stream().sorted(Comparator.comparing(node -> node.name().value()));
    }
}
