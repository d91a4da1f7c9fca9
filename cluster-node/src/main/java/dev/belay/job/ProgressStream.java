package dev.belay.job;

import dev.belay.model.ByteProgress;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Queues a job's progress updates for a single reader, and throttles frequent updates. */
public final class ProgressStream {
    /**
     * The latest progress is repeated at this interval, so that the reader's connection is not
     * closed as idle.
     */
    private static final Duration KEEPALIVE_INTERVAL = Duration.ofSeconds(20);

    private static final Duration BYTE_REPORT_INTERVAL = Duration.ofSeconds(1);

    /** An empty element marks the end of the stream. */
    private final BlockingQueue<Optional<ProgressLine>> updates = new LinkedBlockingQueue<>();

    private volatile ProgressLine latestProgress =
            ProgressLine.running(0, Optional.empty(), Optional.empty());
    private volatile boolean hasEnded;
    private boolean hasReported;
    private TimeMark lastReportedAt = TimeMark.now();

    public synchronized void reportPercent(int percent) {
        sendIfChanged(ProgressLine.running(percent, Optional.empty(), Optional.empty()));
    }

    /**
     * Reports the progress of a single-phase job. Reports are throttled, so this may be called for
     * every block of data.
     */
    public void reportBytes(long doneBytes, long totalBytes) {
        reportBytes(new ByteProgress(doneBytes, totalBytes).percent(), doneBytes, totalBytes);
    }

    /** Reports the percentage of the whole job, and the bytes of its current phase. */
    public synchronized void reportBytes(int percent, long doneBytes, long totalBytes) {
        if (percent != latestProgress.percent()
                || latestProgress.bytes().isEmpty()
                || lastReportedAt.isOlderThan(BYTE_REPORT_INTERVAL)) {
            var byteProgress = new ByteProgress(doneBytes, totalBytes);
            sendIfChanged(
                    ProgressLine.running(percent, Optional.of(byteProgress), Optional.empty()));
        }
    }

    /**
     * Reports the activity that the job is waiting for, such as "backups". The next progress report
     * clears this state.
     */
    public synchronized void reportWaiting(String activity) {
        sendIfChanged(
                ProgressLine.running(
                        latestProgress.percent(), Optional.empty(), Optional.of(activity)));
    }

    private void sendIfChanged(ProgressLine update) {
        if (!hasReported || !update.equals(latestProgress)) {
            hasReported = true;
            latestProgress = update;
            lastReportedAt = TimeMark.now();
            send(update);
        }
    }

    public void send(ProgressLine update) {
        updates.add(Optional.of(update));
    }

    void end() {
        hasEnded = true;
        updates.add(Optional.empty());
    }

    /** Waits for the next update. Returns empty at the end of the stream. */
    Optional<ProgressLine> nextUpdate() throws InterruptedException {
        var update = updates.poll(KEEPALIVE_INTERVAL.toSeconds(), TimeUnit.SECONDS);
        return Objects.requireNonNullElse(
                update, Optional.of(latestProgress).filter(_ -> !hasEnded));
    }
}
