package dev.belay.node;

import dev.belay.decision.overview.Alert;
import dev.belay.qemu.host.StoredJson;
import dev.belay.replica.DurableFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers across restarts which open problems were delivered. Losing the file only repeats
 * alerts.
 */
final class DeliveredAlerts {
    private static final Logger LOG = LoggerFactory.getLogger(DeliveredAlerts.class);

    private final Path file;

    /** Its own thread writes, because a hanging disk must not hold back the alert about it. */
    private final Executor writer =
            new ThreadPoolExecutor(
                    0,
                    1,
                    1,
                    TimeUnit.SECONDS,
                    new ArrayBlockingQueue<>(1),
                    Thread.ofPlatform().daemon().name("delivered-alerts").factory(),
                    new ThreadPoolExecutor.DiscardOldestPolicy());

    private Optional<Map<String, String>> written = Optional.empty();

    DeliveredAlerts(Path dataDir) {
        file = dataDir.resolve("delivered-alerts.json");
    }

    /** Returns when each problem began, by its ID. */
    Map<String, Instant> read() {
        try {
            return StoredJson.MAPPER
                    .readTree(file.toFile())
                    .propertyStream()
                    .collect(
                            Collectors.toMap(
                                    Map.Entry::getKey,
                                    entry -> Instant.parse(entry.getValue().asText())));
        } catch (IOException | DateTimeException _) {
            return Map.of();
        }
    }

    void write(List<Alert> delivered) {
        var content =
                delivered.stream()
                        .collect(
                                Collectors.toMap(
                                        alert -> alert.concern().id(),
                                        alert -> alert.begun().toString()));
        if (!written.equals(Optional.of(content))) {
            written = Optional.of(content);
            writer.execute(() -> {
                try {
                    DurableFile.write(file, StoredJson.MAPPER.writeValueAsString(content));
                } catch (IOException e) {
                    LOG.warn("cannot write {}: {}", file, e.getMessage());
                }
            });
        }
    }
}
