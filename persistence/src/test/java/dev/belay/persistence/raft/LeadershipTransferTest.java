package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static dev.belay.persistence.raft.TestVoters.readEventTexts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("journal")
class LeadershipTransferTest {
    @TempDir Path directory;

    @Test
    void transferNeitherLosesNorDuplicatesWrites() {
        try (var voters =
                TestVoters.start(directory, 3, LeadershipTransferTest::withLongElectionTimeouts)) {
            var oldLeader = voters.awaitLeader();
            var followerJournal = voters.anyJournalExcept(oldLeader);
            assertThat(followerJournal.leaderCandidates())
                    .as("candidates reported by a follower")
                    .isEmpty();
            awaitResult(followerJournal.append(appendCommand("vm|a", 1, "1")));
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> voters.journal(oldLeader).leaderCandidates().size() == 2);
            var successor =
                    voters.names().stream()
                            .filter(name -> !name.equals(oldLeader))
                            .reduce((_, last) -> last)
                            .orElseThrow();

            var stopWriting = new AtomicBoolean();
            var writer =
                    CompletableFuture.supplyAsync(
                            () -> {
                                long last = 1;
                                while (!stopWriting.get()) {
                                    last++;
                                    var command = appendCommand("vm|a", last, "" + last);
                                    assertThat(awaitResult(followerJournal.append(command)))
                                            .isEqualTo(new JournalReply.Done());
                                }
                                return last;
                            },
                            Thread::startVirtualThread);
            voters.forceLeader(successor);
            long offsetAfterTransfer = followerJournal.newestOffset();
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> followerJournal.newestOffset() > offsetAfterTransfer + 5);
            stopWriting.set(true);
            int last = Math.toIntExact(writer.join());

            assertThat(readEventTexts(voters.journal(oldLeader), "vm|a"))
                    .hasSize(last)
                    .doesNotHaveDuplicates();
            assertThat(voters.awaitLeader()).isEqualTo(successor);
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void transferToStoppedVoterFails() {
        try (var voters =
                TestVoters.start(directory, 3, LeadershipTransferTest::withLongElectionTimeouts)) {
            var leader = voters.awaitLeader();
            var stoppedVoter =
                    voters.names().stream()
                            .filter(name -> !name.equals(leader))
                            .findFirst()
                            .orElseThrow();
            voters.stopVoter(stoppedVoter);

            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> !voters.journal(leader).leaderCandidates().contains(stoppedVoter));
            assertThatThrownBy(
                    () -> awaitResult(voters.journal(leader).transferLeadership(stoppedVoter)));
            assertThat(awaitResult(voters.journal(leader).append(appendCommand("vm|a", 1, "one"))))
                    .isEqualTo(new JournalReply.Done());
        }
    }

    /** After some failed transfers, Ratis rejects writes until the next election. */
    @Test
    void leaderStepsDownWhenFailedTransferBlocksWrites() {
        try (var voters =
                TestVoters.start(directory, 3, LeadershipTransferTest::withLongElectionTimeouts)) {
            var leader = voters.awaitLeader();
            awaitResult(voters.journal(leader).append(appendCommand("vm|a", 1, "one")));
            var stoppedVoter =
                    voters.names().stream()
                            .filter(name -> !name.equals(leader))
                            .findFirst()
                            .orElseThrow();
            var runningVoter =
                    voters.names().stream()
                            .filter(name -> !name.equals(leader) && !name.equals(stoppedVoter))
                            .findFirst()
                            .orElseThrow();
            voters.stopVoter(stoppedVoter);
            var stuckTransfer =
                    voters.journal(leader).transferLeadership(stoppedVoter, Duration.ofMinutes(5));

            assertThatThrownBy(
                    () -> awaitResult(voters.journal(leader).transferLeadership(runningVoter)));
            assertThat(awaitResult(voters.journal(leader).append(appendCommand("vm|a", 2, "two"))))
                    .isEqualTo(new JournalReply.Done());
            assertThatThrownBy(() -> awaitResult(stuckTransfer));
        }
    }

    /** Prevents unintended elections, even on a busy build machine. */
    private static JournalSettings withLongElectionTimeouts(JournalSettings settings) {
        return settings.withElectionTimeouts(Duration.ofSeconds(3), Duration.ofSeconds(5));
    }
}
