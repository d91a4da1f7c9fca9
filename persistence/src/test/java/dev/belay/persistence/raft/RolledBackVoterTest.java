package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static dev.belay.persistence.raft.TestVoters.readEventTexts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.ServerName;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.FreshnessCounters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Tests a voter whose directory is replaced by an older copy, as when a machine snapshot is
 * restored.
 *
 * <p>Each voter reports an increasing freshness counter, which the other voters record in the file
 * "voters-ages". A lower value reveals a rollback. The marker file "was-set-back" means that a
 * rollback was detected, and "begins-anew" that a resync is unfinished.
 */
@Execution(ExecutionMode.CONCURRENT)
class RolledBackVoterTest {
    @TempDir Path directory;

    /**
     * This test writes two events. Only "a" and "b" store the second, and "b" loses it when it is
     * rolled back. If "b" and "c" then elected a leader, the event would be lost for good.
     */
    @Test
    void rolledBackVoterCannotElectLeaderThatLacksCommittedEntry() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            write(voters.journal("a"), 1);
            awaitRecordedCounter(voters, "c", "b", 1);
            voters.stopVoter("b");
            DirectoryTrees.copy(voters.directory("b"), directory.resolve("copy"));
            long counterInCopy =
                    new FreshnessCounters(directory.resolve("copy").resolve("voters-ages"))
                            .get("b");
            voters.startVoter("b");
            awaitRecordedCounter(voters, "c", "b", counterInCopy + 1);
            voters.stopVoter("c");
            write(voters.journal("a"), 2);
            voters.stopVoter("a");
            voters.stopVoter("b");
            rollBack(voters, "b");

            voters.startVoter("b");
            voters.startVoter("c");

            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> Files.exists(voters.directory("b").resolve("was-set-back")));
            assertThat(voters.journal("b").voterProblem().orElseThrow()).contains("rolled back");
            assertThat(voters.journal("b").recordBoot(new ServerName("b"), UUID.randomUUID()))
                    .as("a rolled-back node must not join a cluster")
                    .failsWithin(TestVoters.TIMEOUT);
            assertThat(voters.rolledBackNodes).containsExactly("b");
            voters.startVoter("a");
            assertThat(readEventTexts(voters.journal("c"), "vm|a")).containsExactly("e1", "e2");

            // Once readmitted, "b" exits with a fatal error. It resyncs after its restart, and then
            // counts toward the majority again.
            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.fatalErrors.isEmpty());
            assertThat(voters.fatalErrors)
                    .singleElement()
                    .asString()
                    .contains("rolled back", "resync");
            voters.stopVoter("b");
            voters.startVoter("b");
            await().atMost(TestVoters.TIMEOUT)
                    .until(() ->
                            voters.journal("b").newestOffset() == 2
                                    && !Files.exists(voters.directory("b").resolve("begins-anew")));
            voters.stopVoter("a");
            write(voters.journal("b"), 3);
            assertThat(readEventTexts(voters.journal("c"), "vm|a"))
                    .containsExactly("e1", "e2", "e3");
            assertThat(voters.dataLossErrors).isEmpty();
        }
    }

    @Test
    void rolledBackVoterStaysInactiveAfterRestart() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            write(voters.journal("a"), 1);
            awaitRecordedCounter(voters, "c", "b", 1);
            voters.stopVoter("b");
            DirectoryTrees.copy(voters.directory("b"), directory.resolve("copy"));
            long counterInCopy =
                    new FreshnessCounters(directory.resolve("copy").resolve("voters-ages"))
                            .get("b");
            voters.startVoter("b");
            awaitRecordedCounter(voters, "c", "b", counterInCopy + 1);
            voters.stopAll();
            rollBack(voters, "b");
            voters.startVoter("c");
            voters.startVoter("b");
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> Files.exists(voters.directory("b").resolve("was-set-back")));

            voters.stopVoter("b");
            voters.startVoter("b");

            assertThat(voters.journal("b").voterProblem().orElseThrow()).contains("rolled back");
            voters.startVoter("a");
            write(voters.journal("c"), 2);
        }
    }

    private void rollBack(TestVoters voters, String name) throws IOException {
        DirectoryTrees.delete(voters.directory(name));
        DirectoryTrees.copy(directory.resolve("copy"), voters.directory(name));
    }

    /** A voter increments and reports its counter right after starting. */
    private static void awaitRecordedCounter(
            TestVoters voters, String observer, String voter, long counter) {
        var countersFile = voters.directory(observer).resolve("voters-ages");
        await().atMost(TestVoters.TIMEOUT)
                .until(() ->
                        Files.exists(countersFile)
                                && new FreshnessCounters(countersFile).get(voter) >= counter);
    }

    private static void write(RaftJournal journal, long sequenceNr) {
        assertThat(awaitResult(journal.append(appendCommand("vm|a", sequenceNr, "e" + sequenceNr))))
                .isEqualTo(new JournalReply.Done());
    }
}
