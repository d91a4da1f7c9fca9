package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.SpareSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.stream.LongStream;
import org.apache.ratis.util.MD5FileUtil;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Checks that a Raft voter catches up after downtime, or after losing its store (the file with its
 * applied state).
 */
@Execution(ExecutionMode.CONCURRENT)
class CatchUpTest {
    private static final int SNAPSHOT_THRESHOLD = 20;
    private static final String SNAPSHOT = "snapshot\\.\\d+_\\d+";
    private static final String SPARE = SNAPSHOT + "\\.spare-.*";

    @TempDir Path directory;

    private TestVoters startVoters() {
        return TestVoters.start(
                directory, 3, settings -> settings.withSnapshotThreshold(SNAPSHOT_THRESHOLD));
    }

    private static void appendEvents(
            RaftJournal journal, long firstSequenceNr, long lastSequenceNr) {
        LongStream.rangeClosed(firstSequenceNr, lastSequenceNr)
                .forEach(i ->
                        assertThat(awaitResult(journal.append(appendCommand("vm|a", i, "e" + i))))
                                .isEqualTo(new JournalReply.Done()));
    }

    private static void assertHistory(RaftJournal journal, long lastOffset) {
        await().atMost(TestVoters.TIMEOUT).until(() -> journal.newestOffset() == lastOffset);
        var entries = awaitResult(journal.history(new Query.History(1, 1000, 1 << 27)));
        assertThat(entries)
                .extracting(HistoryEntry::offset)
                .containsExactlyElementsOf(LongStream.rangeClosed(1, lastOffset).boxed().toList());
    }

    private Path storeFile(String voter) {
        return directory.resolve(voter).resolve("store").resolve("journal.mv");
    }

    private long snapshotCount(String voter) {
        try (var files = Files.walk(directory.resolve(voter).resolve("raft"))) {
            return files.filter(file -> file.toString().matches(".*/snapshot\\.\\d+_\\d+")).count();
        } catch (IOException | java.io.UncheckedIOException e) {
            return 0;
        }
    }

    private long firstLogIndex(String voter) throws IOException {
        try (var files = Files.walk(directory.resolve(voter).resolve("raft"))) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .filter(file -> file.startsWith("log_"))
                    .map(file -> file.replaceFirst("log_(inprogress_)?", ""))
                    .mapToLong(file -> Long.parseLong(file.replaceFirst("-.*", "")))
                    .min()
                    .orElse(0);
        } catch (java.io.UncheckedIOException e) {
            // A file was deleted during the scan.
            return 0;
        }
    }

    @Test
    void laggingVoterInstallsSnapshotAndHasFullHistory() throws IOException {
        try (var voters = startVoters()) {
            voters.awaitLeader();
            appendEvents(voters.journal("a"), 1, 5);
            voters.stopVoter("c");
            // Ratis purges only whole log segments, so large events are needed to trigger a
            // purge.
            var largePayload = new byte[250_000];
            for (long i = 6; i <= 50; i++) {
                assertThat(
                                awaitResult(
                                        voters.journal("a")
                                                .append(appendCommand("vm|a", i, largePayload))))
                        .isEqualTo(new JournalReply.Done());
            }
            await().atMost(TestVoters.TIMEOUT)
                    .until(() -> {
                        appendEvents(
                                voters.journal("a"),
                                highestSequenceNr(voters) + 1,
                                highestSequenceNr(voters) + 1);
                        return firstLogIndex("a") > 0 && firstLogIndex("b") > 0;
                    });
            long eventCount = highestSequenceNr(voters);

            var restartedVoter = voters.startVoter("c");

            assertHistory(restartedVoter, eventCount);
            assertThat(firstLogIndex("c"))
                    .as("first log index after installing a snapshot")
                    .isPositive();
            // Voter c is fully functional again, and forms a majority with b.
            voters.stopVoter("a");
            appendEvents(restartedVoter, eventCount + 1, eventCount + 5);
            assertHistory(restartedVoter, eventCount + 5);
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    private static long highestSequenceNr(TestVoters voters) {
        return awaitResult(voters.journal("a").highestSequenceNr("vm|a"));
    }

    @Test
    void rebuildsDamagedOrMissingStore() throws IOException {
        try (var voters = startVoters()) {
            voters.awaitLeader();
            appendEvents(voters.journal("a"), 1, 70);
            await().atMost(TestVoters.TIMEOUT)
                    .until(() ->
                            voters.names().stream().allMatch(voter -> snapshotCount(voter) > 0));
            voters.stopAll();
            Files.delete(storeFile("a"));
            Files.write(storeFile("b"), new byte[100], StandardOpenOption.TRUNCATE_EXISTING);
            // Simulate a power failure on c, by marking its store as left open during an earlier
            // boot.
            Files.writeString(storeFile("c").resolveSibling("opened-at-boot"), "another boot");
            voters.names().forEach(voters::startVoter);

            for (var voter : voters.names()) {
                assertHistory(voters.journal(voter), 70);
            }
            assertThat(storeFile("b").resolveSibling("journal.mv.damaged")).exists();
            assertThat(storeFile("c").resolveSibling("journal.mv.damaged")).exists();
            appendEvents(voters.journal("a"), 71, 75);
            assertHistory(voters.journal("b"), 75);
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    private Path newestFile(String voter, String pattern) throws IOException {
        try (var files = Files.walk(directory.resolve(voter).resolve("raft"))) {
            return files.filter(file -> file.toFile().getName().matches(pattern))
                    .max(
                            Comparator.comparingLong(file ->
                                    Long.parseLong(file.toFile().getName().split("[_.]", -1)[2])))
                    .orElseThrow();
        }
    }

    private void awaitSecondCopies(TestVoters voters) {
        for (var voter : voters.names()) {
            await().atMost(TestVoters.TIMEOUT)
                    .ignoreExceptions()
                    .until(() ->
                            newestFile(voter, SPARE)
                                    .toString()
                                    .startsWith(newestFile(voter, SNAPSHOT) + "."));
        }
    }

    /** A voter may have written a further snapshot just before it stopped. */
    private void completeSecondCopy(String voter) throws IOException {
        assertThat(spareOf(voter).repair()).isTrue();
    }

    private SpareSnapshot spareOf(String voter) throws IOException {
        return new SpareSnapshot(
                newestFile(voter, SNAPSHOT).resolveSibling(""),
                DamageNotice.in(directory.resolve(voter)));
    }

    @Test
    void interruptedCheckFindsNoDamage() throws IOException {
        var snapshots = Files.createDirectories(directory.resolve("c/raft/sm"));
        var file = Files.writeString(snapshots.resolve("snapshot.1_7"), "intact").toFile();
        MD5FileUtil.saveMD5File(file, MD5FileUtil.computeMd5ForFile(file));
        completeSecondCopy("c");
        var spare = spareOf("c");

        Thread.currentThread().interrupt();
        try {
            assertThat(spare.repair()).isTrue();
        } finally {
            Thread.interrupted();
        }

        assertThat(DamageNotice.in(directory.resolve("c")).recent()).isEmpty();
        assertThat(newestFile("c", SPARE)).exists();
    }

    private static void corrupt(Path file) throws IOException {
        var bytes = Files.readAllBytes(file);
        bytes[10] ^= 1;
        Files.write(file, bytes);
    }

    @Test
    void survivesPowerFailureWithDamagedSnapshot() throws IOException {
        try (var voters = startVoters()) {
            voters.awaitLeader();
            appendEvents(voters.journal("a"), 1, 70);
            awaitSecondCopies(voters);
            voters.stopAll();
            for (var voter : voters.names()) {
                completeSecondCopy(voter);
            }
            corrupt(newestFile("a", SNAPSHOT));
            corrupt(Path.of(newestFile("b", SNAPSHOT) + ".md5"));
            Files.delete(newestFile("c", SNAPSHOT));
            for (var voter : voters.names()) {
                Files.delete(storeFile(voter));
                voters.startVoter(voter);
            }

            for (var voter : voters.names()) {
                assertHistory(voters.journal(voter), 70);
                assertThat(DamageNotice.in(directory.resolve(voter)).recent())
                        .get()
                        .asString()
                        .contains("is restored");
            }
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    @Test
    void replacesSnapshotWhoseCopyIsDamagedToo() throws IOException {
        try (var voters = startVoters()) {
            voters.awaitLeader();
            appendEvents(voters.journal("a"), 1, 25);
            awaitSecondCopies(voters);
            voters.stopVoter("c");
            completeSecondCopy("c");
            var damaged = newestFile("c", SNAPSHOT);
            corrupt(damaged);
            corrupt(newestFile("c", SPARE));

            voters.startVoter("c");

            await().atMost(TestVoters.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> !newestFile("c", SNAPSHOT).equals(damaged));
            assertThat(DamageNotice.in(directory.resolve("c")).recent())
                    .get()
                    .asString()
                    .contains("no intact copy");
            voters.stopVoter("c");
            Files.delete(storeFile("c"));
            assertHistory(voters.startVoter("c"), 25);
        }
    }

    @Test
    void nonVoterReadsAndWritesThroughVoters() throws IOException {
        try (var voters = startVoters();
                var nonVoter =
                        RaftJournal.start(voters.settings("outside"), voters.fatalErrors::add)) {
            voters.awaitLeader();
            appendEvents(nonVoter, 1, 3);
            assertHistory(nonVoter, 3);
            assertThat(nonVoter.leader()).isPresent();
            assertThat(nonVoter.isLeader()).isFalse();
            assertThat(nonVoter.hasQuorumContactWithin(TestVoters.TIMEOUT)).isTrue();
        }
    }
}
