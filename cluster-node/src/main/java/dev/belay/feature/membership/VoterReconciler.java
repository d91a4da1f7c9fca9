package dev.belay.feature.membership;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.Singletons;
import dev.belay.config.HostAddress;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.persistence.raft.RaftJournal;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/**
 * While this node leads the journal, compares each second who shall vote, by the list of nodes,
 * with who does, and lets Raft take one step. Whoever leads next goes on from what there is then.
 *
 * @param raftPort that of all voters' Raft peers
 */
record VoterReconciler(ClusterModel model, RaftJournal journal, int raftPort) {
    /** Longer than the journal gives a step. */
    private static final Duration STEP_TIMEOUT = Duration.ofSeconds(20);

    void reconcile() throws InterruptedException {
        long appliedSequenceNr = model.lastSequenceNr(Singletons.MEMBERS.persistenceId());
        var members = model.state(Singletons.MEMBERS);
        if (!journal.isLeader() || !members.isFounded()) {
            return;
        }
        var desiredVoters =
                members.nodes().stream()
                        .filter(Member::hasVote)
                        .collect(
                                Collectors.toMap(
                                        Member::raftId,
                                        node ->
                                                HostAddress.withBrackets(node.address())
                                                        + ":"
                                                        + raftPort));
        if (journal.hasVoters(desiredVoters.keySet())) {
            return;
        }
        try {
            // This node's copy may lag, and voters must not be those of an old list.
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
