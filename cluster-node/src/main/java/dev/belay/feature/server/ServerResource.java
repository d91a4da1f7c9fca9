package dev.belay.feature.server;

import dev.belay.admin.NodeInfo;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem.Code;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /servers}, which shows and manages all nodes of the cluster, including witnesses.
 * GET requests are answered from this node's local state.
 *
 * @param readmitVoter allows a node that has lost its Raft log to vote again
 */
record ServerResource(
        ApiContext api, Function<ServerName, CompletionStage<Reply<NodeInfo>>> readmitVoter)
        implements Resource {
    private static final int MAX_NAME_LENGTH = 60;
    private static final Set<String> STATES =
            Set.of(
                    "up",
                    "quarantined",
                    "maintenance",
                    "unreachable",
                    "frozen",
                    "out-of-reach",
                    "fencing",
                    "fenced",
                    "absent");
    private static final String RESTART_VMS_PARAMETER = "restartVms";

    @Override
    public void register(RouteTable routes) {
        routes.on("listServers", this::list);
        routes.onWithPathParameter("showServer", this::show);
        routes.onWithPathParameter("releaseServer", this::endQuarantine);
        routes.onWithPathParameter("maintainServer", this::beginMaintenance);
        routes.onWithPathParameter("activateServer", this::endMaintenance);
        // Bypass the concurrency limit, because other requests may be piling up until an operator
        // confirms that the server is off.
        routes.onWithoutConcurrencyLimit("confirmServerOff", this::confirmPoweredOff);
        routes.onWithPathParameter("readmitServer", this::readmit);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        return api.respondWith(
                new NodeLookup(api.reader()).nodes().map(node -> toView(node, caller)).toList());
    }

    private HttpResponse show(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var lookup = new NodeLookup(api.reader());
        var node = lookup.awaitedFormerServer(name).orElseGet(() -> lookup.node(name));
        return api.respondWith(toView(node, Caller.of(request)));
    }

    private HttpResponse endQuarantine(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return submit(
                Caller.of(request),
                new NodeLookup(api.reader()).server(name),
                new ServerInput.EndQuarantine(),
                "Retrying is safe: releasing a server that is not quarantined has no effect");
    }

    private HttpResponse beginMaintenance(String name, HttpRequest request) {
        boolean restartVms =
                QueryParameters.parseAndValidate(request, RESTART_VMS_PARAMETER)
                        .flag(RESTART_VMS_PARAMETER, false);
        return submit(
                Caller.of(request),
                new NodeLookup(api.reader()).server(name),
                new ServerInput.BeginMaintenance(restartVms),
                "Retrying is safe: a server in maintenance mode stays in maintenance mode");
    }

    private HttpResponse endMaintenance(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return submit(
                Caller.of(request),
                new NodeLookup(api.reader()).server(name),
                new ServerInput.EndMaintenance(),
                "Retrying is safe: activating an active server has no effect");
    }

    private HttpResponse confirmPoweredOff(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var lookup = new NodeLookup(api.reader());
        var server = lookup.awaitedFormerServer(name).orElseGet(() -> lookup.server(name));
        var confirmation =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "confirm, and optionally state and incarnation",
                        fields -> readConfirmation(fields, server));
        if (confirmation.sawUnfenced()
                && !api.reader().supports(ClusterFeature.GUARDED_SERVER_REQUESTS)) {
            if (isFenced(server)) {
                return Responses.json(202, toView(server, Caller.ROOT));
            }
            confirmation =
                    new ServerInput.ConfirmOff(
                            confirmation.incarnation(), confirmation.responding());
        }
        return submit(
                Caller.of(request),
                server,
                confirmation,
                "Retrying is safe as long as the server is powered off");
    }

    private static ServerInput.ConfirmOff readConfirmation(FieldReader fields, NodeInfo server) {
        var name = server.name().value();
        var expectedName = "the name of the powered-off server, '" + name + "'";
        fields.required(
                "confirm",
                fields.text("confirm", MAX_NAME_LENGTH, expectedName, name::equals),
                expectedName);
        var state =
                fields.text(
                                "state",
                                MAX_NAME_LENGTH,
                                "one of " + String.join(", ", new TreeSet<>(STATES)),
                                STATES::contains)
                        .orElse(server.state());
        var incarnation = fields.number("incarnation", 0, Integer.MAX_VALUE, Optional.of(0));
        return new ServerInput.ConfirmOff(
                incarnation == 0 ? incarnation(server) : new Incarnation(incarnation),
                server.reachable(),
                !state.equals("fenced"));
    }

    private static boolean isFenced(NodeInfo server) {
        return server.state().equals("fenced");
    }

    private HttpResponse readmit(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var node = new NodeLookup(api.reader()).node(name);
        var response =
                awaitAndRespond(
                        node,
                        "Readmission",
                        readmitVoter.apply(node.name()),
                        "Retrying is safe as long as the node has not been restarted");
        api.tasks().recordDone(request, "Readmit " + node.name(), Optional.empty());
        return response;
    }

    private HttpResponse submit(
            Caller caller, NodeInfo server, ServerInput.Request request, String retryAdvice) {
        return awaitAndRespond(
                server,
                WireNames.of(request.getClass()),
                api.entities().request(server.name(), request, caller.auditRecord(request)),
                retryAdvice);
    }

    private HttpResponse awaitAndRespond(
            NodeInfo node,
            String action,
            CompletionStage<Reply<NodeInfo>> pendingReply,
            String retryAdvice) {
        var requestInfo =
                new ReplyAwaiter.RequestInfo(
                        "%s for server %s".formatted(action, node.name()),
                        "/api/v1/servers/" + node.name(),
                        retryAdvice,
                        true);
        var updatedNode =
                api.replyAwaiter()
                        .await(
                                requestInfo,
                                pendingReply,
                                ReplyAwaiter.asProblemByReason(
                                        Code.SERVER_NOT_FOUND,
                                        "Check the server's status: belay server list, belay server show, or the 'explanation' field of GET /api/v1/servers."));
        return Responses.json(202, toView(updatedNode, Caller.ROOT));
    }

    private static Incarnation incarnation(NodeInfo node) {
        return node.server().orElse(new ServerState.Unknown())
                        instanceof ServerState.Registered registered
                ? registered.server().incarnation()
                : Incarnation.NONE;
    }

    private NodeView toView(NodeInfo node, Caller caller) {
        return NodeView.of(
                node.withVms(node.vms().stream().filter(caller::canAccess).toList()),
                vmsWithSecondaryOn(node).stream().filter(caller::canAccess).toList(),
                MaintenanceView.of(node, api.reader())
                        .filter(_ -> !node.hasLeftCluster())
                        .map(maintenance -> maintenance.filterFor(caller)),
                api.reader().cluster().disarmPeriod(),
                api.reader().view().quorum());
    }

    private List<VmName> vmsWithSecondaryOn(NodeInfo node) {
        return api.reader().vms().stream()
                .filter(vm ->
                        ReplicaIds.secondary(vm)
                                .filter(replicaId -> replicaId.server().equals(node.name()))
                                .isPresent())
                .map(vm -> vm.name())
                .toList();
    }
}
