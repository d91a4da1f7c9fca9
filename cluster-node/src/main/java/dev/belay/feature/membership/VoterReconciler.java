package dev.belay.feature.membership;

import static java.util.stream.Collectors.toMap;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.Singletons;
import dev.belay.config.HostAddress;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.persistence.raft.RaftJournal;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Changes the Raft configuration, one step per call, until its voters match the cluster's member
 * list. Only the Raft leader acts. This class keeps no state, so a new leader can continue an
 * unfinished change.
 */
record VoterReconciler(ClusterModel model, RaftJournal journal, int raftPort) {
    /** Exceeds the timeout that {@link RaftJournal} applies to one configuration change. */
    private static final Duration STEP_TIMEOUT = Duration.ofSeconds(20);

    void reconcile() throws InterruptedException {
        long appliedSequenceNr = model.lastSequenceNr(Singletons.MEMBERS.persistenceId());
        var memberList = model.state(Singletons.MEMBERS);
        if (!journal.isLeader() || !memberList.isFounded()) {
            return;
        }
        var desiredVoters =
                memberList.nodes().stream()
                        .filter(Member::hasVote)
                        .collect(
                                toMap(
                                        Member::raftId,
                                        node ->
                                                HostAddress.withBrackets(node.address())
                                                        + ":"
                                                        + raftPort));
        if (journal.hasExactVoters(desiredVoters.keySet())) {
            return;
        }
        try {
            // This node's view may lag, and the voters must not be changed based on a stale member
            // list.
            long highestSequenceNr =
                    journal.highestSequenceNr(Singletons.MEMBERS.persistenceId())
                            .toCompletableFuture()
                            .get(STEP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            if (highestSequenceNr == appliedSequenceNr) {
                journal.changeVoters(desiredVoters)
                        .toCompletableFuture()
                        .get(STEP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalStateException("Voter change failed", e);
        }
    }
}
