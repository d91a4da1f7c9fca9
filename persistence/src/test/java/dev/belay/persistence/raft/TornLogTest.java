package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.apache.ratis.protocol.exceptions.ChecksumException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a voter whose last log write was only partly stored because of a power failure. */
class TornLogTest {
    @TempDir Path directory;

    @Test
    void voterWithTornLogFailsToStartAndCatchesUpOnceReadmitted() throws Exception {
        try (var voters = TestVoters.start(directory, 3)) {
            for (int i = 1; i <= 5; i++) {
                awaitResult(voters.journal("a").append(appendCommand("vm|a", i, new byte[5_000])));
            }
            awaitOffsetOnVoterC(voters, 5);
            voters.stopVoter("c");
            corruptLogTail(voters.directory("c"));

            assertThatThrownBy(() -> voters.startVoter("c"))
                    .hasRootCauseInstanceOf(ChecksumException.class);
            assertThat(voters.dataLossErrors)
                    .singleElement()
                    .asString()
                    .contains(voters.directory("c").toString(), "belay server readmit c");
            assertThat(voters.fatalErrors).isEmpty();

            Files.move(voters.directory("c"), directory.resolve("kept"));
            awaitResult(voters.journal("a").readmit("c"));
            voters.startVoter("c");
            awaitResult(voters.journal("a").append(appendCommand("vm|a", 6, "x")));
            awaitOffsetOnVoterC(voters, 6);
        }
    }

    /** Ratis leaves an empty file if the disk is full. */
    @ParameterizedTest
    @ValueSource(strings = {"", "garbage"})
    void voterWithDamagedConfigurationFileTakesItFromItsLog(String content) throws Exception {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitResult(voters.journal("a").append(appendCommand("vm|a", 1, "x")));
            awaitOffsetOnVoterC(voters, 1);
            voters.stopVoter("c");
            Files.writeString(findFile(voters.directory("c"), "raft-meta.conf"), content);

            voters.startVoter("c");

            awaitResult(voters.journal("a").append(appendCommand("vm|a", 2, "x")));
            awaitOffsetOnVoterC(voters, 2);
        }
    }

    /** Ratis would not write it again, and the next snapshot could purge it from the log. */
    @Test
    void configurationFromBeforeTheSnapshotIsRestored() throws Exception {
        try (var voters =
                TestVoters.start(directory, 3, settings -> settings.withSnapshotThreshold(4))) {
            appendTenEventsAndAwaitSnapshot(voters, "c");
            awaitOffsetOnVoterC(voters, 10);
            List.of("c", "b", "a").forEach(voters::stopVoter);
            var file = findFile(voters.directory("c"), "raft-meta.conf");
            var configuration = Files.readAllBytes(file);
            Files.writeString(file, "");

            voters.startVoter("c");

            assertThat(file).hasBinaryContent(configuration);
        }
    }

    @Test
    void voterThatHasLostItsConfigurationFailsToStart() throws Exception {
        try (var voters = TestVoters.start(directory, 3)) {
            awaitResult(voters.journal("a").append(appendCommand("vm|a", 1, "x")));
            awaitOffsetOnVoterC(voters, 1);
            voters.stopVoter("c");
            Files.writeString(findFile(voters.directory("c"), "raft-meta.conf"), "");
            Files.delete(findFile(voters.directory("c"), "log_inprogress"));

            assertThatThrownBy(() -> voters.startVoter("c"))
                    .rootCause()
                    .hasMessageContaining("raft-meta.conf is damaged");
            assertThat(voters.dataLossErrors)
                    .singleElement()
                    .asString()
                    .contains("belay server readmit c");
        }
    }

    /** A recovery is refused for a sole voter, but this one cannot start without it. */
    @Test
    void soleVoterThatHasLostItsConfigurationCanBeRecovered() throws Exception {
        try (var voters =
                TestVoters.start(directory, 1, settings -> settings.withSnapshotThreshold(4))) {
            appendTenEventsAndAwaitSnapshot(voters, "a");
            voters.stopVoter("a");
            try (var intact = RaftLogCopy.read(voters.settings("a"))) {
                assertThat(intact.hasOtherVoters()).isFalse();
            }

            Files.writeString(findFile(voters.directory("a"), "raft-meta.conf"), "");

            try (var damaged = RaftLogCopy.read(voters.settings("a"))) {
                assertThat(damaged.hasOtherVoters()).isTrue();
                damaged.apply(appendCommand("vm|a", 11, "x"));
            }
        }
    }

    private static void appendTenEventsAndAwaitSnapshot(TestVoters voters, String voter)
            throws Exception {
        for (int i = 1; i <= 10; i++) {
            awaitResult(voters.journal("a").append(appendCommand("vm|a", i, "x")));
        }
        await().atMost(TestVoters.TIMEOUT)
                .ignoreExceptions()
                .until(() -> Files.exists(findFile(voters.directory(voter), "snapshot.")));
    }

    private static Path findFile(Path voterDirectory, String prefix) throws IOException {
        try (var files = Files.walk(voterDirectory)) {
            return files.filter(file -> file.getFileName().toString().startsWith(prefix))
                    .findFirst()
                    .orElseThrow();
        }
    }

    private static void awaitOffsetOnVoterC(TestVoters voters, long offset) {
        await().atMost(TestVoters.TIMEOUT)
                .until(() -> voters.journal("c").newestOffset() == offset);
    }

    private static void corruptLogTail(Path voterDirectory) throws IOException {
        var logFile = findFile(voterDirectory, "log_inprogress");
        var bytes = Files.readAllBytes(logFile);
        int end = bytes.length;
        while (bytes[end - 1] == 0) {
            end--;
        }
        Arrays.fill(bytes, end - 40, end - 20, (byte) 7);
        Files.write(logFile, bytes);
    }
}
