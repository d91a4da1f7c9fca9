package dev.belay.feature.server;

import dev.belay.admin.Admin;
import dev.belay.admin.Admin.NodeInfo;
import dev.belay.admin.Admin.Outcome;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.Rights;
import dev.belay.feature.drill.DrillView;
import dev.belay.http.Answers;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.input.Fields;
import dev.belay.model.Incarnation;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /servers}: every node of the cluster, witnesses too, as this node sees them. */
public final class ServerResource {
    private static final int MOST_NAME = 60;
    private static final String RESTART = "restartVms";
    private static final String SWITCH_OFF = "switchOff";

    private final Admin admin;
    private final Carrier carrier;

    public ServerResource(Admin admin, Duration patience) {
        this.admin = admin;
        this.carrier = new Carrier(patience);
    }

    public CompletionStage<HttpResponse> list(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        return CompletableFuture.completedFuture(
                Answers.json(
                        200,
                        nodes().map(node -> shown(node, caller)).toList(),
                        Answers.current(admin.isCurrent())));
    }

    public CompletionStage<HttpResponse> show(String name, HttpRequest request) {
        Query.of(request);
        return CompletableFuture.completedFuture(
                Answers.json(
                        200,
                        shown(node(name), Caller.of(request)),
                        Answers.current(admin.isCurrent())));
    }

    public CompletionStage<HttpResponse> release(String name, HttpRequest request) {
        Query.of(request);
        return carry(
                Caller.of(request),
                server(name),
                new ServerInput.EndQuarantine(),
                "Retrying is safe: releasing a server that is not quarantined has no effect");
    }

    public CompletionStage<HttpResponse> maintain(String name, HttpRequest request) {
        boolean restart = Query.of(request, RESTART).flag(RESTART, false);
        return carry(
                Caller.of(request),
                server(name),
                new ServerInput.BeginMaintenance(restart),
                "Retrying is safe: a server in maintenance mode stays in maintenance mode");
    }

    public CompletionStage<HttpResponse> activate(String name, HttpRequest request) {
        Query.of(request);
        return carry(
                Caller.of(request),
                server(name),
                new ServerInput.EndMaintenance(),
                "Retrying is safe: activating an active server has no effect");
    }

    public CompletionStage<HttpResponse> confirmOff(String name, HttpRequest request) {
        Query.of(request);
        var server = server(name);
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

    public CompletionStage<HttpResponse> drill(String name, HttpRequest request) {
        boolean mayBeOff = Query.of(request, SWITCH_OFF).flag(SWITCH_OFF, false);
        var server = server(name).name();
        var wish =
                new Carrier.Wish(
                        "Drill for server " + server,
                        "/api/v1/servers/%s/drill".formatted(server),
                        "Retrying is safe: only one drill runs at a time",
                        true);
        return carrier.carry(
                        wish,
                        admin.beginDrill(server, mayBeOff),
                        refused ->
                                new Problem(
                                        Code.CONFLICT,
                                        Carrier.sentence(refused.message()),
                                        "The drill was not started. See the predicted outcome: belay what-if %s, or GET /api/v1/servers/%s/what-if."
                                                .formatted(server, server)))
                .thenApply(drill -> Answers.json(202, DrillView.of(drill)));
    }

    public CompletionStage<HttpResponse> lastDrill(String name, HttpRequest request) {
        Query.of(request);
        var server = server(name).name();
        var caller = Caller.of(request);
        return CompletableFuture.completedFuture(
                Answers.json(
                        200,
                        admin.lastDrill(server)
                                .map(drill -> DrillView.of(drill.only(caller::mayAskFor)))
                                .orElseGet(() -> DrillView.none(server))));
    }

    public CompletionStage<HttpResponse> readmit(String name, HttpRequest request) {
        Query.of(request);
        var node = node(name);
        return carry(
                node,
                "Readmission",
                admin.readmit(node.name()),
                "Retrying is safe as long as the node has not been restarted");
    }

    private CompletionStage<HttpResponse> carry(
            Caller caller, NodeInfo server, ServerInput.Request request, String repeat) {
        return carry(
                server,
                request.getClass().getSimpleName(),
                admin.request(server.name(), request, caller.asks(request)),
                repeat);
    }

    private CompletionStage<HttpResponse> carry(
            NodeInfo node, String what, CompletionStage<Outcome<NodeInfo>> asked, String repeat) {
        var wish =
                new Carrier.Wish(
                        "%s for server %s".formatted(what, node.name()),
                        "/api/v1/servers/" + node.name(),
                        repeat,
                        true);
        return carrier.carry(wish, asked, this::refused)
                .thenApply(carried -> Answers.json(202, shown(carried, Caller.ROOT)));
    }

    private Problem refused(Outcome.Refused<NodeInfo> refused) {
        return new Problem(
                switch (refused.reason()) {
                    case NOT_FOUND -> Code.SERVER_NOT_FOUND;
                    case EXISTS, CONFLICT -> Code.CONFLICT;
                    case UNSUPPORTED -> Code.UNSUPPORTED;
                },
                Carrier.sentence(refused.message()),
                "Check the server's status: belay server list, belay server show, or the 'explanation' field of GET /api/v1/servers.");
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
                MaintenanceView.of(node, admin).map(now -> now.seenBy(caller)),
                admin.cluster().disarming(),
                admin.view().votes());
    }

    private List<VmName> secondaries(NodeInfo node) {
        return admin.vms().stream()
                .filter(vm ->
                        Rights.secondary(vm)
                                .filter(right -> right.server().equals(node.name()))
                                .isPresent())
                .map(vm -> vm.vm().spec().name())
                .toList();
    }

    private NodeInfo server(String name) {
        var node = node(name);
        if (!node.role().equals("server")) {
            throw new ProblemException(
                    Code.SERVER_NOT_FOUND,
                    "Node '%s' is a witness and does not run VMs.".formatted(name),
                    "Specify a server. List servers: belay server list, or GET /api/v1/servers.");
        }
        return node;
    }

    private NodeInfo node(String name) {
        return nodes().filter(node -> node.name().value().equals(name))
                .findFirst()
                .orElseThrow(() ->
                        new ProblemException(
                                Code.SERVER_NOT_FOUND,
                                "There is no server or witness named '%s' in the cluster."
                                        .formatted(Fields.shown(name)),
                                "Cluster nodes: "
                                        + String.join(
                                                ", ", nodes().map(n -> n.name().value()).toList())
                                        + "."));
    }

    private Stream<NodeInfo> nodes() {
        return admin.nodes().stream().sorted(Comparator.comparing(node -> node.name().value()));
    }
}
