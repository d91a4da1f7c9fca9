package dev.belay.decision.membership;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.membership.MemberList.Invitation;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipEvent.ClusterFounded;
import dev.belay.decision.membership.MembershipEvent.NodeAdded;
import dev.belay.decision.membership.MembershipEvent.NodeRemoved;
import dev.belay.decision.membership.MembershipEvent.TokenMade;
import dev.belay.decision.membership.MembershipEvent.VotersChosen;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Who is in the cluster, as plain values. One event uses up a token and adds its node. */
public final class MembershipLife {
    /** How long a token lets somebody join. */
    public static final Duration TOKEN_LASTS = Duration.ofHours(1);

    /** Each is heard by all others. */
    public static final int MOST = 100;

    /** Old tokens are told from foreign ones for so long. */
    private static final Duration REMEMBERED = Duration.ofDays(1);

    private static final int MOST_TOKENS = 100;

    /** What whoever wants to change the list is told where there is none in the journal. */
    public static final String IN_CONFIGURATION =
            "This cluster uses a static node list. Edit cluster.nodes in belay.conf on every node, as described in cluster.md";

    private MembershipLife() {}

    public static Decision<MembershipEvent, Void> decide(
            MemberList roster, Instant at, MembershipInput input) {
        return switch (input) {
            case MembershipInput.Establish(var founder) ->
                    roster.isFounded()
                            ? new Ignored<>("cluster already created")
                            : accepted(new ClusterFounded(at, founder));
            case MembershipInput _ when !roster.isFounded() ->
                    refused("The cluster is still being created. Try again in a moment");
            case MembershipInput.Invite _ when roster.nodes().size() >= MOST ->
                    new Rejected<>(
                            Reason.CONFLICT,
                            "A cluster can have at most %d nodes. Create a second cluster"
                                    .formatted(MOST));
            case MembershipInput.Invite _
                    when roster.invitations().stream().filter(one -> isOpen(one, at)).count()
                            >= MOST_TOKENS ->
                    new Rejected<>(
                            Reason.CONFLICT,
                            "There are already %d unused join tokens. Use one of them, or wait an hour for them to expire"
                                    .formatted(MOST_TOKENS));
            case MembershipInput.Invite(var hash) ->
                    accepted(new TokenMade(at, hash, at.plus(TOKEN_LASTS)));
            case MembershipInput.Enter join -> join(roster, at, join);
            case MembershipInput.Choose(var most) when most == roster.most() ->
                    new Ignored<>("voter count unchanged");
            case MembershipInput.Choose(var most) -> {
                var after = VoterSelection.of(roster.nodes(), roster.votes(), most);
                yield accepted(new VotersChosen(at, most, after.nodes(), after.votes()));
            }
            case MembershipInput.Remove(var name, var busy) -> remove(roster, at, name, busy);
        };
    }

    private static Decision<MembershipEvent, Void> accepted(MembershipEvent event) {
        return new Accepted<>(List.of(event), List.of());
    }

    private static boolean isOpen(Invitation invitation, Instant at) {
        return invitation.usedBy().isEmpty() && invitation.end().isAfter(at);
    }

    private static Decision<MembershipEvent, Void> join(
            MemberList roster, Instant at, MembershipInput.Enter join) {
        var known =
                roster.invitations().stream()
                        .filter(one -> one.hash().equals(join.hash()))
                        .findFirst();
        // An answer may get lost. Whoever asks again much later has lost its data instead.
        if (known.isPresent()
                && known.get().usedBy().equals(Optional.of(join.name()))
                && known.get().end().isAfter(at)) {
            return roster.node(join.name())
                    .filter(node -> node.address().equals(join.address()))
                    .<Decision<MembershipEvent, Void>>map(_ -> new Ignored<>("already joined"))
                    .orElseGet(() -> refused("This token was already used by another machine"));
        }
        return refusal(roster, at, join, known)
                .map(MembershipLife::refused)
                .orElseGet(() -> accepted(added(roster, at, join)));
    }

    private static Decision<MembershipEvent, Void> refused(String why) {
        return new Rejected<>(Reason.CONFLICT, why);
    }

    /** Why a node may not join, and what to do; empty: it may. */
    private static Optional<String> refusal(
            MemberList roster, Instant at, MembershipInput.Enter join, Optional<Invitation> token) {
        var another = "Create a new one by running 'belay server add' on a cluster node";
        if (token.isEmpty()) {
            return Optional.of("This token does not belong to this cluster. " + another);
        }
        if (token.get().usedBy().isPresent()) {
            return Optional.of(
                    "This token was already used by %s. %s"
                            .formatted(token.get().usedBy().get(), another));
        }
        if (!token.get().end().isAfter(at)) {
            return Optional.of(
                    "This token has expired (tokens are valid for one hour). " + another);
        }
        if (join.insteadOf().isPresent() && roster.node(join.insteadOf().get()).isEmpty()) {
            return Optional.of(
                    "Cannot replace %s: no such node. See: belay server list"
                            .formatted(join.insteadOf().get()));
        }
        if (roster.node(join.name()).isPresent() || roster.former().contains(join.name())) {
            return Optional.of(
                    "The name %s belongs to a %s member of this cluster. Choose a different name: belay join --name NAME"
                            .formatted(
                                    join.name(),
                                    roster.node(join.name()).isPresent() ? "current" : "former"));
        }
        var neighbour =
                left(roster, join.insteadOf())
                        .filter(node -> node.address().equals(join.address()))
                        .findFirst();
        return neighbour
                .map(node ->
                        "The address %s is already used by %s. Specify this machine's address on the cluster network: belay join --address ADDRESS"
                                .formatted(join.address(), node.name()))
                .or(join::busy);
    }

    private static Stream<Member> left(MemberList roster, Optional<ServerName> without) {
        return roster.nodes().stream().filter(node -> !Optional.of(node.name()).equals(without));
    }

    private static NodeAdded added(MemberList roster, Instant at, MembershipInput.Enter join) {
        var nodes = new ArrayList<>(left(roster, join.insteadOf()).toList());
        nodes.add(new Member(join.name(), join.witness(), join.address(), ""));
        var after = VoterSelection.of(nodes, roster.votes(), roster.most());
        return new NodeAdded(
                at, join.name(), join.hash(), join.insteadOf(), after.nodes(), after.votes());
    }

    private static Decision<MembershipEvent, Void> remove(
            MemberList roster, Instant at, ServerName name, Optional<String> busy) {
        if (roster.node(name).isEmpty()) {
            return roster.former().contains(name)
                    ? new Ignored<>("already removed")
                    : new Rejected<>(Reason.NOT_FOUND, "No such node: " + name);
        }
        if (roster.nodes().size() == 1) {
            return refused("%s is the only node in this cluster".formatted(name));
        }
        if (left(roster, Optional.of(name)).allMatch(Member::witness)) {
            return refused("%s is the only server in this cluster".formatted(name));
        }
        if (busy.isPresent()) {
            return refused(busy.get());
        }
        var after =
                VoterSelection.of(
                        left(roster, Optional.of(name)).toList(), roster.votes(), roster.most());
        return accepted(new NodeRemoved(at, name, after.nodes(), after.votes()));
    }

    /** Exhaustive over events and free of rules. */
    public static MemberList apply(MemberList roster, MembershipEvent event) {
        return switch (event) {
            case ClusterFounded(_, var founder) ->
                    new MemberList(
                            1, List.of(founder), 1, VoterSelection.USUAL, List.of(), List.of());
            case TokenMade(var at, var hash, var end) ->
                    new MemberList(
                            roster.changes() + 1,
                            roster.nodes(),
                            roster.votes(),
                            roster.most(),
                            Stream.concat(
                                            roster.invitations().stream()
                                                    .filter(one ->
                                                            one.end().plus(REMEMBERED).isAfter(at)),
                                            Stream.of(new Invitation(hash, end, Optional.empty())))
                                    .toList(),
                            roster.former());
            case NodeAdded(_, var name, var hash, var insteadOf, var nodes, var votes) ->
                    new MemberList(
                            roster.changes() + 1,
                            nodes,
                            votes,
                            roster.most(),
                            roster.invitations().stream()
                                    .map(one ->
                                            one.hash().equals(hash)
                                                    ? new Invitation(
                                                            hash, one.end(), Optional.of(name))
                                                    : one)
                                    .toList(),
                            Stream.concat(roster.former().stream(), insteadOf.stream()).toList());
            case VotersChosen(_, var most, var nodes, var votes) ->
                    new MemberList(
                            roster.changes() + 1,
                            nodes,
                            votes,
                            most,
                            roster.invitations(),
                            roster.former());
            case NodeRemoved(_, var name, var nodes, var votes) ->
                    new MemberList(
                            roster.changes() + 1,
                            nodes,
                            votes,
                            roster.most(),
                            roster.invitations(),
                            Stream.concat(roster.former().stream(), Stream.of(name)).toList());
        };
    }
}
