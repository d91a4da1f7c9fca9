package dev.belay.feature.server;

import dev.belay.http.Handlers;
import dev.belay.http.ApiContext;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import dev.belay.server.ServerDesk;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /bridges}: the networks that VMs can be attached to. */
record BridgeResource(ApiContext api) implements Resource {
    private static final int SINCE = 3;

    private record Bridge(String name, List<String> servers) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listBridges", this::list);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        List<ServerName> asked =
                api.reader().version() < SINCE ? List.of() : api.servers().reachable();
        var answers =
                Handlers.await(
                        api.servers()
                                .askEach(
                                        asked, ServerDesk.ListBridges::new, Duration.ofSeconds(1)));
        var servers = new TreeMap<String, Set<String>>();
        answers.forEach((server, answer) ->
                answer.names()
                        .forEach(name ->
                                servers.computeIfAbsent(name, _ -> new TreeSet<>())
                                        .add(server.value())));
        return api.show(
                servers.entrySet().stream()
                        .map(one -> new Bridge(one.getKey(), List.copyOf(one.getValue())))
                        .toList());
    }
}
