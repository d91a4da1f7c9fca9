package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Sends a snapshot that is larger than the leader's heap. */
@Tag("journal")
class SnapshotTransferTest {
    private static final int EVENT_COUNT = 2000;

    private final Map<String, Process> processes = new HashMap<>();
    private final Map<String, String> statuses = new ConcurrentHashMap<>();

    @AfterEach
    void stopAll() throws InterruptedException {
        stopVoters(processes.keySet().toArray(String[]::new));
    }

    private void start(JournalSettings settings) throws IOException {
        processes.put(
                settings.node(),
                VoterProcess.start(
                        settings,
                        line -> {
                            if (line.startsWith("status ")) {
                                statuses.put(settings.node(), line);
                            }
                        },
                        "env",
                        "JAVA_TOOL_OPTIONS=-Xmx128m -XX:+ExitOnOutOfMemoryError"));
    }

    private static long receivedBytes(Path directory) throws IOException {
        try (var files = Files.walk(directory)) {
            return files.filter(file -> file.toString().contains("/tmp/snapshot-"))
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        }
    }

    @Test
    void leaderSurvivesAndInterruptedTransferLeavesNoFile(@TempDir Path directory)
            throws Exception {
        var voters =
                TestVoters.createUnstarted(
                        directory,
                        3,
                        settings ->
                                settings.withElectionTimeouts(
                                        Duration.ofSeconds(1), Duration.ofSeconds(2)));
        try (var log = RaftLogCopy.read(voters.settings("source"))) {
            for (int i = 1; i <= EVENT_COUNT; i++) {
                log.apply(TestVoters.appendCommand("vm|a", i, new byte[100_000]));
            }
            log.saveAs(voters.settings("a"));
            log.saveAs(voters.settings("b"));
        }
        for (var name : voters.names()) {
            start(voters.settings(name));
        }
        var newVoter = voters.directory("c");
        await().atMost(TestVoters.TIMEOUT)
                .ignoreExceptions()
                .until(() -> receivedBytes(newVoter) > 10 << 20);

        stopVoters("a", "b");
        await().atMost(TestVoters.TIMEOUT)
                .ignoreExceptions()
                .until(() -> receivedBytes(newVoter) == 0);
        start(voters.settings("a"));
        start(voters.settings("b"));

        await().atMost(Duration.ofMinutes(4))
                .failFast(() -> !processes.values().stream().allMatch(Process::isAlive))
                .until(() -> statuses.getOrDefault("c", "").startsWith("status " + EVENT_COUNT));
        assertThat(receivedBytes(newVoter)).isZero();
    }

    private void stopVoters(String... names) throws InterruptedException {
        for (var name : names) {
            Objects.requireNonNull(processes.get(name)).destroyForcibly().waitFor();
        }
    }
}
