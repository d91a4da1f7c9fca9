package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.ClusterFormation;
import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Tests the two journal services that work without an actor system: renewing a server's lease (its
 * permission to run VMs), and deciding which node may found a new Pekko cluster. Each new cluster
 * gets the next generation number. A run ID identifies one start of a node's process.
 */
@Execution(ExecutionMode.CONCURRENT)
class LeaseAndFormationTest {
    private static final ServerName ALPHA = new ServerName("alpha");

    @TempDir Path directory;

    private static void appendWithGuard(RaftJournal journal, long sequenceNr, JournalGuard guard) {
        var append =
                new Command.Append(
                        "server|alpha",
                        "w",
                        true,
                        List.of(new StoredEvent(sequenceNr, new byte[1])),
                        List.of(guard));
        assertThat(awaitResult(journal.append(append))).isEqualTo(new JournalReply.Done());
    }

    /**
     * Returns a task that keeps renewing the lease, and counts the renewals that were granted
     * although they started after the server was fenced.
     */
    private static Callable<Integer> renewalLoop(
            RaftJournal journal,
            Incarnation incarnation,
            AtomicBoolean fenced,
            AtomicInteger grantCount) {
        return () -> {
            int lateGrants = 0;
            int renewalsAfterFence = 0;
            while (renewalsAfterFence < 30) {
                boolean startedAfterFence = fenced.get();
                var verdict = awaitResult(journal.renew(ALPHA, incarnation));
                if (verdict == Verdict.GRANTED) {
                    grantCount.incrementAndGet();
                    lateGrants += startedAfterFence ? 1 : 0;
                }
                renewalsAfterFence += startedAfterFence ? 1 : 0;
            }
            return lateGrants;
        };
    }

    /** Only the latest of these requests retries. */
    @Test
    void answersAllPendingRenewalsWhenTheQuorumReturns() {
        try (var voters = TestVoters.start(directory, 3)) {
            var incarnation = new Incarnation(1);
            appendWithGuard(voters.journal("a"), 1, new JournalGuard.Admits(ALPHA, incarnation));
            voters.stopVoter("b");
            voters.stopVoter("c");
            var renewals =
                    Stream.generate(() -> voters.journal("a").renew(ALPHA, incarnation))
                            .limit(5)
                            .toList();
            voters.startVoter("b");
            voters.startVoter("c");
            assertThat(renewals).map(TestVoters::awaitResult).containsOnly(Verdict.GRANTED);
        }
    }

    @Test
    void deniesEveryRenewalStartedAfterFencing() throws Exception {
        try (var voters = TestVoters.start(directory, 3);
                var executor = Executors.newFixedThreadPool(6)) {
            voters.awaitLeader();
            assertThat(awaitResult(voters.journal("a").renew(ALPHA, new Incarnation(1))))
                    .isEqualTo(Verdict.UNKNOWN);
            for (int round = 1; round <= 5; round++) {
                var incarnation = new Incarnation(round);
                appendWithGuard(
                        voters.journal("b"),
                        2L * round - 1,
                        new JournalGuard.Admits(ALPHA, incarnation));
                var fenced = new AtomicBoolean();
                var grantCount = new AtomicInteger();
                var lateGrantCounts = new ArrayList<Future<Integer>>();
                for (int i = 0; i < 6; i++) {
                    var journal = voters.journal(voters.names().get(i % 3));
                    lateGrantCounts.add(
                            executor.submit(renewalLoop(journal, incarnation, fenced, grantCount)));
                }
                org.awaitility.Awaitility.await()
                        .atMost(TestVoters.TIMEOUT)
                        .until(() -> grantCount.get() > 10);
                appendWithGuard(
                        voters.journal("c"),
                        2L * round,
                        new JournalGuard.Fences(ALPHA, incarnation));
                fenced.set(true);
                for (var lateGrants : lateGrantCounts) {
                    assertThat(lateGrants.get()).isZero();
                }
            }
        }
    }

    @Test
    void renewalsAndWritesTimeOutWithoutQuorum() {
        try (var voters =
                TestVoters.start(
                        directory,
                        3,
                        settings ->
                                settings.node().equals("a")
                                        ? settings.withRequestTimeouts(
                                                Duration.ofMillis(500), Duration.ofSeconds(5))
                                        : settings)) {
            voters.awaitLeader();
            appendWithGuard(
                    voters.journal("b"), 1, new JournalGuard.Admits(ALPHA, new Incarnation(1)));
            voters.stopVoter("b");
            voters.stopVoter("c");
            var survivor = voters.journal("a");
            long startNanos = System.nanoTime();
            assertThatThrownBy(() ->
                            awaitResult(survivor.append(TestVoters.appendCommand("vm|a", 1, "x"))))
                    .isInstanceOf(JournalException.OutcomeUnknown.class);
            assertThatThrownBy(() -> awaitResult(survivor.renew(ALPHA, new Incarnation(1))))
                    .isInstanceOf(JournalException.Unavailable.class);
            assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
                    .isLessThan(Duration.ofSeconds(60));
            assertThat(survivor.hasQuorumContactWithin(Duration.ofMillis(500))).isFalse();
        }
    }

    @Test
    void grantsOnlyOneOfThreeConcurrentFoundingRequests() {
        try (var voters = TestVoters.start(directory, 3)) {
            var runIds = voters.names().stream().map(_ -> UUID.randomUUID()).toList();
            for (int i = 0; i < 3; i++) {
                awaitResult(voters.journal("a").recordBoot(nodeName(voters, i), runIds.get(i)));
            }
            var results =
                    Stream.of(0, 1, 2)
                            .map(i ->
                                    voters.journal(voters.names().get(i))
                                            .requestFounding(
                                                    nodeName(voters, i), runIds.get(i), false))
                            .toList()
                            .stream()
                            .map(TestVoters::awaitResult)
                            .toList();
            assertThat(results)
                    .filteredOn(ClusterFormation.FoundingResult.Granted.class::isInstance)
                    .containsExactly(new ClusterFormation.FoundingResult.Granted(1));

            for (int i = 0; i < 3; i++) {
                awaitResult(voters.journal("b").recordJoin(nodeName(voters, i), runIds.get(i)));
            }
            var newRunId = UUID.randomUUID();
            awaitResult(voters.journal("b").recordBoot(nodeName(voters, 1), newRunId));
            assertThat(
                            awaitResult(
                                    voters.journal("b")
                                            .requestFounding(nodeName(voters, 1), newRunId, false)))
                    .isInstanceOf(ClusterFormation.FoundingResult.Refused.class);

            awaitResult(voters.journal("a").recordBoot(nodeName(voters, 0), UUID.randomUUID()));
            assertThat(
                            awaitResult(
                                    voters.journal("b")
                                            .requestFounding(nodeName(voters, 1), newRunId, false)))
                    .isEqualTo(new ClusterFormation.FoundingResult.Granted(2));
            org.awaitility.Awaitility.await()
                    .atMost(TestVoters.TIMEOUT)
                    .until(() -> voters.journal("c").newestGeneration() == 2);
        }
    }

    private static ServerName nodeName(TestVoters voters, int i) {
        return new ServerName(voters.names().get(i));
    }
}
