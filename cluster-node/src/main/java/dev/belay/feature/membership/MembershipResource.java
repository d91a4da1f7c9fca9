package dev.belay.feature.membership;

import dev.belay.model.WireName;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionStateMachine;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipStateMachine;
import dev.belay.entity.Reply;
import dev.belay.feature.access.Secrets;
import dev.belay.http.Responses;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Nodes join and leave: tokens and removals for operators, and the join itself. */
public record MembershipResource(ApiContext api, MembershipContext context) implements Resource {
    private static final int MAX_NAME_LENGTH = 60;
    private static final int MAX_ADDRESS_LENGTH = 255;
    private static final int MAX_KEY_LENGTH = 60;
    private static final int MAX_TOKEN_LENGTH = 60;

    /**
     * A token for one more node.
     *
     * @param address where to join
     */
    public record JoinTokenView(String token, String address, @WireName("end") Instant expiresAt) {}

    /**
     * A node that is no longer in the cluster.
     *
     * @param nodes those that are left
     */
    public record RemovalView(ServerName name, List<ServerName> nodes) {}

    /**
     * What a node has to know of the cluster that it has joined.
     *
     * @param membershipVersion how often the list had changed
     * @param encryption with the new node's key, if nodes speak encrypted; null: they never did
     */
    record JoinResponse(@WireName("changes") long membershipVersion, List<Member> nodes, Optional<EncryptionState> encryption) {
        static JoinResponse of(
                MemberList memberList, MembershipInput.Join command, Optional<EncryptionState> encryption) {
            return new JoinResponse(
                    memberList.version(),
                    memberList.nodes(),
                    encryption.map(state -> withoutRemovedNodes(state, memberList, command)));
        }

        /**
         * Nobody hears a node that was removed. Only the one that makes room may have to hand the
         * journal over to the new node, unless it was the same machine.
         */
        private static EncryptionState withoutRemovedNodes(
                EncryptionState state, MemberList memberList, MembershipInput.Join command) {
            var newNodeAddress = state.keyOf(command.name()).map(EncryptionState.NodeKey::address);
            return new EncryptionState(
                    state.version(),
                    state.enabled(),
                    state.plaintextClosed(),
                    state.keys().stream()
                            .filter(key ->
                                    memberList.node(key.node()).isPresent()
                                            || (command.replacedNode().equals(Optional.of(key.node()))
                                                    && !newNodeAddress.equals(Optional.of(key.address()))))
                            .toList(),
                    state.pendingRenewals());
        }
    }

    /**
     * What the cluster log says about the members.
     *
     * @param isDynamic false if the configuration lists them instead
     * @param removalRefusal why a node cannot leave yet
     */
    public record MembershipContext(
            boolean isDynamic, Function<ServerName, Optional<String>> removalRefusal) {}

    private record JoinRequest(MembershipInput.Join command, Optional<EncryptionInput.Admit> key) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("inviteServer", this::createJoinToken);
        routes.onNamed("removeServer", this::remove);
    }

    private HttpResponse createJoinToken(HttpRequest request) {
        QueryParameters.of(request);
        var token = Secrets.newJoinToken();
        submit(
                Optional.of(Caller.of(request)),
                "create join token",
                new MembershipInput.Invite(Secrets.hash(token)),
                "Retrying is safe: an unused token expires within an hour");
        return Responses.json(
                201,
                new JoinTokenView(
                        token + api.endpoint().joinPortFingerprint().map(fingerprint -> "." + fingerprint).orElse(""),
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

    private HttpResponse remove(String name, HttpRequest request) {
        QueryParameters.of(request);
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

    /** From a machine that is no node yet, over the cluster's own network. */
    HttpResponse join(HttpRequest request) {
        var joinRequest =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "token, name, address, witness, insteadOf, key and keyAddress",
                        MembershipResource::parseJoinRequest);
        return join(joinRequest.command(), joinRequest.key());
    }

    /** WireGuard knows no names, so a machine with one also tells its address in numbers. */
    private static JoinRequest parseJoinRequest(FieldReader fields) {
        var command = parseJoinCommand(fields);
        var address = fields.text("keyAddress", MAX_ADDRESS_LENGTH).orElse(command.address());
        return new JoinRequest(
                command,
                fields.text("key", MAX_KEY_LENGTH)
                        .map(key -> new EncryptionInput.Admit(command.name(), address, key)));
    }

    /** The new node gets its answer when its key is told: the others know by that whom to hear. */
    private HttpResponse join(MembershipInput.Join joinRequest, Optional<EncryptionInput.Admit> key) {
        var encryption = api.state(Singletons.ENCRYPTION);
        if (encryption.enabled() && key.isEmpty()) {
            throw new ProblemException(
                    Code.CONFLICT,
                    "This cluster's traffic is encrypted, but this machine has no WireGuard.",
                    "Use Linux 5.6 or newer, or install wireguard-go; if wg is missing, install wireguard-tools. A container needs --cap-add NET_ADMIN --device /dev/net/tun. Or turn encryption off: run 'belay cluster encrypt --off' on a cluster node.");
        }
        // Whoever has told a key is spoken to encrypted until it says itself that it is open.
        boolean hasPublishedKey = encryption.keyOf(joinRequest.name()).isPresent();
        var keyToRegister = key.filter(_ -> encryption.enabled() || hasPublishedKey);
        if (!hasPublishedKey) {
            keyToRegister.ifPresent(admitCommand -> validateKey(encryption, admitCommand));
        }
        var replacementRefusal = joinRequest.replacedNode().flatMap(context.removalRefusal());
        var memberList =
                submit(
                        Optional.empty(),
                        "join node %s from %s".formatted(joinRequest.name(), joinRequest.address()),
                        new MembershipInput.Join(
                                joinRequest.tokenHash(),
                                joinRequest.name(),
                                joinRequest.witness(),
                                joinRequest.address(),
                                joinRequest.replacedNode(),
                                replacementRefusal),
                        "Retrying is safe: the same token and name give the same result");
        var updatedEncryption = registerKey(keyToRegister);
        return Responses.json(200, JoinResponse.of(memberList, joinRequest, updatedEncryption));
    }

    /** Before the node is in the list: there it would stay, and its token be used up. */
    private static void validateKey(EncryptionState encryption, EncryptionInput.Admit key) {
        if (EncryptionStateMachine.decide(encryption, Instant.now(), key)
                instanceof Rejected<EncryptionEvent, Void>(_, var reason)) {
            throw new ProblemException(
                    Code.CONFLICT, ReplyAwaiter.asSentence(reason), "Nothing was changed.");
        }
    }

    private Optional<EncryptionState> registerKey(Optional<EncryptionInput.Admit> key) {
        if (key.isEmpty()) {
            // The new node will read all that ever was, and must not follow what is over.
            return Optional.of(api.state(Singletons.ENCRYPTION)).filter(state -> state.version() > 0);
        }
        return Optional.of(
                api.replyAwaiter()
                        .await(
                                new ReplyAwaiter.RequestInfo(
                                        "register key of " + key.get().node(),
                                        "/api/v1/cluster/encryption",
                                        "Retrying is safe: the same token and name give the same result",
                                        true),
                                api.entities()
                                        .request(
                                                Singletons.ENCRYPTION, key.get(), Optional.empty()),
                                ReplyAwaiter.asConflict("Fix the problem and join again.")));
    }

    private static MembershipInput.Join parseJoinCommand(FieldReader fields) {
        var nameFormat = "1 to 40 characters (a-z, 0-9 or '-'), starting with a letter";
        var name =
                fields.required(
                        "name",
                        fields.text("name", MAX_NAME_LENGTH, nameFormat, MembershipResource::isValidName),
                        nameFormat);
        var replacedNode = fields.text("insteadOf", MAX_NAME_LENGTH, nameFormat, MembershipResource::isValidName);
        return new MembershipInput.Join(
                Secrets.hash(
                        fields.required("token", fields.text("token", MAX_TOKEN_LENGTH), "the token")),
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
            Optional<Caller> caller, String description, MembershipInput command, String retryAdvice) {
        return api.replyAwaiter()
                .await(
                        new ReplyAwaiter.RequestInfo(description, "/api/v1/servers", retryAdvice, true),
                        context.isDynamic()
                                ? api.entities()
                                        .request(
                                                Singletons.MEMBERS,
                                                command,
                                                caller.map(requester -> requester.auditEvent(command)))
                                : CompletableFuture.completedFuture(
                                        new Reply.Refused<>(
                                                Reason.UNSUPPORTED,
                                                MembershipStateMachine.STATIC_MEMBERSHIP_MESSAGE)),
                        ReplyAwaiter.mapByReason(Code.SERVER_NOT_FOUND, "Nothing was changed."));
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
