package dev.belay.feature.encryption;

import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.http.ApiContext;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /cluster/encryption}, which controls the encryption of traffic between nodes and
 * rotates their keys.
 */
record EncryptionResource(ApiContext api) implements Resource {
    private static final String LOST_KEY_PARAMETER = "lostKey";

    /**
     * The encryption state as the API shows it.
     *
     * @param plaintextPortsClosed whether the cluster has decided to reject unencrypted traffic;
     *     {@code nodes} shows which nodes already do so
     */
    record EncryptionView(
            @WireName("wanted") boolean enabled,
            @WireName("closed") boolean plaintextPortsClosed,
            List<NodeEncryptionView> nodes) {}

    /**
     * One node's encryption state.
     *
     * @param key the node's public key; empty until the node publishes it
     */
    record NodeEncryptionView(
            ServerName name,
            boolean reachable,
            Optional<String> key,
            boolean encrypted,
            @WireName("closed") boolean plaintextPortsClosed) {
        static NodeEncryptionView of(NodeInfo node, Optional<NodeKey> publishedKey) {
            return new NodeEncryptionView(
                    node.name(),
                    node.reachable(),
                    publishedKey.map(NodeKey::key),
                    publishedKey.filter(NodeKey::sendsEncrypted).isPresent(),
                    publishedKey.filter(NodeKey::portsClosed).isPresent());
        }
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("showEncryption", this::show);
        routes.on("encrypt", this::enable);
        routes.on("endEncryption", this::disable);
        routes.onWithPathParameter("renewKey", this::rotateKey);
    }

    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(toView(api.state(Singletons.ENCRYPTION)));
    }

    private HttpResponse enable(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return submit(request, "enable encryption", new EncryptionInput.SetEnabled(true));
    }

    private HttpResponse disable(HttpRequest request) {
        return submit(
                request,
                "disable encryption",
                QueryParameters.parseAndValidate(request, LOST_KEY_PARAMETER)
                        .text(LOST_KEY_PARAMETER)
                        .map(this::forgetKeyCommand)
                        .orElseGet(() -> new EncryptionInput.SetEnabled(false)));
    }

    /**
     * Requires all nodes to be reachable, because a node that does not receive the new key could no
     * longer communicate with the key's owner.
     */
    private HttpResponse rotateKey(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var node = requireNode(name);
        var unreachableNodes =
                api.reader().nodes().stream()
                        .filter(member -> !member.reachable())
                        .map(member -> member.name().value())
                        .toList();
        if (!unreachableNodes.isEmpty()) {
            throw ProblemException.conflict(
                    "Cannot distribute a new key while nodes are unreachable: %s. Nothing was changed."
                            .formatted(String.join(", ", unreachableNodes)),
                    "Try again when all nodes are up, or remove the unreachable nodes first: belay server remove");
        }
        return submit(request, "rotate key of " + name, new EncryptionInput.RotateKey(node.name()));
    }

    private NodeInfo requireNode(String name) {
        return api.reader().nodes().stream()
                .filter(member -> member.name().value().equals(name))
                .findFirst()
                .orElseThrow(() ->
                        new ProblemException(
                                Code.SERVER_NOT_FOUND,
                                "Node not found. Nothing was changed.",
                                "List nodes: belay server list, or GET /api/v1/servers."));
    }

    /**
     * Returns the command that discards a node's lost key. The other nodes then send plaintext to
     * that node. The request is refused while the node is reachable, because the node would drop
     * that plaintext traffic.
     */
    private EncryptionInput forgetKeyCommand(String name) {
        var node = requireNode(name);
        if (node.reachable()) {
            throw ProblemException.conflict(
                    "Node %s is reachable, so it has not lost its key. Nothing was changed."
                            .formatted(name),
                    "Disable encryption without naming a node: belay cluster encrypt --off");
        }
        return new EncryptionInput.ForgetKey(node.name());
    }

    private HttpResponse submit(HttpRequest request, String description, EncryptionInput command) {
        return Responses.json(
                200, toView(api.submit(request, description, Singletons.ENCRYPTION, command)));
    }

    private EncryptionView toView(EncryptionState state) {
        return new EncryptionView(
                state.enabled(),
                state.mayClosePlaintextPorts(),
                api.reader().nodes().stream()
                        .map(node -> NodeEncryptionView.of(node, state.keyOf(node.name())))
                        .toList());
    }
}
