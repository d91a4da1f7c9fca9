package dev.belay.feature.status;

import dev.belay.admin.NodeInfo;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.LoadSample;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves the history of resource usage, which the API calls "load". Each server stores the samples
 * for itself and for the VMs that ran on it, and copies of another server's.
 */
record UsageHistoryResource(ApiContext api) implements Resource {
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(1);

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("showVmLoad", this::showVmLoad);
        routes.onWithPathParameter("showServerLoad", this::showServerLoad);
        routes.on("listLatestLoad", this::listLatestLoad);
    }

    /** The latest sample of each server and running VM, by name. */
    record LatestLoad(Map<String, LoadSample> servers, Map<String, LoadSample> vms) {}

    private HttpResponse listLatestLoad(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        var latest = new LatestLoad(new TreeMap<>(), new TreeMap<>());
        HandlerGroup.await(
                        api.servers()
                                .askEach(
                                        api.servers().reachableServers(),
                                        ServerQueryHandler.GetLatestLoad::new,
                                        ASK_TIMEOUT))
                .forEach((server, reply) ->
                        reply.samples()
                                .forEach((vm, sample) -> {
                                    if (vm.isEmpty()) {
                                        latest.servers().put(server.value(), sample);
                                    } else if (caller.canAccess(vm.get())) {
                                        latest.vms().put(vm.get().value(), sample);
                                    }
                                }));
        return Responses.json(200, latest);
    }

    private HttpResponse showVmLoad(String name, HttpRequest request) {
        boolean wholeDay = isWholeDayRequested(request);
        var vm = VmResource.parseName(name);
        VmResource.requireVm(api, vm);
        return respondWithSamples(
                api.servers().reachableServers(), Optional.of(vm), wholeDay, List.of());
    }

    private HttpResponse showServerLoad(String name, HttpRequest request) {
        boolean wholeDay = isWholeDayRequested(request);
        var servers =
                api.reader().nodes().stream()
                        .map(NodeInfo::name)
                        .filter(node -> node.value().equals(name))
                        .toList();
        if (servers.isEmpty()) {
            throw new ProblemException(
                    Problem.Code.SERVER_NOT_FOUND,
                    "There is no server named '%s'.".formatted(QueryParameters.toDisplayText(name)),
                    "List nodes: belay server list, or GET /api/v1/servers.");
        }
        var copies =
                api.servers()
                        .<ServerQueryHandler.LoadResponse>askEach(
                                api.servers().reachableServers(),
                                replyTo ->
                                        new ServerQueryHandler.GetCopiedLoad(
                                                servers.getFirst(), wholeDay, replyTo),
                                ASK_TIMEOUT);
        return respondWithSamples(
                servers, Optional.empty(), wholeDay, HandlerGroup.await(copies).values());
    }

    private static boolean isWholeDayRequested(HttpRequest request) {
        return QueryParameters.parseAndValidate(request, "day").flag("day", false);
    }

    private HttpResponse respondWithSamples(
            List<ServerName> servers,
            Optional<VmName> vm,
            boolean wholeDay,
            Collection<ServerQueryHandler.LoadResponse> copies) {
        var replies =
                HandlerGroup.await(
                        api.servers()
                                .<ServerQueryHandler.LoadResponse>askEach(
                                        servers,
                                        replyTo ->
                                                new ServerQueryHandler.GetLoad(
                                                        vm, wholeDay, replyTo),
                                        ASK_TIMEOUT));
        // If a VM migrated during a sampling interval, both servers have a sample for it. Keep only
        // one.
        var samplesByTime = new TreeMap<Long, LoadSample>();
        Stream.concat(copies.stream(), replies.values().stream())
                .forEach(reply ->
                        reply.samples().forEach(sample -> samplesByTime.put(sample.at(), sample)));
        return Responses.json(200, List.copyOf(samplesByTime.values()));
    }
}
