package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.Peers.event;
import static dev.belay.persistence.raft.Peers.get;
import static dev.belay.persistence.raft.Peers.texts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.JournalSettings.Beginning;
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

/** Voters of a journal that one of them founds alone come and go while others write. */
@Tag("journal")
class ChangingVotersTest {
    private static final Duration EACH_SECOND = Duration.ofMillis(200);

    @TempDir Path folder;

    private final Map<String, String> addresses = new TreeMap<>();

    @Test
    void oneVoterBecomesThreeAndThenAnyOfThemMayFail() {
        try (var peers = peers("a", "b.2", "c.3")) {
            peers.start("a");
            write(peers.journal("a"), 1);
            peers.start("b.2");
            // Of two neither may fail: so nobody comes in alone.
            keep(peers, "a", "b.2", "c.3");
            assertThat(counted(peers, "a")).containsExactly("a");
            assertThat(peers.journal("a").isOnlyVoter("a")).isTrue();

            peers.start("c.3");
            awaitVoters(peers, "a", "b.2", "c.3");
            write(peers.journal("a"), 2);
            await().atMost(Peers.LONG).until(() -> !peers.journal("a").isOnlyVoter("a"));
            write(peers.journal("c.3"), 3);
            await().atMost(Peers.LONG).until(() -> peers.journal("b.2").newestOffset() == 3);
            peers.stop("a");

            write(peers.journal("b.2"), 4);
            assertThat(texts(peers.journal("c.3"), "vm|a")).containsExactly("e1", "e2", "e3", "e4");
            assertThat(peers.journal("b.2").leader()).get().isIn("b", "c");
            peers.start("a");
            await().atMost(Peers.LONG).until(() -> peers.journal("a").newestOffset() == 4);
            assertThat(peers.fatal).isEmpty();
            assertThat(peers.forgotten).isEmpty();
        }
    }

    @Test
    void threeVotersBecomeFiveAndThenAnyTwoMayFail() {
        try (var peers = peers("a", "b.2", "c.3", "d.4", "e.5")) {
            peers.names().forEach(peers::start);
            awaitVoters(peers, "a", "b.2", "c.3");
            write(peers.journal("a"), 1);

            awaitVoters(peers, "a", "b.2", "c.3", "d.4", "e.5");
            peers.stop("a");
            peers.stop("c.3");
            write(peers.journal("e.5"), 2);

            awaitVoters(peers, "b.2", "d.4", "e.5");
            peers.stop("e.5");
            write(peers.journal("d.4"), 3);
            assertThat(texts(peers.journal("b.2"), "vm|a")).containsExactly("e1", "e2", "e3");
            assertThat(peers.fatal).isEmpty();
        }
    }

    @Test
    void anotherOneTakesTheDeadOnesPlaceWhileWritesGoOn() {
        try (var peers = peers("a", "b.2", "c.3", "d.4")) {
            for (var name : List.of("a", "b.2", "c.3")) {
                peers.start(name);
            }
            awaitVoters(peers, "a", "b.2", "c.3");
            var ends = new AtomicBoolean();
            var written =
                    CompletableFuture.supplyAsync(
                            () ->
                                    LongStream.iterate(1, i -> i + 1)
                                            .peek(i -> write(peers.journal("b.2"), i))
                                            .filter(_ -> ends.get())
                                            .findFirst()
                                            .orElseThrow(),
                            Thread::startVirtualThread);

            peers.stop("a");
            peers.start("d.4");
            awaitVoters(peers, "b.2", "c.3", "d.4");
            peers.stop("c.3");
            ends.set(true);

            long newest = get(written);
            write(peers.journal("d.4"), newest + 1);
            assertThat(texts(peers.journal("d.4"), "vm|a")).hasSize((int) newest + 1);
            assertThat(peers.fatal).isEmpty();
        }
    }

    /** After a power cut in the moment of the change each has to know that it votes. */
    @Test
    void allStartAgainAtAnyMomentOfAChange() {
        try (var peers = peers("a", "b.2", "c.3")) {
            peers.start("a");
            write(peers.journal("a"), 1);
            long written = 1;
            for (int pause = 0; pause < 6; pause++) {
                for (var name : List.of("a", "b.2", "c.3")) {
                    if (!peers.running().contains(name)) {
                        peers.start(name);
                    }
                }
                keep(peers, "a", "b.2", "c.3");
                await().atMost(Duration.ofSeconds(60))
                        .pollDelay(Duration.ofMillis(60L * pause))
                        .until(() -> true);
                peers.stopAll();
                peers.names().forEach(peers::start);
                written++;
                write(peers.journal("a"), written);
            }
            awaitVoters(peers, "a", "b.2", "c.3");
            peers.stop("a");
            write(peers.journal("c.3"), written + 1);
            assertThat(texts(peers.journal("b.2"), "vm|a")).hasSize((int) written + 1);
            assertThat(peers.fatal).isEmpty();
            assertThat(peers.forgotten).isEmpty();
        }
    }

    /** Ratis may wait for it without end; then the leader's process starts anew. */
    @ParameterizedTest
    @ValueSource(ints = {0, 30, 100, 300})
    void aNewVoterThatDiesWhileItIsTakenInHoldsNobodyUp(int millis) {
        try (var peers = peers("a", "b.2", "c.3", "d.4")) {
            peers.start("a");
            peers.start("b.2");
            peers.start("c.3");
            write(peers.journal("a"), 1);
            await().atMost(Peers.LONG)
                    .until(() -> {
                        keep(peers, "a", "b.2", "c.3");
                        return counted(peers, "a").size() > 1;
                    });
            keep(peers, "a", "b.2", "c.3");
            await().atMost(Duration.ofSeconds(60))
                    .pollDelay(Duration.ofMillis(millis))
                    .until(() -> true);
            peers.stop("c.3");
            write(peers.journal("a"), 2);

            peers.start("d.4");
            await().atMost(Peers.LONG.multipliedBy(2))
                    .pollInterval(EACH_SECOND)
                    .until(() -> {
                        for (var ended = peers.fatal; !ended.isEmpty(); ) {
                            var name = ended.removeFirst().split(":")[0];
                            peers.stop(name);
                            peers.start(name);
                        }
                        keep(peers, "a", "b.2", "d.4");
                        return counted(peers, "a").equals(Set.of("a", "b.2", "d.4"));
                    });
            write(peers.journal("d.4"), 3);
            assertThat(texts(peers.journal("b.2"), "vm|a")).containsExactly("e1", "e2", "e3");
        }
    }

    @Test
    void theLeaderItselfGoesAndTheNextOneIsAlone() {
        try (var peers = peers("a", "b.2")) {
            peers.start("a");
            write(peers.journal("a"), 1);
            peers.start("b.2");
            awaitVoters(peers, "b.2");
            peers.stop("a");
            write(peers.journal("b.2"), 2);
            assertThat(texts(peers.journal("b.2"), "vm|a")).containsExactly("e1", "e2");
        }
    }

    /** Its id is the journal's for ever: another disk under it would be taken for the lost one. */
    @Test
    void whoLostItsDataDoesNotComeBackUnderItsOldId() throws IOException {
        try (var peers = peers("a", "b.2", "c.3")) {
            peers.names().forEach(peers::start);
            awaitVoters(peers, "a", "b.2", "c.3");
            write(peers.journal("a"), 1);
            peers.stop("b.2");
            Folders.delete(peers.folder("b.2"));

            peers.start("b.2");

            await().atMost(Peers.LONG).until(() -> !peers.forgotten.isEmpty());
            assertThat(peers.forgotten.getFirst()).contains("belay join --instead-of b");
            write(peers.journal("a"), 2);
        }
    }

    private Peers peers(String... ids) {
        var ports = Peers.freePorts(ids.length);
        for (int i = 0; i < ids.length; i++) {
            addresses.put(ids[i], "127.0.0.1:" + ports.get(i));
        }
        return Peers.at(
                folder,
                addresses,
                settings ->
                        settings.with(
                                settings.node().equals("a") ? Beginning.FOUNDS : Beginning.JOINS));
    }

    /** What each node does again and again: only the one that leads takes a step. */
    private void keep(Peers peers, String... ids) {
        var shall = new TreeMap<>(addresses);
        shall.keySet().retainAll(Set.of(ids));
        for (var name : peers.running()) {
            var _ = peers.journal(name).changeVoters(shall);
        }
    }

    private void awaitVoters(Peers peers, String... ids) {
        await().atMost(Peers.LONG)
                .pollInterval(EACH_SECOND)
                .until(() -> {
                    keep(peers, ids);
                    return peers.running().stream()
                            .filter(Set.of(ids)::contains)
                            .allMatch(name -> counted(peers, name).equals(Set.of(ids)));
                });
    }

    private static Set<String> counted(Peers peers, String name) {
        try {
            return peers.journal(name).counted().stream().collect(Collectors.toSet());
        } catch (IOException _) {
            return Set.of();
        }
    }

    private static void write(RaftJournal journal, long number) {
        assertThat(get(journal.append(event("vm|a", number, "e" + number))))
                .isIn(new Reply.Done(), new Reply.Conflict(number));
    }
}
