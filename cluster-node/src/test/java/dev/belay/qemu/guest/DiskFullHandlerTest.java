package dev.belay.qemu.guest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskFullHandlerTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir private Path directory;

    /** The fake guest stays paused until the second attempt to resume it. */
    @Test
    void retriesUntilGuestResumes() {
        var resumeAttempts = new AtomicInteger();
        var reportedReason = new AtomicReference<>("");
        var handler =
                new DiskFullHandler(
                        _ -> Optional.of(directory.resolve("data.raw")),
                        () -> true,
                        () -> resumeAttempts.get() < 2,
                        resumeAttempts::incrementAndGet,
                        reportedReason::set);

        handler.onDiskFull(0, "data");
        handler.onDiskFull(0, "data");
        assertThat(handler.waitReason()).isPresent();
        await().atMost(TIMEOUT)
                .untilAsserted(() ->
                        assertThat(reportedReason.get())
                                .contains("'data'", directory + " is full"));
        await().atMost(TIMEOUT).until(() -> handler.waitReason().isEmpty());
        assertThat(resumeAttempts).hasValue(2);
    }

    @Test
    void stopsWaitingWhenReplicaTerminates() {
        var isReplicaAlive = new AtomicBoolean(true);
        var handler =
                new DiskFullHandler(
                        _ -> Optional.empty(), isReplicaAlive::get, () -> true, () -> {}, _ -> {});

        handler.onDiskFull(0, "data");
        isReplicaAlive.set(false);

        await().atMost(TIMEOUT).until(() -> handler.waitReason().isEmpty());
    }
}
