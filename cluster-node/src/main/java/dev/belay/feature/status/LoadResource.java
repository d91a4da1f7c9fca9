package dev.belay.feature.status;

import dev.belay.http.Handlers;
import dev.belay.admin.NodeInfo;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.LoadSample;
import dev.belay.server.ServerDesk;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** The load history of VMs and servers, which each server keeps for what ran on it. */
record LoadResource(ApiContext api) implements Resource {
    private static final int SINCE = 3;
    private static final Duration TIMEOUT = Duration.ofSeconds(1);

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("showVmLoad", this::ofVm);
        routes.onNamed("showServerLoad", this::ofServer);
    }

    private HttpResponse ofVm(String name, HttpRequest request) {
        boolean wholeDay = wholeDay(request);
        var vm = VmResource.name(name);
        VmResource.find(api, vm);
        return samples(api.servers().reachable(), Optional.of(vm), wholeDay);
    }

    private HttpResponse ofServer(String name, HttpRequest request) {
        boolean wholeDay = wholeDay(request);
        var servers =
                api.reader().nodes().stream()
                        .map(NodeInfo::name)
                        .filter(node -> node.value().equals(name))
                        .toList();
        if (servers.isEmpty()) {
            throw new ProblemException(
                    Problem.Code.SERVER_NOT_FOUND,
                    "There is no server named '%s'.".formatted(Query.shown(name)),
                    "List nodes: belay server list, or GET /api/v1/servers.");
        }
        return samples(servers, Optional.empty(), wholeDay);
    }

    private static boolean wholeDay(HttpRequest request) {
        return Query.of(request, "day").flag("day", false);
    }

    private HttpResponse samples(List<ServerName> servers, Optional<VmName> vm, boolean wholeDay) {
        var answers =
                Handlers.await(
                        api.servers()
                                .<ServerDesk.LoadTold>askEach(
                                        api.reader().version() < SINCE ? List.of() : servers,
                                        replyTo -> new ServerDesk.AskLoad(vm, wholeDay, replyTo),
                                        TIMEOUT));
        // In the five minutes of a migration, two servers have a sample.
        var byTime = new TreeMap<Long, LoadSample>();
        answers.values()
                .forEach(answer ->
                        answer.samples().forEach(sample -> byTime.put(sample.at(), sample)));
        return Answers.json(200, List.copyOf(byTime.values()));
    }
}
