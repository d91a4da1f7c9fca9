package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalException;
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
 * Tests a Raft leader whose disk writes hang instead of failing, as they can on a dying disk or
 * controller. Needs root to freeze a file system.
 */
@Tag("journal")
class StalledLeaderDiskTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final int DISK_BYTES = 64 << 20;
    private static final int ENTRIES_TO_FORCE_STORE_WRITE = 300;

    @TempDir Path directory;

    private final Deque<Path> mountPoints = new ArrayDeque<>();

    @Test
    void leadershipMovesAndWritesContinueWhenLeaderDiskStalls() throws Exception {
        try (var voters = TestVoters.createUnstarted(directory, 3, settings -> settings)) {
            for (var voter : voters.names()) {
                mountLoopDisk(voters, voter);
                voters.startVoter(voter);
            }
            long eventCount = appendNextEvent(voters, voters.awaitLeader(), 0);
            var stalledVoter = voters.awaitLeader();
            var healthyVoters =
                    voters.names().stream().filter(voter -> !voter.equals(stalledVoter)).toList();

            freezeDisk(voters, stalledVoter);
            try {
                eventCount = appendNextEvent(voters, healthyVoters.getFirst(), eventCount);
                await().atMost(TIMEOUT)
                        .untilAsserted(() ->
                                assertThat(voters.journal(healthyVoters.getFirst()).leader())
                                        .get()
                                        .isIn(healthyVoters));
                eventCount = appendNextEvent(voters, healthyVoters.getLast(), eventCount);
                eventCount = appendNextEvent(voters, stalledVoter, eventCount);
                await().atMost(TIMEOUT)
                        .until(() -> voters.journal(stalledVoter).voterProblem().isPresent());
                assertThat(voters.journal(stalledVoter).voterProblem())
                        .get()
                        .asString()
                        .contains("stalled");
            } finally {
                thawDisk(voters, stalledVoter);
            }

            eventCount = appendNextEvent(voters, stalledVoter, eventCount);
            long expectedOffset = eventCount;
            for (var voter : voters.names()) {
                await().atMost(TIMEOUT)
                        .until(() -> voters.journal(voter).newestOffset() == expectedOffset);
            }
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    /**
     * The store holds the applied log entries, and this test freezes its file system. The Raft log
     * is on another file system and keeps working.
     */
    @Test
    void leaderRenewsLeasesWhileItsJournalStoreIsStalled() throws Exception {
        try (var voters =
                TestVoters.createUnstarted(
                        directory,
                        3,
                        // Prevent a leader change, even on a busy machine.
                        settings ->
                                settings.withElectionTimeouts(
                                        Duration.ofSeconds(3), Duration.ofSeconds(5)))) {
            for (var voter : voters.names()) {
                mountLoopDisk(voters, voter);
                var logDirectory = Files.createDirectories(voters.directory(voter).resolve("raft"));
                run("mount", "-t", "tmpfs", "belay-test", logDirectory.toString());
                mountPoints.addFirst(logDirectory);
                voters.startVoter(voter);
            }
            appendNextEvent(voters, voters.awaitLeader(), 0);
            var stalledVoter = voters.awaitLeader();
            var follower = voters.anyJournalExcept(stalledVoter);

            freezeDisk(voters, stalledVoter);
            try {
                for (int i = 0; i < ENTRIES_TO_FORCE_STORE_WRITE; i++) {
                    var _ = voters.journal(stalledVoter).append(appendCommand("vm|" + i, 1, "x"));
                }
                await().atMost(TIMEOUT)
                        .until(() -> follower.newestOffset() == ENTRIES_TO_FORCE_STORE_WRITE + 1);
                assertThat(voters.journal(stalledVoter).newestOffset())
                        .isLessThan(ENTRIES_TO_FORCE_STORE_WRITE);
                assertThat(voters.journal(stalledVoter).isLeader()).isTrue();
                assertThat(awaitResult(follower.renew(new ServerName("alpha"), new Incarnation(1))))
                        .isNotNull();
            } finally {
                thawDisk(voters, stalledVoter);
            }
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    /**
     * Appends an event through the named voter and returns the new event count. The append is
     * retried while its outcome is unknown. If a retry conflicts because the event already exists,
     * an earlier attempt succeeded.
     */
    private static long appendNextEvent(TestVoters voters, String voter, long eventCount) {
        var command = appendCommand("vm|a", eventCount + 1, "x");
        var successReplies =
                List.of(new JournalReply.Done(), new JournalReply.Conflict(eventCount + 1));
        await().atMost(TIMEOUT)
                .ignoreExceptionsInstanceOf(JournalException.OutcomeUnknown.class)
                .until(() ->
                        successReplies.contains(
                                awaitResult(voters.journal(voter).append(command))));
        return eventCount + 1;
    }

    private void mountLoopDisk(TestVoters voters, String voter) throws Exception {
        var image = directory.resolve(voter + ".img");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(DISK_BYTES);
        }
        run("mkfs.ext4", "-q", image.toString());
        var mountPoint = Files.createDirectories(voters.directory(voter));
        run("mount", "-o", "loop", image.toString(), mountPoint.toString());
        mountPoints.addFirst(mountPoint);
    }

    private static void freezeDisk(TestVoters voters, String voter) throws Exception {
        run("fsfreeze", "--freeze", voters.directory(voter).toString());
    }

    private static void thawDisk(TestVoters voters, String voter) throws Exception {
        run("fsfreeze", "--unfreeze", voters.directory(voter).toString());
    }

    @AfterEach
    void cleanUp() throws Exception {
        for (var mountPoint : mountPoints) {
            // Unmount lazily, because a closed voter may still have a file open.
            run("umount", "--lazy", mountPoint.toString());
        }
    }

    private static void run(String... command) throws Exception {
        var process =
                new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        assertThat(process.waitFor()).as(String.join(" ", command)).isZero();
    }
}
