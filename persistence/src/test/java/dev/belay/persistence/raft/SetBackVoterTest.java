package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.Peers.event;
import static dev.belay.persistence.raft.Peers.get;
import static dev.belay.persistence.raft.Peers.texts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * A voter whose folder is replaced by an older copy of itself, as a snapshot of its machine does.
 */
@Execution(ExecutionMode.CONCURRENT)
class SetBackVoterTest {
    @TempDir Path folder;

    /** The voter c lacks an entry that a and b acknowledged, and b forgets it. */
    @Test
    void withItsVoteNobodyIsElectedWhoLacksWhatItAcknowledged() throws IOException {
        try (var peers = Peers.start(folder, 3)) {
            write(peers.journal("a"), 1);
            awaitAge(peers, "c", "b", 1);
            peers.stop("b");
            Folders.copy(peers.folder("b"), folder.resolve("copy"));
            long copied = new VoterAges(folder.resolve("copy").resolve("voters-ages")).of("b");
            peers.start("b");
            awaitAge(peers, "c", "b", copied + 1);
            peers.stop("c");
            write(peers.journal("a"), 2);
            peers.stop("a");
            peers.stop("b");
            setBack(peers, "b");

            peers.start("b");
            peers.start("c");

            await().atMost(Peers.LONG)
                    .until(() -> Files.exists(peers.folder("b").resolve("was-set-back")));
            assertThat(peers.journal("b").obstacle().orElseThrow()).contains("rolled back");
            assertThat(peers.journal("b").booted(new ServerName("b"), UUID.randomUUID()))
                    .as("joins no cluster with what it has")
                    .failsWithin(Peers.LONG);
            assertThat(peers.setBack).containsExactly("b");
            peers.start("a");
            assertThat(texts(peers.journal("c"), "vm|a")).containsExactly("e1", "e2");

            // The others let it begin anew, and then it carries a majority again.
            await().atMost(Peers.LONG).until(() -> !peers.fatal.isEmpty());
            assertThat(peers.fatal).singleElement().asString().contains("rolled back", "resync");
            peers.stop("b");
            peers.start("b");
            await().atMost(Peers.LONG)
                    .until(() ->
                            peers.journal("b").newestOffset() == 2
                                    && !Files.exists(peers.folder("b").resolve("begins-anew")));
            peers.stop("a");
            write(peers.journal("b"), 3);
            assertThat(texts(peers.journal("c"), "vm|a")).containsExactly("e1", "e2", "e3");
            assertThat(peers.forgotten).isEmpty();
        }
    }

    @Test
    void itIsStillSilentAfterAnotherStart() throws IOException {
        try (var peers = Peers.start(folder, 3)) {
            write(peers.journal("a"), 1);
            awaitAge(peers, "c", "b", 1);
            peers.stop("b");
            Folders.copy(peers.folder("b"), folder.resolve("copy"));
            long copied = new VoterAges(folder.resolve("copy").resolve("voters-ages")).of("b");
            peers.start("b");
            awaitAge(peers, "c", "b", copied + 1);
            peers.stopAll();
            setBack(peers, "b");
            peers.start("c");
            peers.start("b");
            await().atMost(Peers.LONG)
                    .until(() -> Files.exists(peers.folder("b").resolve("was-set-back")));

            peers.stop("b");
            peers.start("b");

            assertThat(peers.journal("b").obstacle().orElseThrow()).contains("rolled back");
            peers.start("a");
            write(peers.journal("c"), 2);
        }
    }

    private void setBack(Peers peers, String name) throws IOException {
        Folders.delete(peers.folder(name));
        Folders.copy(folder.resolve("copy"), peers.folder(name));
    }

    /** A voter that started tells all others its new age at once, and not with the next step. */
    private static void awaitAge(Peers peers, String by, String of, long age) {
        var ages = peers.folder(by).resolve("voters-ages");
        await().atMost(Peers.LONG)
                .until(() -> Files.exists(ages) && new VoterAges(ages).of(of) >= age);
    }

    private static void write(RaftJournal journal, long number) {
        assertThat(get(journal.append(event("vm|a", number, "e" + number))))
                .isEqualTo(new Reply.Done());
    }
}
