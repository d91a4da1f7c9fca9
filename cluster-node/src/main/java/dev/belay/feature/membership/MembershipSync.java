package dev.belay.feature.membership;

import dev.belay.admin.EntityRequests;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterVersion;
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
 * Keeps this node consistent with the member list, which is stored in the cluster log. The list
 * determines which nodes are in the cluster and which of them are Raft voters. A node that gains or
 * loses its vote restarts its process. Its VMs keep running.
 *
 * <p>Regardless of the member list, a node keeps voting until it has been removed from the Raft
 * configuration. If it stopped earlier, the remaining voters might lack the quorum to commit that
 * removal.
 */
final class MembershipSync {
    /** At one poll per second, this outlasts any Raft configuration change. */
    private static final int POLLS_TO_CONFIRM_REVOCATION = 30;

    private static final Logger LOG = LoggerFactory.getLogger(MembershipSync.class);
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

    private final EntityRequests entities;
    private final NodeSettings settings;
    private final ClusterModel model;
    private final RaftJournal journal;
    private final Runnable restart;
    private final Runnable leave;

    private SavedMembers savedMembers; // Accessed only by the polling thread.

    /**
     * The value of {@code cluster.voters} that has yet to be committed. It is 0 if the setting is
     * absent or already committed.
     */
    private int pendingMaxVoters;

    private int revokedPromotionPolls;

    /**
     * Creates the sync, whose {@link #reconcile} method must be called periodically.
     *
     * @param savedMembers the member list with which this process started
     * @param restart exits this process immediately, so that it restarts with a changed voting role
     * @param leave exits this process without a restart, after the node has been removed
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
        // Submit cluster.voters even if it appears unchanged, because the local view may be stale.
        // Submit it only while all voters are reachable. Otherwise a lower limit could remove
        // reachable voters and leave too few for a quorum.
        if (pendingMaxVoters > 0
                && members.isFounded()
                && settings.nodeDirectory().unreachableVoters(model::isReachable).isEmpty()
                && tryCommit(new MembershipInput.SetMaxVoters(pendingMaxVoters))) {
            LOG.info("cluster.voters applied: up to {} nodes will vote", pendingMaxVoters);
            pendingMaxVoters = 0;
        }
        if (members.isFounded()
                && members.version() >= savedMembers.revision()
                && !savedMembers.updatedFrom(members).equals(savedMembers)) {
            applyMembers(members);
        }
        // Each node reports only its own address, so that a typing error on one node cannot spread.
        if (savedMembers.movedNodes().contains(savedMembers.self())) {
            boolean _ =
                    tryCommit(
                            new MembershipInput.SetAddress(
                                    savedMembers.self(), settings.self().address()));
        }
        if (savedMembers.raftId().isEmpty()) {
            reconcileNonVoter();
        } else if (isPromotionRevoked()) {
            LOG.warn(
                    "this node's vote was revoked before it took effect; restarting the node process");
            saveRaftId(savedMembers.raftIdOf(savedMembers.self()));
            restart.run();
        } else if (wasRemovedAsVoter()) {
            saveRaftId("");
            if (savedMembers.nodes().stream()
                    .noneMatch(node -> node.name().equals(savedMembers.self()))) {
                leave.run();
                return;
            }
            LOG.warn(
                    "this node is no longer a voter; restarting the node process (VMs keep running)");
            restart.run();
        }
    }

    /**
     * Returns whether the member list has withdrawn this node's Raft ID before its promotion to
     * voter. A leader may complete a promotion that it has already begun, so the revocation counts
     * only after many consecutive polls.
     */
    private boolean isPromotionRevoked() {
        boolean appearsRevoked =
                journal.isAwaitingPromotion()
                        && !savedMembers
                                .raftIdOf(savedMembers.self())
                                .equals(savedMembers.raftId());
        revokedPromotionPolls = appearsRevoked ? revokedPromotionPolls + 1 : 0;
        return revokedPromotionPolls > POLLS_TO_CONFIRM_REVOCATION;
    }

    private void createCluster() throws InterruptedException {
        var founder = savedMembers.nodes().getFirst();
        try {
            // A new cluster has no nodes with older software, so it can use the newest cluster
            // version immediately.
            for (int version = journal.clusterVersion() + 1;
                    version <= ClusterVersion.NEWEST;
                    version++) {
                journal.upgradeVersion(version)
                        .toCompletableFuture()
                        .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            }
            boolean _ = tryCommit(new MembershipInput.CreateCluster(founder));
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("membership is not initialized yet: {}", e.toString());
        }
    }

    /** Submits a change and returns whether it was committed. If not, a later poll retries. */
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
        var previous = savedMembers;
        save(previous.updatedFrom(members));
        if (savedMembers.nodes().stream()
                .anyMatch(node ->
                        !previous.addressOf(node.name())
                                .orElse(node.address())
                                .equals(node.address()))) {
            // Raft connections keep their addresses for as long as the process runs.
            LOG.warn("a node's address has changed; restarting the node process");
            restart.run();
        }
        if (members.node(savedMembers.self()).isPresent()) {
            settings.nodeDirectory()
                    .update(
                            SavedMembers.toNodes(
                                    savedMembers.nodes(),
                                    settings.nodeDirectory().selfNode().port()));
        }
    }

    /**
     * Leaves the cluster or restarts as a voter if the member list requires it. Exiting is safe,
     * because this node is not part of the quorum.
     */
    private void reconcileNonVoter() {
        var member =
                savedMembers.nodes().stream()
                        .filter(node -> node.name().equals(savedMembers.self()))
                        .findAny();
        if (member.isEmpty()) {
            leave.run();
        } else if (member.get().hasVote()) {
            LOG.warn(
                    "this node is becoming a voter; restarting the node process (VMs keep running)");
            saveRaftId(member.get().raftId());
            restart.run();
        }
    }

    private boolean wasRemovedAsVoter() throws InterruptedException {
        try {
            return journal.wasRemovedAsVoter()
                    .toCompletableFuture()
                    .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return false; // Keep voting until Raft confirms the removal.
        }
    }

    /**
     * Saves the Raft ID that this node will use after its next restart. The ID is empty for a
     * non-voter.
     */
    private void saveRaftId(String raftId) {
        save(savedMembers.withRaftId(raftId));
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
