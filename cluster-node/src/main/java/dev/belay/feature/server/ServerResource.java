package dev.belay.feature.server;

import dev.belay.model.WireNames;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.Rights;
import dev.belay.entity.Reply;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /servers}: every node of the cluster, witnesses too, as this node sees them. */
record ServerResource(
        ApiContext api, Function<ServerName, CompletionStage<Reply<NodeInfo>>> readmission)
        implements Resource {
    private static final int MOST_NAME = 60;
    private static final String RESTART = "restartVms";

    @Override
    public void register(RouteTable routes) {
        routes.on("listServers", this::list);
        routes.onNamed("showServer", this::show);
        routes.onNamed("releaseServer", this::release);
        routes.onNamed("maintainServer", this::maintain);
        routes.onNamed("activateServer", this::activate);
        routes.onNamed("confirmServerOff", this::confirmOff);
        routes.onNamed("readmitServer", this::readmit);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        return api.show(
                new NodeLookup(api.reader()).nodes().map(node -> shown(node, caller)).toList());
    }

    private HttpResponse show(String name, HttpRequest request) {
        Query.of(request);
        return api.show(shown(new NodeLookup(api.reader()).node(name), Caller.of(request)));
    }

    private HttpResponse release(String name, HttpRequest request) {
        Query.of(request);
        return carry(
                Caller.of(request),
                new NodeLookup(api.reader()).server(name),
                new ServerInput.EndQuarantine(),
                "Retrying is safe: releasing a server that is not quarantined has no effect");
    }

    private HttpResponse maintain(String name, HttpRequest request) {
        boolean restart = Query.of(request, RESTART).flag(RESTART, false);
        return carry(
                Caller.of(request),
                new NodeLookup(api.reader()).server(name),
                new ServerInput.BeginMaintenance(restart),
                "Retrying is safe: a server in maintenance mode stays in maintenance mode");
    }

    private HttpResponse activate(String name, HttpRequest request) {
        Query.of(request);
        return carry(
                Caller.of(request),
                new NodeLookup(api.reader()).server(name),
                new ServerInput.EndMaintenance(),
                "Retrying is safe: activating an active server has no effect");
    }

    private HttpResponse confirmOff(String name, HttpRequest request) {
        Query.of(request);
        var server = new NodeLookup(api.reader()).server(name);
        RequestBody.read(
                (HttpEntity.Strict) request.entity(),
                "the field confirm",
                fields -> {
                    var form = "the name of the powered-off server, '" + name + "'";
                    return fields.required(
                            "confirm", fields.text("confirm", MOST_NAME, form, name::equals), form);
                });
        return carry(
                Caller.of(request),
                server,
                new ServerInput.ConfirmOff(incarnation(server), server.reachable()),
                "Retrying is safe as long as the server is powered off");
    }

    private HttpResponse readmit(String name, HttpRequest request) {
        Query.of(request);
        var node = new NodeLookup(api.reader()).node(name);
        return carry(
                node,
                "Readmission",
                readmission.apply(node.name()),
                "Retrying is safe as long as the node has not been restarted");
    }

    private HttpResponse carry(
            Caller caller, NodeInfo server, ServerInput.Request request, String repeat) {
        return carry(
                server,
                WireNames.of(request.getClass()),
                api.entities().request(server.name(), request, caller.asks(request)),
                repeat);
    }

    private HttpResponse carry(
            NodeInfo node, String what, CompletionStage<Reply<NodeInfo>> asked, String repeat) {
        var wish =
                new Carrier.Wish(
                        "%s for server %s".formatted(what, node.name()),
                        "/api/v1/servers/" + node.name(),
                        repeat,
                        true);
        var carried =
                api.carrier()
                        .carry(
                                wish,
                                asked,
                                Carrier.byReason(
                                        Code.SERVER_NOT_FOUND,
                                        "Check the server's status: belay server list, belay server show, or the 'explanation' field of GET /api/v1/servers."));
        return Answers.json(202, shown(carried, Caller.ROOT));
    }

    private static Incarnation incarnation(NodeInfo server) {
        return server.server().orElse(new ServerState.Unknown()) instanceof ServerState.Known known
                ? known.server().incarnation()
                : Incarnation.NONE;
    }

    /** Somebody who may ask for some VMs only sees no others there. */
    private NodeView shown(NodeInfo node, Caller caller) {
        return NodeView.of(
                node.withVms(node.vms().stream().filter(caller::mayAskFor).toList()),
                secondaries(node).stream().filter(caller::mayAskFor).toList(),
                MaintenanceView.of(node, api.reader()).map(now -> now.seenBy(caller)),
                api.reader().cluster().disarming(),
                api.reader().view().votes());
    }

    private List<VmName> secondaries(NodeInfo node) {
        return api.reader().vms().stream()
                .filter(vm ->
                        Rights.secondary(vm)
                                .filter(right -> right.server().equals(node.name()))
                                .isPresent())
                .map(vm -> vm.vm().spec().name())
                .toList();
    }
}
