package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.Peers.event;
import static dev.belay.persistence.raft.Peers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The disk of the journal's leader neither works nor fails: whoever writes to it waits, as with a
 * dying disk or a controller that hangs. Needs root, for a file system that can be frozen.
 */
@Tag("journal")
class StillLeaderTest {
    /** On a busy machine. */
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private static final int DISK = 64 << 20;
    private static final int MORE_THAN_ARE_SAVED_AT_ONCE = 300;

    @TempDir Path folder;

    private final Deque<Path> disks = new ArrayDeque<>();

    @Test
    void anotherOneLeadsWhileTheLeadersDiskStandsStillAndAllNodesGoOnWriting() throws Exception {
        try (var peers = Peers.planned(folder, 3, settings -> settings)) {
            for (var name : peers.names()) {
                mount(peers, name);
                peers.start(name);
            }
            long written = write(peers, peers.leader(), 0);
            var still = peers.leader();
            var well = peers.names().stream().filter(name -> !name.equals(still)).toList();

            freeze(peers, still);
            try {
                written = write(peers, well.getFirst(), written);
                await().atMost(PATIENCE)
                        .untilAsserted(() ->
                                assertThat(peers.journal(well.getFirst()).leader())
                                        .get()
                                        .isIn(well));
                written = write(peers, well.getLast(), written);
                written = write(peers, still, written);
                await().atMost(PATIENCE).until(() -> peers.journal(still).obstacle().isPresent());
                assertThat(peers.journal(still).obstacle()).get().asString().contains("stalled");
            } finally {
                thaw(peers, still);
            }

            written = write(peers, still, written);
            long newest = written;
            for (var name : peers.names()) {
                await().atMost(PATIENCE).until(() -> peers.journal(name).newestOffset() == newest);
            }
            assertThat(peers.fatal).isEmpty();
        }
    }

    /**
     * Only what is applied is on the disk that stands still: the log goes on, until that fills up.
     */
    @Test
    void leasesAreRenewedWhileTheLeaderSavesItsCopy() throws Exception {
        try (var peers =
                Peers.planned(
                        folder,
                        3,
                        // The leader stays, on a busy machine, too.
                        settings ->
                                settings.withElectionTimeouts(
                                        Duration.ofSeconds(3), Duration.ofSeconds(5)))) {
            for (var name : peers.names()) {
                mount(peers, name);
                var log = Files.createDirectories(peers.folder(name).resolve("raft"));
                run("mount", "-t", "tmpfs", "belay-test", log.toString());
                disks.addFirst(log);
                peers.start(name);
            }
            write(peers, peers.leader(), 0);
            var still = peers.leader();
            var follower = peers.anyBut(still);

            freeze(peers, still);
            try {
                for (int i = 0; i < MORE_THAN_ARE_SAVED_AT_ONCE; i++) {
                    var _ = peers.journal(still).append(event("vm|" + i, 1, "x"));
                }
                await().atMost(PATIENCE)
                        .until(() -> follower.newestOffset() == MORE_THAN_ARE_SAVED_AT_ONCE + 1);
                assertThat(peers.journal(still).newestOffset())
                        .isLessThan(MORE_THAN_ARE_SAVED_AT_ONCE);
                assertThat(peers.journal(still).isLeader()).isTrue();
                assertThat(get(follower.renew(new ServerName("alpha"), new Incarnation(1))))
                        .isNotNull();
            } finally {
                thaw(peers, still);
            }
            assertThat(peers.fatal).isEmpty();
        }
    }

    /** Repeated when nobody knows what became of it, until it is known to be stored. */
    private static long write(Peers peers, String name, long written) {
        var next = event("vm|a", written + 1, "x");
        var stored = List.of(new Reply.Done(), new Reply.Conflict(written + 1));
        await().atMost(PATIENCE)
                .ignoreExceptionsInstanceOf(JournalException.OutcomeUnknown.class)
                .until(() -> stored.contains(get(peers.journal(name).append(next))));
        return written + 1;
    }

    private void mount(Peers peers, String name) throws Exception {
        var image = folder.resolve(name + ".img");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(DISK);
        }
        run("mkfs.ext4", "-q", image.toString());
        var disk = Files.createDirectories(peers.folder(name));
        run("mount", "-o", "loop", image.toString(), disk.toString());
        disks.addFirst(disk);
    }

    private static void freeze(Peers peers, String name) throws Exception {
        run("fsfreeze", "--freeze", peers.folder(name).toString());
    }

    private static void thaw(Peers peers, String name) throws Exception {
        run("fsfreeze", "--unfreeze", peers.folder(name).toString());
    }

    @AfterEach
    void cleanUp() throws Exception {
        for (var disk : disks) {
            // Later, if need be: a closed voter may still hold a file of it.
            run("umount", "--lazy", disk.toString());
        }
    }

    private static void run(String... words) throws Exception {
        var process =
                new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        assertThat(process.waitFor()).as(String.join(" ", words)).isZero();
    }
}
