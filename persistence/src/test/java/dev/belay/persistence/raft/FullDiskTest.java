package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests voters whose disks are full. Needs root to mount small tmpfs file systems. */
@Tag("journal")
class FullDiskTest {
    /** Allows for starting a JVM on a busy machine. */
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private static final int DISK_BYTES = 48 << 20;

    /** Leaves space for a few more writes. */
    private static final int FREE_BYTES_ON_FILLED_DISK = 3 << 20;

    private static final byte[] LARGE_PAYLOAD = new byte[200_000];

    @TempDir Path directory;

    private final List<Path> disks = new ArrayList<>();
    private final Map<String, Process> processes = new TreeMap<>();

    /**
     * The latest output of each {@link VoterProcess}, keyed by the first word of the line. A
     * "status" line gives the newest event offset, a "problem" line explains why the voter cannot
     * start, and a "fatal" line explains why it exits.
     */
    private final Map<String, Map<String, String>> outputByVoter = new ConcurrentHashMap<>();

    @Test
    void voterWithFullDiskExitsWhileOthersContinue() throws Exception {
        try (var voters = createVoters()) {
            voters.startVoter("a");
            voters.startVoter("b");
            mountSmallDisk(voters, "c");
            startVoterInOwnProcess(voters, "c");
            writeWithRetry(voters.journal("a"));
            awaitCaughtUp(voters, "c");

            fillDisk(voters, "c");
            awaitDiskFullExit("c", () -> writeWithRetry(voters.journal("a")));

            writeWithRetry(voters.journal("b"));
            startVoterInOwnProcess(voters, "c");
            await().atMost(TIMEOUT).until(() -> lastOutput("c", "problem").contains("is full"));
            writeWithRetry(voters.journal("a"));
            assertThat(lastOutput("c", "status")).startsWith("0 ");

            freeUpSpace(voters, "c");
            awaitCaughtUp(voters, "c");
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void keepsAcknowledgedWritesAndRecoversWhenTwoDisksFillUp() throws Exception {
        try (var voters = createVoters()) {
            voters.startVoter("a");
            for (var voter : List.of("b", "c")) {
                mountSmallDisk(voters, voter);
                startVoterInOwnProcess(voters, voter);
            }
            var acknowledged = new ArrayList<>(List.of(writeWithRetry(voters.journal("a"))));
            awaitCaughtUp(voters, "b");
            awaitCaughtUp(voters, "c");

            fillDisk(voters, "b");
            fillDisk(voters, "c");
            for (var voter : List.of("b", "c")) {
                awaitDiskFullExit(voter, () -> tryToWrite(voters.journal("a"), acknowledged));
            }
            assertThatThrownBy(() ->
                            awaitResult(
                                    voters.journal("a")
                                            .append(appendCommand("vm|b", 1, LARGE_PAYLOAD))))
                    .isInstanceOf(JournalException.OutcomeUnknown.class)
                    .hasMessageContaining("No quorum");
            for (var voter : List.of("b", "c")) {
                startVoterInOwnProcess(voters, voter);
                await().atMost(TIMEOUT)
                        .until(() -> lastOutput(voter, "problem").contains("is full"));
            }
            assertThatThrownBy(() -> awaitResult(voters.journal("a").highestSequenceNr("vm|a")))
                    .isInstanceOf(JournalException.Unavailable.class);

            freeUpSpace(voters, "b");
            freeUpSpace(voters, "c");

            await().atMost(TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() ->
                            assertThat(storedSequenceNrs(voters.journal("a")))
                                    .containsAll(acknowledged));
            writeWithRetry(voters.journal("a"));
            awaitCaughtUp(voters, "b");
            awaitCaughtUp(voters, "c");
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    /** Uses short timeouts, because every request times out while there is no quorum. */
    private TestVoters createVoters() {
        return TestVoters.createUnstarted(
                directory,
                3,
                settings ->
                        settings.withRequestTimeouts(Duration.ofSeconds(1), Duration.ofSeconds(2)));
    }

    /** Appends one event and returns its sequence number. */
    private static long write(RaftJournal journal) {
        long sequenceNr = awaitResult(journal.highestSequenceNr("vm|a")) + 1;
        assertThat(awaitResult(journal.append(appendCommand("vm|a", sequenceNr, LARGE_PAYLOAD))))
                .isEqualTo(new JournalReply.Done());
        return sequenceNr;
    }

    /** Retries, because electing a leader on a busy machine may outlast the request timeout. */
    private static long writeWithRetry(RaftJournal journal) {
        return await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> write(journal), sequenceNr -> sequenceNr > 0);
    }

    private static void tryToWrite(RaftJournal journal, List<Long> acknowledged) {
        try {
            acknowledged.add(write(journal));
        } catch (JournalException _) {
            // An unacknowledged write may or may not be stored.
        }
    }

    private static List<Long> storedSequenceNrs(RaftJournal journal) {
        return awaitResult(
                        journal.events(
                                new Query.Events("vm|a", 1, Long.MAX_VALUE, 100_000, 1 << 28)))
                .stream()
                .map(StoredEvent::sequenceNr)
                .toList();
    }

    private void awaitDiskFullExit(String voter, Runnable whileWaiting) {
        var process = Objects.requireNonNull(processes.get(voter));
        await().atMost(TIMEOUT)
                .until(() -> {
                    whileWaiting.run();
                    return !process.isAlive();
                });
        // The final output is read asynchronously.
        await().atMost(TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lastOutput(voter, "fatal")).contains("cluster log", "is full"));
        assertThat(process.exitValue()).isEqualTo(3);
    }

    private void awaitCaughtUp(TestVoters voters, String voter) {
        await().atMost(TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lastOutput(voter, "status"))
                                .startsWith(voters.journal("a").newestOffset() + " "));
    }

    private String lastOutput(String voter, String keyword) {
        return outputByVoter.getOrDefault(voter, Map.of()).getOrDefault(keyword, "");
    }

    private void startVoterInOwnProcess(TestVoters voters, String voter) throws IOException {
        var lines = new ConcurrentHashMap<String, String>();
        outputByVoter.put(voter, lines);
        processes.put(
                voter,
                VoterProcess.start(
                        voters.settings(voter),
                        line -> {
                            var tokens = line.split(" ", 2);
                            lines.put(tokens[0], tokens.length > 1 ? tokens[1] : "");
                        }));
    }

    private void mountSmallDisk(TestVoters voters, String voter) throws Exception {
        var disk = Files.createDirectories(voters.directory(voter));
        run("mount", "-t", "tmpfs", "-o", "size=" + DISK_BYTES, "belay-test", disk.toString());
        disks.add(disk);
    }

    private static void fillDisk(TestVoters voters, String voter) throws IOException {
        var disk = voters.directory(voter);
        long freeBytes = Files.getFileStore(disk).getUsableSpace();
        Files.write(
                disk.resolve("ballast"), new byte[(int) (freeBytes - FREE_BYTES_ON_FILLED_DISK)]);
    }

    private static void freeUpSpace(TestVoters voters, String voter) throws IOException {
        Files.delete(voters.directory(voter).resolve("ballast"));
    }

    @AfterEach
    void cleanUp() throws Exception {
        for (var process : processes.values()) {
            process.destroyForcibly().waitFor();
        }
        for (var disk : disks) {
            run("umount", disk.toString());
        }
    }

    private static void run(String... command) throws Exception {
        var process =
                new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        assertThat(process.waitFor()).as(String.join(" ", command)).isZero();
    }
}
