package dev.belay.feature.status;

import dev.belay.admin.ServerQueries;
import dev.belay.feature.NodeContext;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import dev.belay.replica.LoadHistory;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Copies the load samples of the next server by name, so that they survive its failure. */
record LoadCopier(NodeContext node, LoadHistory history) {
    /** Short enough to see every sample. */
    private static final Duration INTERVAL = LoadHistory.SAMPLE_INTERVAL.dividedBy(2);

    PeriodicTask task() {
        return new PeriodicTask(
                "load-copies", "copy another server's load", INTERVAL, () -> INTERVAL, this::copy);
    }

    private void copy() {
        var source = nextAfter(node.settings().self().name(), node.servers().reachableServers());
        Await.result(
                        node.servers()
                                .askEach(
                                        source.stream().toList(),
                                        ServerQueryHandler.GetLatestLoad::new,
                                        ServerQueries.DEFAULT_TIMEOUT))
                .forEach((server, reply) -> history.addCopies(server, reply.samples()));
    }

    static Optional<ServerName> nextAfter(ServerName self, List<ServerName> servers) {
        return servers.stream()
                .filter(server -> !server.equals(self))
                .min(
                        Comparator.comparing((ServerName server) ->
                                        server.value().compareTo(self.value()) < 0)
                                .thenComparing(ServerName::value));
    }
}
