package dev.belay.decision.membership;

import static dev.belay.decision.Decision.accepted;
import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.membership.MemberList.Invitation;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipEvent.ClusterFounded;
import dev.belay.decision.membership.MembershipEvent.JoinTokenCreated;
import dev.belay.decision.membership.MembershipEvent.MaxVotersSet;
import dev.belay.decision.membership.MembershipEvent.NodeAdded;
import dev.belay.decision.membership.MembershipEvent.NodeRemoved;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The pure state machine for cluster membership. Each join token is stored as an {@code
 * Invitation}. A single event both consumes the token and adds the node.
 *
 * <p>A request to remove or replace a node may carry a {@code removalBlocker}, which explains why
 * that node cannot be removed.
 */
public final class MembershipStateMachine {
    public static final Duration TOKEN_LIFETIME = Duration.ofHours(1);

    /** The cluster size is limited, because every node communicates with every other node. */
    public static final int MAX_NODES = 100;

    /** Expired tokens are kept so that error messages can distinguish them from unknown tokens. */
    private static final Duration EXPIRED_TOKEN_RETENTION = Duration.ofDays(1);

    private static final int MAX_UNUSED_TOKENS = 100;

    public static final String STATIC_MEMBERSHIP_MESSAGE =
            "This cluster uses a static node list. Edit cluster.nodes in belay.conf on every node, as described in cluster.md";

    private MembershipStateMachine() {}

    public static Decision<MembershipEvent, Void> decide(
            MemberList members, Instant at, MembershipInput input) {
        return switch (input) {
            case MembershipInput.CreateCluster(var founder) ->
                    members.isFounded()
                            ? new Ignored<>("cluster already created")
                            : accepted(new ClusterFounded(at, founder));
            case MembershipInput _ when !members.isFounded() ->
                    conflict("The cluster is still being created. Try again in a moment");
            case MembershipInput.CreateJoinToken _ when members.nodes().size() >= MAX_NODES ->
                    conflict(
                            "A cluster can have at most %d nodes. Create a second cluster"
                                    .formatted(MAX_NODES));
            case MembershipInput.CreateJoinToken _
                    when members.invitations().stream()
                                    .filter(invitation -> isUsable(invitation, at))
                                    .count()
                            >= MAX_UNUSED_TOKENS ->
                    conflict(
                            "There are already %d unused join tokens. Use one of them, or wait an hour for them to expire"
                                    .formatted(MAX_UNUSED_TOKENS));
            case MembershipInput.CreateJoinToken(var tokenHash) ->
                    accepted(new JoinTokenCreated(at, tokenHash, at.plus(TOKEN_LIFETIME)));
            case MembershipInput.Join request -> onJoin(members, at, request);
            case MembershipInput.SetMaxVoters(var maxVoters)
                    when maxVoters == members.maxVoters() ->
                    new Ignored<>("voter count unchanged");
            case MembershipInput.SetMaxVoters(var maxVoters) -> {
                var assignment =
                        VoterSelection.assign(members.nodes(), members.raftIdsIssued(), maxVoters);
                yield accepted(
                        new MaxVotersSet(
                                at, maxVoters, assignment.nodes(), assignment.raftIdsIssued()));
            }
            // Duplicates are allowed, because nodes that swap addresses report them one by one.
            case MembershipInput.SetAddress(var name, var address) ->
                    members.node(name).filter(node -> !node.address().equals(address)).isPresent()
                            ? accepted(new MembershipEvent.NodeAddressChanged(at, name, address))
                            : new Ignored<>("address unchanged, or not a member");
            case MembershipInput.Remove(var name, var removalBlocker) ->
                    onRemove(members, at, name, removalBlocker);
        };
    }

    private static boolean isUsable(Invitation invitation, Instant at) {
        return invitation.usedBy().isEmpty() && invitation.expiresAt().isAfter(at);
    }

    private static Decision<MembershipEvent, Void> onJoin(
            MemberList members, Instant at, MembershipInput.Join request) {
        var storedToken =
                members.invitations().stream()
                        .filter(invitation -> invitation.tokenHash().equals(request.tokenHash()))
                        .findFirst();
        // Accept a repeated request while the token is valid, because the first reply may have been
        // lost. After the token has expired, a repeated request means that the node has lost its
        // data.
        if (storedToken.isPresent()
                && storedToken.get().usedBy().equals(Optional.of(request.name()))
                && storedToken.get().expiresAt().isAfter(at)) {
            return members.node(request.name())
                    .filter(node -> node.address().equals(request.address()))
                    .<Decision<MembershipEvent, Void>>map(_ -> new Ignored<>("already joined"))
                    .orElseGet(() -> conflict("This token was already used by another machine"));
        }
        return refusalReason(members, at, request, storedToken)
                .<Decision<MembershipEvent, Void>>map(Decision::conflict)
                .orElseGet(() -> accepted(nodeAddedEvent(members, at, request)));
    }

    private static Optional<String> refusalReason(
            MemberList members,
            Instant at,
            MembershipInput.Join request,
            Optional<Invitation> storedToken) {
        var newTokenHint = "Create a new one by running 'belay server add' on a cluster node";
        if (storedToken.isEmpty()) {
            return Optional.of("This token does not belong to this cluster. " + newTokenHint);
        }
        if (storedToken.get().usedBy().isPresent()) {
            return Optional.of(
                    "This token was already used by %s. %s"
                            .formatted(storedToken.get().usedBy().get(), newTokenHint));
        }
        if (!storedToken.get().expiresAt().isAfter(at)) {
            return Optional.of(
                    "This token has expired (tokens are valid for one hour). " + newTokenHint);
        }
        if (request.replacedNode().isPresent()
                && members.node(request.replacedNode().get()).isEmpty()) {
            return Optional.of(
                    "Cannot replace %s: no such node. See: belay server list"
                            .formatted(request.replacedNode().get()));
        }
        if (members.node(request.name()).isPresent()
                || members.formerNames().contains(request.name())) {
            return Optional.of(
                    "The name %s belongs to a %s member of this cluster. Choose a different name: belay join --name NAME"
                            .formatted(
                                    request.name(),
                                    members.node(request.name()).isPresent()
                                            ? "current"
                                            : "former"));
        }
        var addressOwner =
                membersExcept(members, request.replacedNode())
                        .filter(node -> node.address().equals(request.address()))
                        .findFirst();
        return addressOwner
                .map(node ->
                        "The address %s is already used by %s. Specify this machine's address on the cluster network: belay join --address ADDRESS"
                                .formatted(request.address(), node.name()))
                .or(request::removalBlocker);
    }

    private static Stream<Member> membersExcept(MemberList members, Optional<ServerName> excluded) {
        return members.nodes().stream().filter(node -> !Optional.of(node.name()).equals(excluded));
    }

    private static NodeAdded nodeAddedEvent(
            MemberList members, Instant at, MembershipInput.Join request) {
        var nodes = new ArrayList<>(membersExcept(members, request.replacedNode()).toList());
        nodes.add(new Member(request.name(), request.witness(), request.address(), ""));
        var assignment = VoterSelection.assign(nodes, members.raftIdsIssued(), members.maxVoters());
        return new NodeAdded(
                at,
                request.name(),
                request.tokenHash(),
                request.replacedNode(),
                assignment.nodes(),
                assignment.raftIdsIssued());
    }

    private static Decision<MembershipEvent, Void> onRemove(
            MemberList members, Instant at, ServerName name, Optional<String> removalBlocker) {
        if (members.node(name).isEmpty()) {
            return members.formerNames().contains(name)
                    ? new Ignored<>("already removed")
                    : new Rejected<>(Reason.NOT_FOUND, "No such node: " + name);
        }
        if (members.nodes().size() == 1) {
            return conflict("%s is the only node in this cluster".formatted(name));
        }
        if (membersExcept(members, Optional.of(name)).allMatch(Member::witness)) {
            return conflict("%s is the only server in this cluster".formatted(name));
        }
        if (removalBlocker.isPresent()) {
            return conflict(removalBlocker.get());
        }
        var assignment =
                VoterSelection.assign(
                        membersExcept(members, Optional.of(name)).toList(),
                        members.raftIdsIssued(),
                        members.maxVoters());
        return accepted(new NodeRemoved(at, name, assignment.nodes(), assignment.raftIdsIssued()));
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static MemberList apply(MemberList members, MembershipEvent event) {
        return switch (event) {
            case ClusterFounded(_, var founder) ->
                    new MemberList(
                            1,
                            List.of(founder),
                            1,
                            VoterSelection.DEFAULT_VOTER_COUNT,
                            List.of(),
                            List.of());
            case JoinTokenCreated(var at, var tokenHash, var expiresAt) ->
                    new MemberList(
                            members.version() + 1,
                            members.nodes(),
                            members.raftIdsIssued(),
                            members.maxVoters(),
                            Stream.concat(
                                            members.invitations().stream()
                                                    .filter(invitation ->
                                                            invitation
                                                                    .expiresAt()
                                                                    .plus(EXPIRED_TOKEN_RETENTION)
                                                                    .isAfter(at)),
                                            Stream.of(
                                                    new Invitation(
                                                            tokenHash,
                                                            expiresAt,
                                                            Optional.empty())))
                                    .toList(),
                            members.formerNames());
            case NodeAdded(
                            _,
                            var name,
                            var tokenHash,
                            var replacedNode,
                            var nodes,
                            var raftIdsIssued) ->
                    new MemberList(
                            members.version() + 1,
                            nodes,
                            raftIdsIssued,
                            members.maxVoters(),
                            members.invitations().stream()
                                    .map(invitation ->
                                            invitation.tokenHash().equals(tokenHash)
                                                    ? new Invitation(
                                                            tokenHash,
                                                            invitation.expiresAt(),
                                                            Optional.of(name))
                                                    : invitation)
                                    .toList(),
                            Stream.concat(members.formerNames().stream(), replacedNode.stream())
                                    .toList());
            case MaxVotersSet(_, var maxVoters, var nodes, var raftIdsIssued) ->
                    new MemberList(
                            members.version() + 1,
                            nodes,
                            raftIdsIssued,
                            maxVoters,
                            members.invitations(),
                            members.formerNames());
            case MembershipEvent.ClusterRecovered(_, var survivor, var lostNodes) ->
                    new MemberList(
                            members.version() + 1,
                            List.of(survivor),
                            members.raftIdsIssued() + 1,
                            members.maxVoters(),
                            List.of(),
                            Stream.concat(members.formerNames().stream(), lostNodes.stream())
                                    .filter(name -> !name.equals(survivor.name()))
                                    .distinct()
                                    .toList());
            case MembershipEvent.NodeAddressChanged(_, var name, var address) ->
                    new MemberList(
                            members.version() + 1,
                            members.nodes().stream()
                                    .map(node ->
                                            node.name().equals(name)
                                                    ? node.withAddress(address)
                                                    : node)
                                    .toList(),
                            members.raftIdsIssued(),
                            members.maxVoters(),
                            members.invitations(),
                            members.formerNames());
            case NodeRemoved(_, var name, var nodes, var raftIdsIssued) ->
                    new MemberList(
                            members.version() + 1,
                            nodes,
                            raftIdsIssued,
                            members.maxVoters(),
                            members.invitations(),
                            Stream.concat(members.formerNames().stream(), Stream.of(name))
                                    .toList());
        };
    }
}
