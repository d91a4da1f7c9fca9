package dev.belay.feature.membership;

import dev.belay.admin.EntityRequests;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.Singletons;
import dev.belay.config.NodeSettings;
import dev.belay.config.SavedMembers;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.persistence.raft.RaftJournal;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the list of nodes in the journal: who is in the cluster, and whether this node votes. A
 * node that gets or loses its vote starts its process anew, while its VMs run on.
 *
 * <p>A node votes until Raft does without it, whatever the list says: if it stopped before, the
 * others could be too few to let it go.
 */
final class MembershipSync {
    /** A change of voters is over after so many looks, of which there is one each second. */
    private static final int LONGER_THAN_A_CHANGE = 30;

    private static final Logger LOG = LoggerFactory.getLogger(MembershipSync.class);
    private static final Duration ANSWER = Duration.ofSeconds(3);

    private final EntityRequests entities;
    private final NodeSettings settings;
    private final ClusterModel model;
    private final RaftJournal journal;
    private final Runnable startAnew;
    private final Runnable leave;

    private SavedMembers copy; // Of the looks' thread only.

    /** How many nodes shall vote, until the list has it; 0: this node has nothing to say. */
    private int voters;

    /** For so many looks in a row this node has waited with a vote that it shall not have. */
    private int waits;

    /**
     * @param copy what this process started with
     * @param startAnew ends this process at once, to start again with another vote
     * @param leave ends this process for good: the node is no longer in the cluster
     */
    MembershipSync(NodeContext node, SavedMembers copy, Runnable startAnew, Runnable leave) {
        this.entities = node.entities();
        this.settings = node.settings();
        this.copy = copy;
        this.voters = settings.number("cluster.voters");
        this.model = node.model();
        this.journal = node.journal();
        this.startAnew = startAnew;
        this.leave = leave;
    }

    void look() throws InterruptedException {
        var roster = model.state(Singletons.MEMBERS);
        if (copy.founds() && !roster.isFounded()) {
            found();
        }
        // This node's copy may be old, so only the list itself knows whether that is new.
        // Missing voters could be most of those that are left when fewer vote.
        if (voters > 0
                && roster.isFounded()
                && settings.directory().missingVoters(model::isReachable).isEmpty()
                && isTaken(new MembershipInput.Choose(voters))) {
            LOG.info("cluster.voters applied: up to {} nodes will vote", voters);
            voters = 0;
        }
        if (roster.changes() > copy.changes()) {
            follow(roster);
        }
        if (copy.vote().isEmpty()) {
            takeVote();
        } else if (isToldOtherwise()) {
            LOG.warn(
                    "this node's vote was revoked before it took effect; restarting the node process");
            vote(copy.voteOf(copy.self()));
            startAnew.run();
        } else if (hasLostVote()) {
            vote("");
            if (copy.nodes().stream().noneMatch(node -> node.name().equals(copy.self()))) {
                leave.run();
                return;
            }
            LOG.warn(
                    "this node is no longer a voter; restarting the node process (VMs keep running)");
            startAnew.run();
        }
    }

    /**
     * Whether this node waits to be counted with a vote that the list does not give it any more. A
     * leader may still be about to count it, so that has to be so for a while.
     */
    private boolean isToldOtherwise() {
        boolean isSo = journal.waitsToVote() && !copy.voteOf(copy.self()).equals(copy.vote());
        waits = isSo ? waits + 1 : 0;
        return waits > LONGER_THAN_A_CHANGE;
    }

    private void found() throws InterruptedException {
        var founder = copy.nodes().getFirst();
        try {
            // No node of an older version was ever in this cluster.
            for (int next = journal.version() + 1; next <= ClusterVersion.NEWEST; next++) {
                journal.raise(next)
                        .toCompletableFuture()
                        .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
            }
            boolean _ = isTaken(new MembershipInput.Establish(founder));
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("membership is not initialized yet: {}", e.toString());
        }
    }

    /** Tells the list something; if it does not take that now, a later look tells it again. */
    private boolean isTaken(MembershipInput input) throws InterruptedException {
        try {
            var reply =
                    entities.request(Singletons.MEMBERS, input, Optional.empty())
                            .toCompletableFuture()
                            .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
            return reply instanceof Reply.Done;
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("membership change {} not accepted yet: {}", input, e.toString());
            return false;
        }
    }

    private void follow(MemberList roster) {
        LOG.info("cluster members: {}", roster.nodes().stream().map(Member::name).toList());
        keep(new SavedMembers(copy.self(), false, copy.vote(), roster.changes(), roster.nodes()));
        if (roster.node(copy.self()).isPresent()) {
            settings.directory()
                    .become(
                            SavedMembers.nodes(
                                    roster.nodes(), settings.directory().selfNode().port()));
        }
    }

    /** Without a vote, so the journal does not need this node in this moment. */
    private void takeVote() {
        var seat = copy.nodes().stream().filter(node -> node.name().equals(copy.self())).findAny();
        if (seat.isEmpty()) {
            leave.run();
        } else if (seat.get().votes()) {
            LOG.warn(
                    "this node is becoming a voter; restarting the node process (VMs keep running)");
            vote(seat.get().vote());
            startAnew.run();
        }
    }

    private boolean hasLostVote() throws InterruptedException {
        try {
            return journal.hasLostVote()
                    .toCompletableFuture()
                    .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return false; // Nobody says so.
        }
    }

    /** Notes with which vote the next process of this node starts; empty: with none. */
    private void vote(String id) {
        keep(new SavedMembers(copy.self(), false, id, copy.changes(), copy.nodes()));
    }

    private void keep(SavedMembers next) {
        try {
            next.write(settings.dataDir());
            copy = next;
        } catch (IOException e) {
            throw new IllegalStateException(
                    "Cannot save the node list in " + settings.dataDir(), e);
        }
    }
}
