package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static dev.belay.persistence.raft.TestVoters.readEventTexts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.VoterTable.Participation;
import dev.belay.persistence.raft.voter.JournalException;
import dev.belay.persistence.raft.voter.JournalStateMachine;
import dev.belay.persistence.raft.voter.RatisConfig;
import dev.belay.persistence.raft.voter.VoterPeer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a Raft voter that restarts under its old name with an empty data directory. If the voter
 * has taken part in Raft before, it must not vote until an operator readmits it.
 *
 * <p>A voter that starts empty has the marker file "begins-anew" until it has rejoined. The marker
 * "was-not-counted" records that a voter was removed from the Raft group.
 */
@Tag("journal")
class WipedVoterTest {
    @TempDir Path directory;

    @Test
    void wipedVoterDoesNotVoteAndOthersContinue() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            appendEvent(voters.journal("a"), 1);
            wipe(voters, "b");

            voters.startVoter("b");

            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.dataLossErrors.isEmpty());
            assertThat(voters.dataLossErrors.getFirst())
                    .contains("voter b", voters.directory("b").toString())
                    .contains("belay server readmit b");
            appendEvent(voters.journal("a"), 2);
            assertThat(readEventTexts(voters.journal("c"), "vm|a")).containsExactly("e1", "e2");
            assertThat(
                            voters.directory("b")
                                    .resolve("raft")
                                    .resolve(RatisConfig.DEFAULT_GROUP_ID.getUuid() + ""))
                    .doesNotExist();
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    /**
     * Only "a" and "b" store the event, and then "b" is wiped. Without {@code EmptyVoterCheck}, "b"
     * could help to elect "c", which lacks the event. The event would then be lost.
     */
    @Test
    void wipedVoterCannotElectLeaderThatLacksCommittedEntry() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            voters.stopVoter("c");
            appendEvent(voters.journal("a"), 1);
            voters.stopVoter("a");
            wipe(voters, "b");
            voters.startVoter("b");
            voters.startVoter("c");

            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.dataLossErrors.isEmpty());
            assertThat(voters.journal("c").isLeader()).isFalse();
            voters.startVoter("a");

            assertThat(readEventTexts(voters.journal("a"), "vm|a")).containsExactly("e1");
            assertThat(readEventTexts(voters.journal("c"), "vm|a")).containsExactly("e1");
        }
    }

    /**
     * Simulates a power cut, after which the other voters must rebuild their event stores from
     * their Raft logs.
     */
    @Test
    void detectsWipedVoterWhilePeersRebuildTheirStores() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            voters.stopVoter("c");
            appendEvent(voters.journal("a"), 1);
            voters.stopAll();
            wipe(voters, "b");
            DirectoryTrees.delete(voters.directory("a").resolve("store"));
            DirectoryTrees.delete(voters.directory("c").resolve("store"));

            voters.names().reversed().forEach(voters::startVoter);

            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.dataLossErrors.isEmpty());
            assertThat(readEventTexts(voters.journal("a"), "vm|a")).containsExactly("e1");
            assertThat(
                            voters.directory("b")
                                    .resolve("raft")
                                    .resolve(RatisConfig.DEFAULT_GROUP_ID.getUuid() + ""))
                    .doesNotExist();
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void allVotersRecoverAfterPowerCut() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            appendEvent(voters.journal("a"), 1);
            voters.stopAll();
            for (var name : voters.names()) {
                DirectoryTrees.delete(voters.directory(name).resolve("store"));
            }

            voters.names().forEach(voters::startVoter);

            appendEvent(voters.journal("b"), 2);
            assertThat(readEventTexts(voters.journal("c"), "vm|a")).containsExactly("e1", "e2");
            assertThat(voters.dataLossErrors).isEmpty();
        }
    }

    @Test
    void readmittedVoterResyncsAndCountsTowardMajority() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            for (int i = 1; i <= 30; i++) {
                appendEvent(voters.journal("a"), i);
            }
            wipe(voters, "b");
            awaitResult(voters.journal("c").readmit("b"));
            appendEvent(voters.journal("a"), 31);

            var restartedVoter = voters.startVoter("b");

            await().atMost(TestVoters.TIMEOUT).until(() -> restartedVoter.newestOffset() == 31);
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> !Files.exists(voters.directory("b").resolve("begins-anew")));
            voters.stopVoter("a");
            appendEvent(restartedVoter, 32);
            assertThat(readEventTexts(restartedVoter, "vm|a")).hasSize(32).endsWith("e31", "e32");

            // A second wipe is detected too.
            voters.startVoter("a");
            wipe(voters, "b");
            voters.startVoter("b");
            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.dataLossErrors.isEmpty());
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void readmittedVoterCannotVoteWhenRestartedBeforeResync() throws IOException {
        // Use a short timeout, because the test waits for a write without quorum to fail.
        try (var voters =
                TestVoters.start(
                        directory,
                        3,
                        settings ->
                                settings.node().equals("c")
                                        ? settings.withRequestTimeouts(
                                                settings.attemptTimeout(), Duration.ofSeconds(3))
                                        : settings)) {
            awaitAllHaveParticipated(voters);
            appendEvent(voters.journal("a"), 1);
            wipe(voters, "b");
            awaitResult(voters.journal("a").readmit("b"));
            voters.stopVoter("a");
            // Voter "b" is readmitted but not yet back in the Raft group, so "b" and "c" do not
            // form a majority.
            voters.startVoter("b");
            assertThatThrownBy(() -> appendEvent(voters.journal("c"), 2))
                    .isInstanceOf(JournalException.OutcomeUnknown.class);
            voters.stopVoter("b");
            voters.startVoter("b");
            assertThat(voters.journal("c").isLeader()).isFalse();
            assertThat(voters.journal("b").isLeader()).isFalse();

            voters.startVoter("a");

            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> !readEventTexts(voters.journal("a"), "vm|a").isEmpty());
            await().atMost(TestVoters.TIMEOUT).until(() -> voters.journal("b").newestOffset() >= 1);
            assertThat(voters.dataLossErrors).isEmpty();
        }
    }

    @Test
    void refusesToReadmitIntactOrUnknownVoter() {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            assertThatThrownBy(() -> awaitResult(voters.journal("a").readmit("b")))
                    .isInstanceOf(JournalException.Refused.class)
                    .hasMessageContaining("still has its copy");
            assertThatThrownBy(() -> awaitResult(voters.journal("a").readmit("unknown")))
                    .isInstanceOf(JournalException.Refused.class);
            appendEvent(voters.journal("b"), 1);
        }
    }

    /**
     * Readmission first removes the voter from the Raft group. The voter must then ask to be added
     * back. In this test, the voter starts an election before sending that request, as can happen
     * on a busy machine.
     */
    @Test
    void readmittedVoterWithIntactDataRejoins() throws IOException {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitAllHaveParticipated(voters);
            appendEvent(voters.journal("a"), 1);
            voters.stopVoter("b");
            awaitResult(voters.journal("a").readmit("b"));
            assertThat(voters.journal("a").voterIds()).containsExactlyInAnyOrder("a", "c");

            var listener = new RemovalListener();
            try (var peer = VoterPeer.start(voters.settings("b"), listener)) {
                peer.enableVoting();
                await().atMost(TestVoters.TIMEOUT).untilTrue(listener.removed);
            }
            assertThat(voters.directory("b").resolve("was-not-counted")).exists();
            var restartedVoter = voters.startVoter("b");

            // Poll quickly, to stop "c" as soon as "b" is a full member.
            await().pollInterval(Duration.ofMillis(1))
                    .atMost(TestVoters.TIMEOUT)
                    .until(() -> voters.journal("a").voterIds().contains("b"));
            await().pollInterval(Duration.ofMillis(1))
                    .atMost(TestVoters.TIMEOUT)
                    .until(() ->
                            participation(voters.journal("a"), "b") == Participation.PARTICIPATED);
            voters.stopVoter("c");
            appendEvent(restartedVoter, 2);
            assertThat(readEventTexts(restartedVoter, "vm|a")).containsExactly("e1", "e2");
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    private static final class RemovalListener implements JournalStateMachine.Listener {
        private final AtomicBoolean removed = new AtomicBoolean();

        @Override
        public void onAppend() {}

        @Override
        public void onLeader(RaftPeerId leader) {}

        @Override
        public void onRemovedFromVoters() {
            removed.set(true);
        }

        @Override
        public void onFatal(String reason, Throwable cause) {
            throw new AssertionError(reason, cause);
        }
    }

    @Test
    void thirdVoterJoinsClusterFoundedByOtherTwo() {
        try (var voters = TestVoters.createUnstarted(directory, 3, settings -> settings)) {
            voters.startVoter("a");
            voters.startVoter("b");
            appendEvent(voters.journal("a"), 1);

            var lateVoter = voters.startVoter("c");

            await().atMost(TestVoters.TIMEOUT).until(() -> lateVoter.newestOffset() == 1);
            assertThat(voters.dataLossErrors).isEmpty();
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void treatsPartlyInitializedDirectoryAsFirstStart() throws IOException {
        try (var voters = TestVoters.createUnstarted(directory, 3, settings -> settings)) {
            Files.createDirectories(
                    voters.directory("c")
                            .resolve("raft")
                            .resolve(RatisConfig.DEFAULT_GROUP_ID.getUuid().toString())
                            .resolve("current"));
            voters.names().forEach(voters::startVoter);
            appendEvent(voters.journal("a"), 1);
            await().atMost(TestVoters.TIMEOUT).until(() -> voters.journal("c").newestOffset() == 1);
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    private static void appendEvent(RaftJournal journal, long sequenceNr) {
        assertThat(awaitResult(journal.append(appendCommand("vm|a", sequenceNr, "e" + sequenceNr))))
                .isEqualTo(new JournalReply.Done());
    }

    private static void awaitAllHaveParticipated(TestVoters voters) {
        await().atMost(TestVoters.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        voters.names().stream()
                                .allMatch(name ->
                                        voters.names().stream()
                                                .allMatch(observer ->
                                                        participation(
                                                                        voters.journal(observer),
                                                                        name)
                                                                == Participation.PARTICIPATED)));
    }

    private static Participation participation(RaftJournal journal, String voter) {
        return journal.registration(voter).participation();
    }

    private static void wipe(TestVoters voters, String name) throws IOException {
        voters.stopVoter(name);
        DirectoryTrees.delete(voters.directory(name));
    }
}
