package dev.belay.chaos;

import dev.belay.input.Mappers;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.JsonNode;

/** Copies the alerts that a lab's nodes send into the history of a chaos run. */
final class AlertRecorder implements AutoCloseable {

    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /** Exceeds the time that a returned node needs to catch up and send a resolution. */
    private static final Duration RESOLUTION_TIMEOUT = Duration.ofMinutes(2);

    private final Path file;
    private final HistoryRecorder recorder;
    private final PeriodicTask task =
            new PeriodicTask(
                    "alerts", "record alerts", POLL_INTERVAL, () -> POLL_INTERVAL, this::poll);
    private final Set<String> openIds = ConcurrentHashMap.newKeySet();
    private int recordedCount;

    AlertRecorder(Path file, HistoryRecorder recorder) {
        this.file = file;
        this.recorder = recorder;
        task.start();
    }

    /**
     * Returns the setting that makes a node append each alert to the file, even if it is cut off.
     */
    static String settings(Path file) {
        return "\nbelay.alerts.command = \"\"\"printf '%%s\\n' \"$(cat)\" >>'%s' \"\"\"\n"
                .formatted(file);
    }

    private void poll() {
        try {
            var text = Files.exists(file) ? Files.readString(file) : "";
            var lines = text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
            for (; recordedCount < lines.size(); recordedCount++) {
                if (!lines.get(recordedCount).isEmpty()) {
                    record(Mappers.PLAIN.readTree(lines.get(recordedCount)));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void record(JsonNode alert) {
        var id = alert.at("/concern/id").asString();
        if (alert.path("over").asBoolean()) {
            openIds.remove(id);
        } else {
            openIds.add(id);
        }
        recorder.record(
                "alerts",
                "alert",
                "id",
                id,
                "occasion",
                alert.path("occasion").asString(),
                "text",
                alert.at("/concern/title").asString());
    }

    /** Waits until only the alerts of lasting problems are open, and records those problems. */
    void awaitResolutions(TargetCluster cluster, StoppableWaiter waiter) {
        waiter.await(RESOLUTION_TIMEOUT, () -> currentProblems(cluster).containsAll(openIds));
        if (!waiter.isStopped()) {
            recorder.record(
                    "alerts",
                    "problems",
                    "ids",
                    "none," + String.join(",", currentProblems(cluster)));
        }
    }

    private static List<String> currentProblems(TargetCluster cluster) {
        return cluster.get("/api/v1/concerns")
                .map(answer -> answer.path("concerns").findValuesAsString("id"))
                .orElse(List.of());
    }

    @Override
    public void close() {
        task.close();
    }
}
