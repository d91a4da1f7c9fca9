package dev.belay.feature.membership;

import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionStateMachine;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipStateMachine;
import dev.belay.entity.Reply;
import dev.belay.feature.access.Secrets;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Handles changes to the cluster's membership: operators create join tokens and remove nodes, and
 * new machines join.
 */
public record MembershipResource(ApiContext api, MembershipContext context) implements Resource {
    private static final int MAX_NAME_LENGTH = 60;
    private static final int MAX_ADDRESS_LENGTH = 255;
    private static final int MAX_KEY_LENGTH = 60;
    private static final int MAX_TOKEN_LENGTH = 60;

    /**
     * A token with which one node can join.
     *
     * @param address the address of the existing node that the new node must contact
     */
    public record JoinTokenView(String token, String address, @WireName("end") Instant expiresAt) {}

    /**
     * The result of removing a node.
     *
     * @param nodes the remaining nodes
     */
    public record RemovalView(ServerName name, List<ServerName> nodes) {}

    /**
     * The cluster state that a node receives when it joins.
     *
     * @param encryption the encryption state, which includes the new node's key if encryption is
     *     enabled; empty if the cluster has never used encryption
     */
    record JoinResponse(
            @WireName("changes") long membershipVersion,
            List<Member> nodes,
            Optional<EncryptionState> encryption,
            Optional<String> recoveryId) {
        static JoinResponse of(
                MemberList memberList,
                MembershipInput.Join command,
                Optional<EncryptionState> encryption,
                Optional<String> recoveryId) {
            return new JoinResponse(
                    memberList.version(),
                    memberList.nodes(),
                    encryption.map(state -> withoutRemovedNodes(state, memberList, command)),
                    recoveryId);
        }

        /**
         * Drops the keys of removed nodes. The node being replaced is an exception, because it may
         * still have to transfer the cluster log: its key is kept if its address differs from the
         * new node's.
         */
        private static EncryptionState withoutRemovedNodes(
                EncryptionState state, MemberList memberList, MembershipInput.Join command) {
            var newNodeAddress = state.keyOf(command.name()).map(EncryptionState.NodeKey::address);
            return new EncryptionState(
                    state.version(),
                    state.enabled(),
                    state.mayClosePlaintextPorts(),
                    state.keys().stream()
                            .filter(key ->
                                    memberList.node(key.node()).isPresent()
                                            || (command.replacedNode()
                                                            .equals(Optional.of(key.node()))
                                                    && !newNodeAddress.equals(
                                                            Optional.of(key.address()))))
                            .toList(),
                    state.pendingRotations());
        }
    }

    /**
     * The membership information that this resource needs from the node.
     *
     * @param isDynamic true if the cluster log stores the members, and false if the configuration
     *     lists them
     * @param removalRefusal returns why a node cannot be removed yet
     */
    public record MembershipContext(
            boolean isDynamic,
            Function<ServerName, Optional<String>> removalRefusal,
            Optional<UUID> recoveryId) {}

    private record JoinRequest(
            MembershipInput.Join command, Optional<EncryptionInput.Admit> keyRegistration) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("inviteServer", this::createJoinToken);
        routes.onWithPathParameter("removeServer", this::removeNode);
    }

    private HttpResponse createJoinToken(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var token = Secrets.newJoinToken();
        submit(
                Optional.of(Caller.of(request)),
                "create join token",
                new MembershipInput.CreateJoinToken(Secrets.hashToHex(token)),
                "Retrying is safe: an unused token expires within an hour");
        return Responses.json(
                201,
                new JoinTokenView(
                        token
                                + api.endpoint()
                                        .joinPortFingerprint()
                                        .map(fingerprint -> "." + fingerprint)
                                        .orElse(""),
                        localAddress(),
                        Instant.now().plus(MembershipStateMachine.TOKEN_LIFETIME)));
    }

    private String localAddress() {
        return api.reader().nodes().stream()
                .filter(node -> node.name().equals(api.reader().readiness().node()))
                .map(NodeInfo::address)
                .findFirst()
                .orElse("");
    }

    private HttpResponse removeNode(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var node = parseName(name);
        var memberList =
                submit(
                        Optional.of(Caller.of(request)),
                        "remove node " + node,
                        new MembershipInput.Remove(node, context.removalRefusal().apply(node)),
                        "Retrying is safe: removing a node twice has no further effect");
        return Responses.json(
                200, new RemovalView(node, memberList.nodes().stream().map(Member::name).toList()));
    }

    private static ServerName parseName(String text) {
        try {
            return new ServerName(text);
        } catch (IllegalArgumentException e) {
            throw new ProblemException(
                    Code.SERVER_NOT_FOUND,
                    String.valueOf(e.getMessage()) + ".",
                    "List nodes: belay server list, or GET /api/v1/servers.");
        }
    }

    /** Handles a join request, which arrives through the {@link JoinPort}. */
    HttpResponse join(HttpRequest request) {
        var joinRequest =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "token, name, address, witness, insteadOf, key and keyAddress",
                        MembershipResource::parseJoinRequest);
        return addNode(joinRequest.command(), joinRequest.keyRegistration());
    }

    /**
     * Parses a join request. WireGuard needs an IP address, so a machine that joins by host name
     * also sends {@code keyAddress}.
     */
    private static JoinRequest parseJoinRequest(FieldReader fields) {
        var command = parseJoinCommand(fields);
        var address = fields.text("keyAddress", MAX_ADDRESS_LENGTH).orElse(command.address());
        return new JoinRequest(
                command,
                fields.text("key", MAX_KEY_LENGTH)
                        .map(key -> new EncryptionInput.Admit(command.name(), address, key)));
    }

    /**
     * Adds the node. The response is sent only after the node's WireGuard key is registered,
     * because the other nodes need that key to accept the node's traffic.
     */
    private HttpResponse addNode(
            MembershipInput.Join command, Optional<EncryptionInput.Admit> keyRegistration) {
        var encryption = api.state(Singletons.ENCRYPTION);
        if (encryption.enabled() && keyRegistration.isEmpty()) {
            throw ProblemException.conflict(
                    "This cluster's traffic is encrypted, but this machine has no WireGuard.",
                    "Use Linux 5.6 or newer, or install wireguard-go; if wg is missing, install wireguard-tools. A container needs --cap-add NET_ADMIN --device /dev/net/tun. Or turn encryption off: run 'belay cluster encrypt --off' on a cluster node.");
        }
        // A node that already has a published key must register its new key, even while encryption
        // is disabled. Peers need the key, because they keep encrypting until the node reports that
        // it accepts plaintext.
        boolean hasPublishedKey = encryption.keyOf(command.name()).isPresent();
        var neededRegistration =
                keyRegistration.filter(_ -> encryption.enabled() || hasPublishedKey);
        if (!hasPublishedKey) {
            neededRegistration.ifPresent(registration -> validateKey(encryption, registration));
        }
        var replacementRefusal = command.replacedNode().flatMap(context.removalRefusal());
        var memberList =
                submit(
                        Optional.empty(),
                        "join node %s from %s".formatted(command.name(), command.address()),
                        new MembershipInput.Join(
                                command.tokenHash(),
                                command.name(),
                                command.witness(),
                                command.address(),
                                command.replacedNode(),
                                replacementRefusal),
                        "Retrying is safe: the same token and name give the same result");
        var updatedEncryption = registerKey(neededRegistration);
        return Responses.json(
                200,
                JoinResponse.of(
                        memberList,
                        command,
                        updatedEncryption,
                        context.recoveryId().map(UUID::toString)));
    }

    /**
     * Validates the key before the node is added. If the key were rejected afterward, the node
     * would remain in the member list, and its token would be used up.
     */
    private static void validateKey(
            EncryptionState encryption, EncryptionInput.Admit registration) {
        if (EncryptionStateMachine.decide(encryption, Instant.now(), registration)
                instanceof Rejected<EncryptionEvent, Void>(_, var reason)) {
            throw ProblemException.conflict(
                    ReplyAwaiter.asSentence(reason), "Nothing was changed.");
        }
    }

    private Optional<EncryptionState> registerKey(Optional<EncryptionInput.Admit> registration) {
        if (registration.isEmpty()) {
            // The new node will replay the whole cluster log. Send it the current encryption state,
            // so that it can ignore the obsolete states in the log.
            return Optional.of(api.state(Singletons.ENCRYPTION))
                    .filter(state -> state.version() > 0);
        }
        return Optional.of(
                api.replyAwaiter()
                        .await(
                                new ReplyAwaiter.RequestInfo(
                                        "register key of " + registration.get().node(),
                                        "/api/v1/cluster/encryption",
                                        "Retrying is safe: the same token and name give the same result",
                                        true),
                                api.entities()
                                        .request(
                                                Singletons.ENCRYPTION,
                                                registration.get(),
                                                Optional.empty()),
                                ReplyAwaiter.asConflict("Fix the problem and join again.")));
    }

    private static MembershipInput.Join parseJoinCommand(FieldReader fields) {
        var nameFormat = "1 to 40 characters (a-z, 0-9 or '-'), starting with a letter";
        var name =
                fields.required(
                        "name",
                        fields.text(
                                "name",
                                MAX_NAME_LENGTH,
                                nameFormat,
                                MembershipResource::isValidName),
                        nameFormat);
        var replacedNode =
                fields.text(
                        "insteadOf", MAX_NAME_LENGTH, nameFormat, MembershipResource::isValidName);
        return new MembershipInput.Join(
                Secrets.hashToHex(
                        fields.required(
                                "token", fields.text("token", MAX_TOKEN_LENGTH), "the token")),
                new ServerName(name.isEmpty() ? "none" : name),
                fields.flag("witness", false),
                fields.required(
                        "address",
                        fields.text("address", MAX_ADDRESS_LENGTH),
                        "the machine's address on the cluster network"),
                replacedNode.map(ServerName::new),
                Optional.empty());
    }

    private MemberList submit(
            Optional<Caller> caller,
            String description,
            MembershipInput command,
            String retryAdvice) {
        return api.replyAwaiter()
                .await(
                        new ReplyAwaiter.RequestInfo(
                                description, "/api/v1/servers", retryAdvice, true),
                        context.isDynamic()
                                ? api.entities()
                                        .request(
                                                Singletons.MEMBERS,
                                                command,
                                                caller.map(requester ->
                                                        requester.auditRecord(command)))
                                : CompletableFuture.completedFuture(
                                        new Reply.Refused<>(
                                                Reason.UNSUPPORTED,
                                                MembershipStateMachine.STATIC_MEMBERSHIP_MESSAGE)),
                        ReplyAwaiter.asProblemByReason(
                                Code.SERVER_NOT_FOUND, "Nothing was changed."));
    }

    private static boolean isValidName(String text) {
        try {
            var _ = new ServerName(text);
            return true;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
