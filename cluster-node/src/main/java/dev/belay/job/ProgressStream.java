package dev.belay.job;

import dev.belay.model.ByteCount;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Queues a job's progress for its reader, and limits how often it is reported. */
public final class ProgressStream {
    /** A connection on which nothing comes is closed after a while, so old news are repeated. */
    private static final Duration KEEPALIVE_INTERVAL = Duration.ofSeconds(20);

    private static final Duration BYTE_REPORT_INTERVAL = Duration.ofSeconds(1);

    private final BlockingQueue<Optional<ProgressLine>> updates = new LinkedBlockingQueue<>();
    private volatile ProgressLine latestProgress = ProgressLine.running(0, Optional.empty(), Optional.empty());
    private volatile boolean hasEnded;
    private boolean hasReported;
    private TimeMark lastReportedAt = TimeMark.now();

    public synchronized void reportPercent(int newPercent) {
        report(ProgressLine.running(newPercent, Optional.empty(), Optional.empty()));
    }

    /** Reports the progress of a job that has one phase. May be called for every block. */
    public void reportBytes(long done, long total) {
        reportBytes(new ByteCount(done, total).percent(), done, total);
    }

    /** Reports the percentage of the whole job, and the bytes of its current phase. */
    public synchronized void reportBytes(int newPercent, long done, long total) {
        if (newPercent != latestProgress.percent()
                || latestProgress.bytes().isEmpty()
                || lastReportedAt.isOlderThan(BYTE_REPORT_INTERVAL)) {
            var count = new ByteCount(done, total);
            report(ProgressLine.running(newPercent, Optional.of(count), Optional.empty()));
        }
    }

    /** Reports what the job waits for, such as "backups", until its next progress. */
    public synchronized void reportWaiting(String activity) {
        report(ProgressLine.running(latestProgress.percent(), Optional.empty(), Optional.of(activity)));
    }

    private void report(ProgressLine update) {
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

    /** There will be no more. */
    void end() {
        hasEnded = true;
        updates.add(Optional.empty());
    }

    /** Waits for the next update; empty is the end. */
    Optional<ProgressLine> nextUpdate() throws InterruptedException {
        var update = updates.poll(KEEPALIVE_INTERVAL.toSeconds(), TimeUnit.SECONDS);
        return Objects.requireNonNullElse(update, Optional.of(latestProgress).filter(_ -> !hasEnded));
    }
}
