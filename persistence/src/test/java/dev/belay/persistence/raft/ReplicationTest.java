package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static dev.belay.persistence.raft.TestVoters.readEventTexts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.store.JournalReply;
import java.nio.file.Path;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Checks that acknowledged writes survive failures and restarts in a group of three voters, named
 * "a", "b" and "c".
 */
@Execution(ExecutionMode.CONCURRENT)
class ReplicationTest {
    @TempDir Path directory;

    @Test
    void writesContinueAfterLeaderIsLost() {
        try (var voters = TestVoters.start(directory, 3)) {
            var leader = voters.awaitLeader();
            var follower = voters.anyJournalExcept(leader);
            assertThat(awaitResult(follower.append(appendCommand("vm|a", 1, "one"))))
                    .isEqualTo(new JournalReply.Done());

            voters.stopVoter(leader);

            assertThat(awaitResult(follower.append(appendCommand("vm|a", 2, "two"))))
                    .isEqualTo(new JournalReply.Done());
            assertThat(readEventTexts(follower, "vm|a")).containsExactly("one", "two");
            voters.startVoter(leader);
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> voters.journal(leader).newestOffset() == 2);
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void lastRemainingVoterReportsNoLeader() {
        try (var voters = TestVoters.start(directory, 3)) {
            var survivor = voters.anyJournalExcept(voters.awaitLeader());
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> survivor.hasQuorumContact() && survivor.hasLeader());
            voters.names().stream()
                    .filter(name -> voters.journal(name) != survivor)
                    .forEach(voters::stopVoter);
            await().atMost(TestVoters.TIMEOUT).until(() -> !survivor.hasLeader());
            assertThat(survivor.hasQuorumContact()).isFalse();
        }
    }

    @Test
    void acknowledgedWritesSurviveRestartOfAllVoters() {
        try (var voters = TestVoters.start(directory, 3)) {
            IntStream.rangeClosed(1, 20)
                    .forEach(i ->
                            awaitResult(
                                    voters.journal("a").append(appendCommand("vm|a", i, "e" + i))));
            voters.stopAll();
            voters.names().forEach(voters::startVoter);

            assertThat(readEventTexts(voters.journal("b"), "vm|a")).hasSize(20).endsWith("e20");
            assertThat(awaitResult(voters.journal("c").highestSequenceNr("vm|a"))).isEqualTo(20);
        }
    }

    @Test
    void duplicateRequestIsStoredOnceAndGetsSameReply() {
        try (var voters = TestVoters.start(directory, 3)) {
            var journal = voters.journal("a");
            var id = UUID.randomUUID();
            assertThat(awaitResult(journal.submit(id, appendCommand("vm|a", 1, "x"))))
                    .isEqualTo(new JournalReply.Done());
            assertThat(awaitResult(voters.journal("b").submit(id, appendCommand("vm|a", 1, "x"))))
                    .isEqualTo(new JournalReply.Done());
            assertThat(awaitResult(journal.append(appendCommand("vm|a", 1, "y"))))
                    .isEqualTo(new JournalReply.Conflict(1));
            assertThat(readEventTexts(journal, "vm|a")).containsExactly("x");
        }
    }
}
