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
public final class StepNews {
    /** A connection on which nothing comes is closed after a while, so old news are repeated. */
    private static final Duration LONGEST_SILENCE = Duration.ofSeconds(20);

    private static final Duration BYTES_INTERVAL = Duration.ofSeconds(1);

    private final BlockingQueue<Optional<Progress>> updates = new LinkedBlockingQueue<>();
    private volatile Progress latest = Progress.running(0, Optional.empty(), Optional.empty());
    private volatile boolean hasEnded;
    private boolean hasReported;
    private TimeMark reportedAt = TimeMark.now();

    public synchronized void percent(int now) {
        report(Progress.running(now, Optional.empty(), Optional.empty()));
    }

    /** Reports the progress of a job that has one phase. May be called for every block. */
    public void bytes(long done, long total) {
        bytes(new ByteCount(done, total).percent(), done, total);
    }

    /** Reports the percentage of the whole job, and the bytes of its current phase. */
    public synchronized void bytes(int now, long done, long total) {
        if (now != latest.percent()
                || latest.bytes().isEmpty()
                || reportedAt.isOlderThan(BYTES_INTERVAL)) {
            var count = new ByteCount(done, total);
            report(Progress.running(now, Optional.of(count), Optional.empty()));
        }
    }

    /** Reports what the job waits for, such as "backups", until its next progress. */
    public synchronized void waitingFor(String what) {
        report(Progress.running(latest.percent(), Optional.empty(), Optional.of(what)));
    }

    private void report(Progress update) {
        if (!hasReported || !update.equals(latest)) {
            hasReported = true;
            latest = update;
            reportedAt = TimeMark.now();
            tell(update);
        }
    }

    public void tell(Progress update) {
        updates.add(Optional.of(update));
    }

    /** There will be no more. */
    void end() {
        hasEnded = true;
        updates.add(Optional.empty());
    }

    /** Waits for the next update; empty is the end. */
    Optional<Progress> next() throws InterruptedException {
        var update = updates.poll(LONGEST_SILENCE.toSeconds(), TimeUnit.SECONDS);
        return Objects.requireNonNullElse(update, Optional.of(latest).filter(_ -> !hasEnded));
    }
}
