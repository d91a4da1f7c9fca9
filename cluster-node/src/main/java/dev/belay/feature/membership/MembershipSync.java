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
    private static final int MAX_REVOKED_PROMOTION_POLLS = 30;

    private static final Logger LOG = LoggerFactory.getLogger(MembershipSync.class);
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

    private final EntityRequests entities;
    private final NodeSettings settings;
    private final ClusterModel model;
    private final RaftJournal journal;
    private final Runnable restart;
    private final Runnable leave;

    private SavedMembers savedMembers; // Of the looks' thread only.

    /** How many nodes shall vote, until the list has it; 0: this node has nothing to say. */
    private int pendingMaxVoters;

    /** For so many looks in a row this node has waited with a vote that it shall not have. */
    private int revokedPromotionPolls;

    /**
     * @param savedMembers what this process started with
     * @param restart ends this process at once, to start again with another vote
     * @param leave ends this process for good: the node is no longer in the cluster
     */
    MembershipSync(NodeContext node, SavedMembers savedMembers, Runnable restart, Runnable leave) {
        this.entities = node.entities();
        this.settings = node.settings();
        this.savedMembers = savedMembers;
        this.pendingMaxVoters = settings.intValue("cluster.voters");
        this.model = node.model();
        this.journal = node.journal();
        this.restart = restart;
        this.leave = leave;
    }

    void reconcile() throws InterruptedException {
        var members = model.state(Singletons.MEMBERS);
        if (savedMembers.isFounding() && !members.isFounded()) {
            createCluster();
        }
        // This node's copy may be old, so only the list itself knows whether that is new.
        // Missing voters could be most of those that are left when fewer vote.
        if (pendingMaxVoters > 0
                && members.isFounded()
                && settings.nodeDirectory().missingVoters(model::isReachable).isEmpty()
                && tryCommit(new MembershipInput.SetMaxVoters(pendingMaxVoters))) {
            LOG.info("cluster.voters applied: up to {} nodes will vote", pendingMaxVoters);
            pendingMaxVoters = 0;
        }
        if (members.version() > savedMembers.revision()) {
            applyMembers(members);
        }
        if (savedMembers.raftId().isEmpty()) {
            reconcileNonVoter();
        } else if (isPromotionRevoked()) {
            LOG.warn(
                    "this node's vote was revoked before it took effect; restarting the node process");
            saveRaftId(savedMembers.raftIdOf(savedMembers.self()));
            restart.run();
        } else if (hasLostVote()) {
            saveRaftId("");
            if (savedMembers.nodes().stream().noneMatch(node -> node.name().equals(savedMembers.self()))) {
                leave.run();
                return;
            }
            LOG.warn(
                    "this node is no longer a voter; restarting the node process (VMs keep running)");
            restart.run();
        }
    }

    /**
     * Whether this node waits to be counted with a vote that the list does not give it any more. A
     * leader may still be about to count it, so that has to be so for a while.
     */
    private boolean isPromotionRevoked() {
        boolean appearsRevoked = journal.isAwaitingPromotion() && !savedMembers.raftIdOf(savedMembers.self()).equals(savedMembers.raftId());
        revokedPromotionPolls = appearsRevoked ? revokedPromotionPolls + 1 : 0;
        return revokedPromotionPolls > MAX_REVOKED_PROMOTION_POLLS;
    }

    private void createCluster() throws InterruptedException {
        var founder = savedMembers.nodes().getFirst();
        try {
            // No node of an older version was ever in this cluster.
            for (int version = journal.version() + 1; version <= ClusterVersion.NEWEST; version++) {
                journal.upgradeVersion(version)
                        .toCompletableFuture()
                        .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            }
            boolean _ = tryCommit(new MembershipInput.CreateCluster(founder));
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("membership is not initialized yet: {}", e.toString());
        }
    }

    /** Tells the list something; if it does not take that now, a later look tells it again. */
    private boolean tryCommit(MembershipInput input) throws InterruptedException {
        try {
            var reply =
                    entities.request(Singletons.MEMBERS, input, Optional.empty())
                            .toCompletableFuture()
                            .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            return reply instanceof Reply.Done;
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("membership change {} not accepted yet: {}", input, e.toString());
            return false;
        }
    }

    private void applyMembers(MemberList members) {
        LOG.info("cluster members: {}", members.nodes().stream().map(Member::name).toList());
        save(new SavedMembers(savedMembers.self(), false, savedMembers.raftId(), members.version(), members.nodes()));
        if (members.node(savedMembers.self()).isPresent()) {
            settings.nodeDirectory()
                    .update(
                            SavedMembers.toNodes(
                                    members.nodes(), settings.nodeDirectory().selfNode().port()));
        }
    }

    /** Without a vote, so the journal does not need this node in this moment. */
    private void reconcileNonVoter() {
        var member = savedMembers.nodes().stream().filter(node -> node.name().equals(savedMembers.self())).findAny();
        if (member.isEmpty()) {
            leave.run();
        } else if (member.get().hasVote()) {
            LOG.warn(
                    "this node is becoming a voter; restarting the node process (VMs keep running)");
            saveRaftId(member.get().raftId());
            restart.run();
        }
    }

    private boolean hasLostVote() throws InterruptedException {
        try {
            return journal.wasRemovedAsVoter()
                    .toCompletableFuture()
                    .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return false; // Nobody says so.
        }
    }

    /** Notes with which vote the next process of this node starts; empty: with none. */
    private void saveRaftId(String raftId) {
        save(new SavedMembers(savedMembers.self(), false, raftId, savedMembers.revision(), savedMembers.nodes()));
    }

    private void save(SavedMembers updated) {
        try {
            updated.write(settings.dataDir());
            savedMembers = updated;
        } catch (IOException e) {
            throw new IllegalStateException(
                    "Cannot save the node list in " + settings.dataDir(), e);
        }
    }
}
