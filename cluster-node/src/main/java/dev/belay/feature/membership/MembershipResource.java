package dev.belay.feature.membership;

import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionLife;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipLife;
import dev.belay.entity.Reply;
import dev.belay.feature.access.Secrets;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Fields;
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
public record MembershipResource(ApiContext api, Members members) implements Resource {
    private static final int MOST_NAME = 60;
    private static final int MOST_ADDRESS = 255;
    private static final int MOST_KEY = 60;
    private static final int MOST_TOKEN = 60;

    /**
     * A token for one more node.
     *
     * @param address where to join
     */
    public record Ticket(String token, String address, Instant end) {}

    /**
     * A node that is no longer in the cluster.
     *
     * @param nodes those that are left
     */
    public record Removal(ServerName name, List<ServerName> nodes) {}

    /**
     * What a node has to know of the cluster that it has joined.
     *
     * @param changes how often the list had changed
     * @param encryption with the new node's key, if nodes speak encrypted; null: they never did
     */
    record Admission(long changes, List<Member> nodes, Optional<Encryption> encryption) {
        static Admission of(
                MemberList roster, MembershipInput.Enter wish, Optional<Encryption> encryption) {
            return new Admission(
                    roster.changes(),
                    roster.nodes(),
                    encryption.map(all -> withoutFormer(all, roster, wish)));
        }

        /**
         * Nobody hears a node that was removed. Only the one that makes room may have to hand the
         * journal over to the new node, unless it was the same machine.
         */
        private static Encryption withoutFormer(
                Encryption all, MemberList roster, MembershipInput.Enter wish) {
            var own = all.of(wish.name()).map(Encryption.NodeKey::address);
            return new Encryption(
                    all.changes(),
                    all.wanted(),
                    all.closed(),
                    all.keys().stream()
                            .filter(key ->
                                    roster.node(key.node()).isPresent()
                                            || (wish.insteadOf().equals(Optional.of(key.node()))
                                                    && !own.equals(Optional.of(key.address()))))
                            .toList(),
                    all.renewals());
        }
    }

    /**
     * What the cluster log says about the members.
     *
     * @param isStored false if the configuration lists them instead
     * @param removalRefusal why a node cannot leave yet
     */
    public record Members(
            boolean isStored, Function<ServerName, Optional<String>> removalRefusal) {}

    private record Newcomer(MembershipInput.Enter wish, Optional<EncryptionInput.Admit> key) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("inviteServer", this::invite);
        routes.onNamed("removeServer", this::remove);
    }

    private HttpResponse invite(HttpRequest request) {
        Query.of(request);
        var token = Secrets.joinToken();
        carry(
                Optional.of(Caller.of(request)),
                "create join token",
                new MembershipInput.Invite(Secrets.hash(token)),
                "Retrying is safe: an unused token expires within an hour");
        return Answers.json(
                201,
                new Ticket(
                        token + api.endpoint().joinPort().map(it -> "." + it).orElse(""),
                        ownAddress(),
                        Instant.now().plus(MembershipLife.TOKEN_LASTS)));
    }

    private String ownAddress() {
        return api.reader().nodes().stream()
                .filter(node -> node.name().equals(api.reader().readiness().node()))
                .map(NodeInfo::address)
                .findFirst()
                .orElse("");
    }

    private HttpResponse remove(String name, HttpRequest request) {
        Query.of(request);
        var node = name(name);
        var roster =
                carry(
                        Optional.of(Caller.of(request)),
                        "remove node " + node,
                        new MembershipInput.Remove(node, members.removalRefusal().apply(node)),
                        "Retrying is safe: removing a node twice has no further effect");
        return Answers.json(
                200, new Removal(node, roster.nodes().stream().map(Member::name).toList()));
    }

    private static ServerName name(String text) {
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
        var wish =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "token, name, address, witness, insteadOf, key and keyAddress",
                        MembershipResource::newcomer);
        return join(wish.wish(), wish.key());
    }

    /** WireGuard knows no names, so a machine with one also tells its address in numbers. */
    private static Newcomer newcomer(Fields fields) {
        var wish = wish(fields);
        var address = fields.text("keyAddress", MOST_ADDRESS).orElse(wish.address());
        return new Newcomer(
                wish,
                fields.text("key", MOST_KEY)
                        .map(key -> new EncryptionInput.Admit(wish.name(), address, key)));
    }

    /** The new node gets its answer when its key is told: the others know by that whom to hear. */
    private HttpResponse join(MembershipInput.Enter wish, Optional<EncryptionInput.Admit> key) {
        var encryption = api.state(Singletons.ENCRYPTION);
        if (encryption.wanted() && key.isEmpty()) {
            throw new ProblemException(
                    Code.CONFLICT,
                    "This cluster's traffic is encrypted, but this machine has no WireGuard.",
                    "Use Linux 5.6 or newer, or install wireguard-go; if wg is missing, install wireguard-tools. A container needs --cap-add NET_ADMIN --device /dev/net/tun. Or turn encryption off: run 'belay cluster encrypt --off' on a cluster node.");
        }
        // Whoever has told a key is spoken to encrypted until it says itself that it is open.
        boolean isKnown = encryption.of(wish.name()).isPresent();
        var told = key.filter(_ -> encryption.wanted() || isKnown);
        if (!isKnown) {
            told.ifPresent(half -> mustBeHeard(encryption, half));
        }
        var leaving = wish.insteadOf().flatMap(members.removalRefusal());
        var roster =
                carry(
                        Optional.empty(),
                        "join node %s from %s".formatted(wish.name(), wish.address()),
                        new MembershipInput.Enter(
                                wish.hash(),
                                wish.name(),
                                wish.witness(),
                                wish.address(),
                                wish.insteadOf(),
                                leaving),
                        "Retrying is safe: the same token and name give the same result");
        var after = admitted(told);
        return Answers.json(200, Admission.of(roster, wish, after));
    }

    /** Before the node is in the list: there it would stay, and its token be used up. */
    private static void mustBeHeard(Encryption encryption, EncryptionInput.Admit key) {
        if (EncryptionLife.decide(encryption, Instant.now(), key)
                instanceof Rejected<EncryptionEvent, Void>(_, var why)) {
            throw new ProblemException(
                    Code.CONFLICT, Carrier.sentence(why), "Nothing was changed.");
        }
    }

    private Optional<Encryption> admitted(Optional<EncryptionInput.Admit> key) {
        if (key.isEmpty()) {
            // The new node will read all that ever was, and must not follow what is over.
            return Optional.of(api.state(Singletons.ENCRYPTION)).filter(past -> past.changes() > 0);
        }
        return Optional.of(
                api.carrier()
                        .carry(
                                new Carrier.Wish(
                                        "register key of " + key.get().node(),
                                        "/api/v1/cluster/encryption",
                                        "Retrying is safe: the same token and name give the same result",
                                        true),
                                api.entities()
                                        .request(
                                                Singletons.ENCRYPTION, key.get(), Optional.empty()),
                                Carrier.conflict("Fix the problem and join again.")));
    }

    private static MembershipInput.Enter wish(Fields fields) {
        var nameForm = "1 to 40 characters (a-z, 0-9 or '-'), starting with a letter";
        var name =
                fields.required(
                        "name",
                        fields.text("name", MOST_NAME, nameForm, MembershipResource::isName),
                        nameForm);
        var insteadOf = fields.text("insteadOf", MOST_NAME, nameForm, MembershipResource::isName);
        return new MembershipInput.Enter(
                Secrets.hash(
                        fields.required("token", fields.text("token", MOST_TOKEN), "the token")),
                new ServerName(name.isEmpty() ? "none" : name),
                fields.flag("witness", false),
                fields.required(
                        "address",
                        fields.text("address", MOST_ADDRESS),
                        "the machine's address on the cluster network"),
                insteadOf.map(ServerName::new),
                Optional.empty());
    }

    private MemberList carry(
            Optional<Caller> caller, String what, MembershipInput wish, String repeat) {
        return api.carrier()
                .carry(
                        new Carrier.Wish(what, "/api/v1/servers", repeat, true),
                        members.isStored()
                                ? api.entities()
                                        .request(
                                                Singletons.MEMBERS,
                                                wish,
                                                caller.map(it -> it.asks(wish)))
                                : CompletableFuture.completedFuture(
                                        new Reply.Refused<>(
                                                Reason.UNSUPPORTED,
                                                MembershipLife.IN_CONFIGURATION)),
                        Carrier.byReason(Code.SERVER_NOT_FOUND, "Nothing was changed."));
    }

    private static boolean isName(String text) {
        try {
            var _ = new ServerName(text);
            return true;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
