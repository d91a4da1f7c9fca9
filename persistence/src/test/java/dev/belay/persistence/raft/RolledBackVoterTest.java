package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.event;
import static dev.belay.persistence.raft.TestVoters.get;
import static dev.belay.persistence.raft.TestVoters.readEventTexts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.ServerName;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.VoterAges;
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
 */
@Execution(ExecutionMode.CONCURRENT)
class RolledBackVoterTest {
    @TempDir Path directory;

    /**
     * Only "a" and "b" store the second event, and the rollback removes it from "b". If "b" and "c"
     * then elected a leader, the event would be lost.
     */
    @Test
    void rolledBackVoterCannotElectLeaderThatLacksCommittedEntry() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            write(voters.journal("a"), 1);
            awaitAge(voters, "c", "b", 1);
            voters.stop("b");
            DirectoryTrees.copy(voters.directory("b"), directory.resolve("copy"));
            long ageInCopy =
                    new VoterAges(directory.resolve("copy").resolve("voters-ages")).get("b");
            voters.start("b");
            awaitAge(voters, "c", "b", ageInCopy + 1);
            voters.stop("c");
            write(voters.journal("a"), 2);
            voters.stop("a");
            voters.stop("b");
            rollBack(voters, "b");

            voters.start("b");
            voters.start("c");

            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> Files.exists(voters.directory("b").resolve("was-set-back")));
            assertThat(voters.journal("b").voterProblem().orElseThrow()).contains("rolled back");
            assertThat(voters.journal("b").recordBoot(new ServerName("b"), UUID.randomUUID()))
                    .as("a rolled-back node must not join a cluster")
                    .failsWithin(TestVoters.TIMEOUT);
            assertThat(voters.rolledBackNodes).containsExactly("b");
            voters.start("a");
            assertThat(readEventTexts(voters.journal("c"), "vm|a")).containsExactly("e1", "e2");

            // Voter b is readmitted, resyncs, and can then form a majority again.
            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.fatalErrors.isEmpty());
            assertThat(voters.fatalErrors)
                    .singleElement()
                    .asString()
                    .contains("rolled back", "resync");
            voters.stop("b");
            voters.start("b");
            await().atMost(TestVoters.TIMEOUT)
                    .until(() ->
                            voters.journal("b").newestOffset() == 2
                                    && !Files.exists(voters.directory("b").resolve("begins-anew")));
            voters.stop("a");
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
            awaitAge(voters, "c", "b", 1);
            voters.stop("b");
            DirectoryTrees.copy(voters.directory("b"), directory.resolve("copy"));
            long ageInCopy =
                    new VoterAges(directory.resolve("copy").resolve("voters-ages")).get("b");
            voters.start("b");
            awaitAge(voters, "c", "b", ageInCopy + 1);
            voters.stopAll();
            rollBack(voters, "b");
            voters.start("c");
            voters.start("b");
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> Files.exists(voters.directory("b").resolve("was-set-back")));

            voters.stop("b");
            voters.start("b");

            assertThat(voters.journal("b").voterProblem().orElseThrow()).contains("rolled back");
            voters.start("a");
            write(voters.journal("c"), 2);
        }
    }

    private void rollBack(TestVoters voters, String name) throws IOException {
        DirectoryTrees.delete(voters.directory(name));
        DirectoryTrees.copy(directory.resolve("copy"), voters.directory(name));
    }

    /**
     * Waits until the observer has recorded at least the given age for the voter. The age is a
     * counter used to detect rollbacks. A voter increments and reports it right after starting.
     */
    private static void awaitAge(TestVoters voters, String observer, String voter, long age) {
        var agesFile = voters.directory(observer).resolve("voters-ages");
        await().atMost(TestVoters.TIMEOUT)
                .until(() -> Files.exists(agesFile) && new VoterAges(agesFile).get(voter) >= age);
    }

    private static void write(RaftJournal journal, long sequenceNr) {
        assertThat(get(journal.append(event("vm|a", sequenceNr, "e" + sequenceNr))))
                .isEqualTo(new JournalReply.Done());
    }
}
