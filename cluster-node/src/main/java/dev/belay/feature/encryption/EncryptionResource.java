package dev.belay.feature.encryption;

import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /cluster/encryption}: whether nodes speak encrypted to each other, and by which keys. */
record EncryptionResource(ApiContext api) implements Resource {
    private static final String PATH = "/api/v1/cluster/encryption";
    private static final String LOST_KEY = "lostKey";

    /**
     * What the API shows.
     *
     * @param closed whether nobody is heard who speaks readably
     */
    record EncryptionView(boolean wanted, boolean closed, List<NodeSpeech> nodes) {}

    /**
     * A node's part in it.
     *
     * @param key null while it has told none
     */
    record NodeSpeech(
            ServerName name,
            boolean reachable,
            Optional<String> key,
            boolean encrypted,
            boolean closed) {
        static NodeSpeech of(NodeInfo node, Optional<NodeKey> told) {
            return new NodeSpeech(
                    node.name(),
                    node.reachable(),
                    told.map(NodeKey::key),
                    told.filter(NodeKey::speaks).isPresent(),
                    told.filter(NodeKey::closed).isPresent());
        }
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("showEncryption", this::show);
        routes.on("encrypt", this::begin);
        routes.on("endEncryption", this::end);
        routes.onNamed("renewKey", this::renew);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        return api.show(view(api.state(Singletons.ENCRYPTION)));
    }

    private HttpResponse begin(HttpRequest request) {
        Query.of(request);
        return carry(request, "enable encryption", new EncryptionInput.Choose(true));
    }

    private HttpResponse end(HttpRequest request) {
        return carry(
                request,
                "disable encryption",
                Query.of(request, LOST_KEY)
                        .text(LOST_KEY)
                        .map(this::withoutKey)
                        .orElseGet(() -> new EncryptionInput.Choose(false)));
    }

    /** Who is off would not know the new key, and not hear the node by it. */
    private HttpResponse renew(String name, HttpRequest request) {
        Query.of(request);
        var node = known(name);
        var away =
                api.reader().nodes().stream()
                        .filter(one -> !one.reachable())
                        .map(one -> one.name().value())
                        .toList();
        if (!away.isEmpty()) {
            throw new ProblemException(
                    Code.CONFLICT,
                    "Cannot distribute a new key while nodes are unreachable: %s. Nothing was changed."
                            .formatted(String.join(", ", away)),
                    "Try again when all nodes are up, or remove the unreachable nodes first: belay server remove");
        }
        return carry(request, "rotate key of " + name, new EncryptionInput.RenewKey(node.name()));
    }

    private NodeInfo known(String name) {
        return api.reader().nodes().stream()
                .filter(one -> one.name().value().equals(name))
                .findFirst()
                .orElseThrow(() ->
                        new ProblemException(
                                Code.SERVER_NOT_FOUND,
                                "Node not found. Nothing was changed.",
                                "List nodes: belay server list, or GET /api/v1/servers."));
    }

    /** A node that runs would not hear what others say to it readably. */
    private EncryptionInput withoutKey(String name) {
        var node = known(name);
        if (node.reachable()) {
            throw new ProblemException(
                    Code.CONFLICT,
                    "Node %s is reachable, so it has not lost its key. Nothing was changed."
                            .formatted(name),
                    "Disable encryption without naming a node: belay cluster encrypt --off");
        }
        return new EncryptionInput.ForgetKey(node.name());
    }

    private HttpResponse carry(HttpRequest request, String what, EncryptionInput wish) {
        var after =
                api.carrier()
                        .carry(
                                Carrier.Wish.idempotent(what, PATH),
                                api.entities()
                                        .request(
                                                Singletons.ENCRYPTION,
                                                wish,
                                                Optional.of(Caller.of(request).asks(wish))),
                                Carrier.conflict("Nothing was changed."));
        return Answers.json(200, view(after));
    }

    private EncryptionView view(Encryption state) {
        return new EncryptionView(
                state.wanted(),
                state.closed(),
                api.reader().nodes().stream()
                        .map(node -> NodeSpeech.of(node, state.of(node.name())))
                        .toList());
    }
}
