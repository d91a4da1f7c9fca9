package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static dev.belay.persistence.raft.TestVoters.readEventTexts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalSettings.BootstrapMode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests adding and removing Raft voters while the journal is in use. Each journal starts with the
 * single voter "a". A later voter's ID, such as "b.2", consists of its node name and a unique
 * number.
 */
@Tag("journal")
class VoterChangeTest {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    @TempDir Path directory;

    private final Map<String, String> addresses = new TreeMap<>();

    @Test
    void toleratesOneFailureAfterGrowingFromOneToThreeVoters() {
        try (var voters = createVoters("a", "b.2", "c.3")) {
            voters.startVoter("a");
            appendEvent(voters.journal("a"), 1);
            voters.startVoter("b.2");
            // A group of two tolerates no failure, so "b.2" is not added until "c.3" is running
            // too.
            requestVoterChange(voters, "a", "b.2", "c.3");
            assertThat(voterIdsSeenBy(voters, "a")).containsExactly("a");
            assertThat(voters.journal("a").isOnlyVoter("a")).isTrue();

            voters.startVoter("c.3");
            changeVotersAndWait(voters, "a", "b.2", "c.3");
            appendEvent(voters.journal("a"), 2);
            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.journal("a").isOnlyVoter("a"));
            appendEvent(voters.journal("c.3"), 3);
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> voters.journal("b.2").newestOffset() == 3);
            voters.stopVoter("a");

            appendEvent(voters.journal("b.2"), 4);
            assertThat(readEventTexts(voters.journal("c.3"), "vm|a"))
                    .containsExactly("e1", "e2", "e3", "e4");
            assertThat(voters.journal("b.2").leader()).get().isIn("b", "c");
            voters.startVoter("a");
            await().atMost(TestVoters.TIMEOUT).until(() -> voters.journal("a").newestOffset() == 4);
            assertThat(voters.fatalErrors).isEmpty();
            assertThat(voters.dataLossErrors).isEmpty();
        }
    }

    @Test
    void toleratesTwoFailuresAfterGrowingFromThreeToFiveVoters() {
        try (var voters = createVoters("a", "b.2", "c.3", "d.4", "e.5")) {
            voters.names().forEach(voters::startVoter);
            changeVotersAndWait(voters, "a", "b.2", "c.3");
            appendEvent(voters.journal("a"), 1);

            changeVotersAndWait(voters, "a", "b.2", "c.3", "d.4", "e.5");
            voters.stopVoter("a");
            voters.stopVoter("c.3");
            appendEvent(voters.journal("e.5"), 2);

            changeVotersAndWait(voters, "b.2", "d.4", "e.5");
            voters.stopVoter("e.5");
            appendEvent(voters.journal("d.4"), 3);
            assertThat(readEventTexts(voters.journal("b.2"), "vm|a"))
                    .containsExactly("e1", "e2", "e3");
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void replacesDeadVoterWhileWritesContinue() {
        try (var voters = createVoters("a", "b.2", "c.3", "d.4")) {
            for (var voterId : List.of("a", "b.2", "c.3")) {
                voters.startVoter(voterId);
            }
            changeVotersAndWait(voters, "a", "b.2", "c.3");
            var stopWriting = new AtomicBoolean();
            var writer =
                    CompletableFuture.supplyAsync(
                            () ->
                                    LongStream.iterate(1, i -> i + 1)
                                            .peek(i -> appendEvent(voters.journal("b.2"), i))
                                            .filter(_ -> stopWriting.get())
                                            .findFirst()
                                            .orElseThrow(),
                            Thread::startVirtualThread);

            voters.stopVoter("a");
            voters.startVoter("d.4");
            changeVotersAndWait(voters, "b.2", "c.3", "d.4");
            voters.stopVoter("c.3");
            stopWriting.set(true);

            long lastSequenceNr = awaitResult(writer);
            appendEvent(voters.journal("d.4"), lastSequenceNr + 1);
            assertThat(readEventTexts(voters.journal("d.4"), "vm|a"))
                    .hasSize((int) lastSequenceNr + 1);
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void recoversWhenAllVotersRestartDuringChange() {
        try (var voters = createVoters("a", "b.2", "c.3")) {
            voters.startVoter("a");
            appendEvent(voters.journal("a"), 1);
            long eventCount = 1;
            for (int round = 0; round < 6; round++) {
                for (var voterId : List.of("a", "b.2", "c.3")) {
                    if (!voters.runningNames().contains(voterId)) {
                        voters.startVoter(voterId);
                    }
                }
                requestVoterChange(voters, "a", "b.2", "c.3");
                await().atMost(Duration.ofSeconds(60))
                        .pollDelay(Duration.ofMillis(60L * round))
                        .until(() -> true);
                voters.stopAll();
                voters.names().forEach(voters::startVoter);
                eventCount++;
                appendEvent(voters.journal("a"), eventCount);
            }
            changeVotersAndWait(voters, "a", "b.2", "c.3");
            voters.stopVoter("a");
            appendEvent(voters.journal("c.3"), eventCount + 1);
            assertThat(readEventTexts(voters.journal("b.2"), "vm|a")).hasSize((int) eventCount + 1);
            assertThat(voters.fatalErrors).isEmpty();
            assertThat(voters.dataLossErrors).isEmpty();
        }
    }

    /**
     * Ratis may wait forever for a voter that dies while it is being added. In that case the leader
     * reports a fatal error, and the test restarts the leader.
     */
    @ParameterizedTest
    @ValueSource(ints = {0, 30, 100, 300})
    void replacesVoterThatDiesWhileBeingAdded(int delayMillis) {
        try (var voters = createVoters("a", "b.2", "c.3", "d.4")) {
            voters.startVoter("a");
            voters.startVoter("b.2");
            voters.startVoter("c.3");
            appendEvent(voters.journal("a"), 1);
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> {
                        requestVoterChange(voters, "a", "b.2", "c.3");
                        return voterIdsSeenBy(voters, "a").size() > 1;
                    });
            requestVoterChange(voters, "a", "b.2", "c.3");
            await().atMost(Duration.ofSeconds(60))
                    .pollDelay(Duration.ofMillis(delayMillis))
                    .until(() -> true);
            voters.stopVoter("c.3");
            appendEvent(voters.journal("a"), 2);

            voters.startVoter("d.4");
            await().atMost(TestVoters.TIMEOUT.multipliedBy(2))
                    .pollInterval(POLL_INTERVAL)
                    .until(() -> {
                        for (var errors = voters.fatalErrors; !errors.isEmpty(); ) {
                            var voterId = errors.removeFirst().split(":")[0];
                            voters.stopVoter(voterId);
                            voters.startVoter(voterId);
                        }
                        requestVoterChange(voters, "a", "b.2", "d.4");
                        return voterIdsSeenBy(voters, "a").equals(Set.of("a", "b.2", "d.4"));
                    });
            appendEvent(voters.journal("d.4"), 3);
            assertThat(readEventTexts(voters.journal("b.2"), "vm|a"))
                    .containsExactly("e1", "e2", "e3");
        }
    }

    @Test
    void soleLeaderCanBeReplacedByAnotherVoter() {
        try (var voters = createVoters("a", "b.2")) {
            voters.startVoter("a");
            appendEvent(voters.journal("a"), 1);
            voters.startVoter("b.2");
            changeVotersAndWait(voters, "b.2");
            voters.stopVoter("a");
            appendEvent(voters.journal("b.2"), 2);
            assertThat(readEventTexts(voters.journal("b.2"), "vm|a")).containsExactly("e1", "e2");
        }
    }

    /**
     * If the voter rejoined under its old ID, the other voters would wrongly assume that its log is
     * intact.
     */
    @Test
    void wipedVoterCannotRejoinUnderOldId() throws IOException {
        try (var voters = createVoters("a", "b.2", "c.3")) {
            voters.names().forEach(voters::startVoter);
            changeVotersAndWait(voters, "a", "b.2", "c.3");
            appendEvent(voters.journal("a"), 1);
            voters.stopVoter("b.2");
            DirectoryTrees.delete(voters.directory("b.2"));

            voters.startVoter("b.2");

            await().atMost(TestVoters.TIMEOUT).until(() -> !voters.dataLossErrors.isEmpty());
            assertThat(voters.dataLossErrors.getFirst()).contains("belay join --instead-of b");
            appendEvent(voters.journal("a"), 2);
        }
    }

    private TestVoters createVoters(String... ids) {
        var ports = TestVoters.freePorts(ids.length);
        for (int i = 0; i < ids.length; i++) {
            addresses.put(ids[i], "127.0.0.1:" + ports.get(i));
        }
        return TestVoters.createUnstartedAt(
                directory,
                addresses,
                settings ->
                        settings.withBootstrapMode(
                                settings.node().equals("a")
                                        ? BootstrapMode.CREATE
                                        : BootstrapMode.JOIN));
    }

    /**
     * Requests the change on every node, as production code does periodically. Only the leader acts
     * on it.
     */
    private void requestVoterChange(TestVoters voters, String... ids) {
        var desiredVoters = new TreeMap<>(addresses);
        desiredVoters.keySet().retainAll(Set.of(ids));
        for (var voterId : voters.runningNames()) {
            var _ = voters.journal(voterId).changeVoters(desiredVoters);
        }
    }

    private void changeVotersAndWait(TestVoters voters, String... ids) {
        await().atMost(TestVoters.TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .until(() -> {
                    requestVoterChange(voters, ids);
                    return voters.runningNames().stream()
                            .filter(Set.of(ids)::contains)
                            .allMatch(
                                    voterId -> voterIdsSeenBy(voters, voterId).equals(Set.of(ids)));
                });
    }

    private static Set<String> voterIdsSeenBy(TestVoters voters, String voterId) {
        try {
            return voters.journal(voterId).voterIds().stream().collect(Collectors.toSet());
        } catch (IOException _) {
            return Set.of();
        }
    }

    private static void appendEvent(RaftJournal journal, long sequenceNr) {
        assertThat(awaitResult(journal.append(appendCommand("vm|a", sequenceNr, "e" + sequenceNr))))
                .isIn(new JournalReply.Done(), new JournalReply.Conflict(sequenceNr));
    }
}
