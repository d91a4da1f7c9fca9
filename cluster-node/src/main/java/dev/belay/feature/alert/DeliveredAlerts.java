package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertTracker;
import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import dev.belay.os.Threads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Persists the delivered alerts whose problems are still open, so that the node does not resend
 * them after a restart. If the file is lost, this node may repeat alerts, and does not report the
 * resolution of problems that ended while it was down.
 */
final class DeliveredAlerts {
    private static final Logger LOG = LoggerFactory.getLogger(DeliveredAlerts.class);

    private static final ObjectMapper JSON =
            Mappers.fieldsOnlyBuilder()
                    .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                    .build();

    private static final String SENT_HERE = "sentHere";

    private final Path file;

    /**
     * Performs the writes on a separate thread, because a hung disk must not block the alert about
     * that disk.
     */
    private final Executor writer =
            new ThreadPoolExecutor(
                    0,
                    1,
                    1,
                    TimeUnit.SECONDS,
                    new ArrayBlockingQueue<>(1),
                    Threads.daemon("delivered-alerts").factory(),
                    new ThreadPoolExecutor.DiscardOldestPolicy());

    private Optional<List<Object>> lastWritten = Optional.empty();

    DeliveredAlerts(Path dataDir) {
        file = dataDir.resolve("delivered-alerts.json");
    }

    AlertTracker read(ServerName self) {
        try {
            var entries =
                    Files.exists(file)
                            ? CheckedJson.read(() -> JSON.readTree(file.toFile()))
                            : JSON.createArrayNode();
            if (!entries.isArray()) {
                throw new IOException("expected a list");
            }
            // Belay 0.4.0 did not record the sender.
            var sentHere =
                    entries.valueStream()
                            .filter(entry -> entry.path(SENT_HERE).asBoolean(false))
                            .map(entry -> entry.at("/concern/id").asString(""))
                            .collect(Collectors.toSet());
            return AlertTracker.restore(
                            List.of(
                                    CheckedJson.read(
                                            () -> JSON.treeToValue(entries, Alert[].class))))
                    .withSender(self, sentHere);
        } catch (IOException e) {
            LOG.warn("cannot read {}: {}", file, e.getMessage());
            return AlertTracker.restore(List.of());
        }
    }

    void writeAsync(List<Alert> alerts, Set<String> sentHere) {
        Optional<List<Object>> content = Optional.of(List.of(alerts, sentHere));
        if (!lastWritten.equals(content)) {
            lastWritten = content;
            writer.execute(() -> {
                try {
                    var entries = JSON.createArrayNode();
                    alerts.forEach(alert ->
                            entries.add(
                                    JSON.<ObjectNode>valueToTree(alert)
                                            .put(
                                                    SENT_HERE,
                                                    sentHere.contains(alert.concern().id()))));
                    DurableFile.write(file, entries.toString());
                } catch (IOException e) {
                    LOG.warn("cannot write {}: {}", file, e.getMessage());
                }
            });
        }
    }
}
