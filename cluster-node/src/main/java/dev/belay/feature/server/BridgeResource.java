package dev.belay.feature.server;

import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /bridges}, which lists the networks that VMs can be attached to. */
record BridgeResource(ApiContext api) implements Resource {
    private record Bridge(String name, List<String> servers) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listBridges", this::list);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var replies =
                HandlerGroup.await(
                        api.servers()
                                .askEach(
                                        api.servers().reachableServers(),
                                        ServerQueryHandler.ListBridges::new,
                                        Duration.ofSeconds(1)));
        var serversByBridge = new TreeMap<String, Set<String>>();
        replies.forEach((server, reply) ->
                reply.names()
                        .forEach(name ->
                                serversByBridge
                                        .computeIfAbsent(name, _ -> new TreeSet<>())
                                        .add(server.value())));
        return api.respondWith(
                serversByBridge.entrySet().stream()
                        .map(entry -> new Bridge(entry.getKey(), List.copyOf(entry.getValue())))
                        .toList());
    }
}
