package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Simulates a stalled disk with a FIFO: opening a FIFO for writing blocks until it has a reader.
 */
class DiskStallDetectorTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir Path directory;

    private final AtomicBoolean isDiskInUse = new AtomicBoolean(true);
    private final AtomicBoolean isStalled = new AtomicBoolean();
    private final AtomicInteger reportCount = new AtomicInteger();
    private DiskStallDetector detector;

    @BeforeEach
    void setUp() {
        detector =
                new DiskStallDetector(
                        directory,
                        DiskStallDetector.Threshold.within(Duration.ofSeconds(1)),
                        isDiskInUse::get,
                        stalled -> {
                            isStalled.set(stalled);
                            reportCount.incrementAndGet();
                        });
    }

    @AfterEach
    void tearDown() {
        isDiskInUse.set(false);
    }

    @Test
    void reportsStallAndRecovery() throws Exception {
        var fifo = directory.resolve(DiskStallDetector.PROBE_FILE);
        assertThat(new ProcessBuilder("mkfifo", fifo.toString()).start().waitFor()).isZero();

        detector.start();
        await().atMost(TIMEOUT).untilTrue(isStalled);

        try (var _ = Files.newInputStream(fifo)) {
            await().atMost(TIMEOUT).untilFalse(isStalled);
        }
    }

    @Test
    void failsOnlyWhileTestWritesReturnErrors() throws Exception {
        var obstacle = Files.createDirectory(directory.resolve(DiskStallDetector.PROBE_FILE));

        detector.start();
        await().atMost(TIMEOUT).until(detector::isFailing);

        Files.delete(obstacle);
        await().atMost(TIMEOUT).until(() -> !detector.isFailing());
    }

    @Test
    void restartsWhenDiskIsInUseAgain() throws Exception {
        detector.start();
        await().atMost(TIMEOUT).until(() -> reportCount.get() > 1);
        isDiskInUse.set(false);
        await().atMost(TIMEOUT).until(() -> haveReportsStopped());
        Files.delete(directory.resolve(DiskStallDetector.PROBE_FILE));

        isDiskInUse.set(true);
        detector.start();
        await().atMost(TIMEOUT)
                .until(() -> Files.exists(directory.resolve(DiskStallDetector.PROBE_FILE)));
        // A slow test disk may briefly be reported as stalled.
        await().atMost(TIMEOUT).untilFalse(isStalled);
    }

    /** A running detector reports several times per second. */
    private boolean haveReportsStopped() throws InterruptedException {
        int countBefore = reportCount.get();
        Thread.sleep(2500);
        return reportCount.get() == countBefore;
    }

    @Test
    void stallIsRememberedUntilTheWriteCompletes() throws Exception {
        var fifo = directory.resolve(DiskStallDetector.PROBE_FILE);
        assertThat(new ProcessBuilder("mkfifo", fifo.toString()).start().waitFor()).isZero();
        assertThat(detector.isStalled()).isFalse();
        detector.start();
        await().atMost(TIMEOUT).untilTrue(isStalled);

        isDiskInUse.set(false);
        await().atMost(TIMEOUT).until(this::haveReportsStopped);

        assertThat(detector.isStalled()).isTrue();
        try (var _ = Files.newInputStream(fifo)) {
            await().atMost(TIMEOUT).until(() -> !detector.isStalled());
        }
    }
}
