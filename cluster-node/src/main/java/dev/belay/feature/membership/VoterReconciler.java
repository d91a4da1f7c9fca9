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
 * @param port that of all voters' Raft peers
 */
record VoterReconciler(ClusterModel model, RaftJournal journal, int port) {
    /** Longer than the journal gives a step. */
    private static final Duration STEP = Duration.ofSeconds(20);

    void look() throws InterruptedException {
        long read = model.newest(Singletons.MEMBERS.persistenceId());
        var roster = model.state(Singletons.MEMBERS);
        if (!journal.isLeader() || !roster.isFounded()) {
            return;
        }
        var shall =
                roster.nodes().stream()
                        .filter(Member::votes)
                        .collect(
                                Collectors.toMap(
                                        Member::vote,
                                        node ->
                                                HostAddress.beforePort(node.address())
                                                        + ":"
                                                        + port));
        if (journal.hasVoters(shall.keySet())) {
            return;
        }
        try {
            // This node's copy may lag, and voters must not be those of an old list.
            long newest =
                    journal.highest(Singletons.MEMBERS.persistenceId())
                            .toCompletableFuture()
                            .get(STEP.toMillis(), TimeUnit.MILLISECONDS);
            if (newest == read) {
                journal.changeVoters(shall)
                        .toCompletableFuture()
                        .get(STEP.toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (ExecutionException | TimeoutException e) {
            throw new IllegalStateException("Voter change failed", e);
        }
    }
}
