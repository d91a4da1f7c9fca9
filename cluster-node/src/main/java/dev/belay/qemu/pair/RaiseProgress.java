package dev.belay.qemu.pair;

import dev.belay.decision.CopyStage;
import dev.belay.os.TimeMark;
import dev.belay.replica.HypervisorException;
import java.time.Duration;

/**
 * Tells each percent of one stage once, and how long it will take; notices when nothing is copied
 * any more.
 */
final class RaiseProgress {
    private final CopyStage stage;
    private final Duration stall;
    private final RaiseNews news;
    private final long after;
    private int told = -1;
    private long last = -1;
    private TimeMark since = TimeMark.now();

    /**
     * @param stall so long without a step it bears
     * @param after so many bytes are copied when this stage is over
     */
    RaiseProgress(CopyStage stage, Duration stall, RaiseNews news, long after) {
        this.stage = stage;
        this.stall = stall;
        this.news = news;
        this.after = after;
    }

    static int percent(long done, long total) {
        return total <= 0 ? 0 : (int) Math.min(99, 100 * done / total);
    }

    void at(int percent) {
        if (percent > told) {
            told = percent;
            news.at(stage, percent);
        }
    }

    /** What is told from here on is another count. */
    void beginAnew() {
        last = -1;
        since = TimeMark.now();
    }

    /**
     * Fails when {@code done} has not grown for long.
     *
     * @param remaining bytes, like those
     */
    void expect(long done, long remaining) {
        expect(done, done, remaining);
    }

    /**
     * The same where there is not always something to copy.
     *
     * @param place which must grow; it does so fast where there is nothing
     */
    void expect(long place, long done, long remaining) {
        news.pace().copied(done, remaining + after, Duration.ofNanos(System.nanoTime()));
        if (!isAdvancing(place)) {
            throw new HypervisorException(
                    "the copy made no progress for " + stall.toSeconds() + " s", true);
        }
    }

    /** Returns false once {@code place} has been the same for too long. */
    boolean isAdvancing(long place) {
        if (place != last) {
            last = place;
            since = TimeMark.now();
        }
        return !since.isOlderThan(stall);
    }

    void waitsFor(String jobs) {
        news.pace().waitsFor(jobs);
    }

    /** Blocks until this server's queue admits the work. */
    void awaitAdmission(Runnable checkAborted) {
        news.ticket()
                .await(jobs -> {
                    checkAborted.run();
                    waitsFor(jobs);
                });
    }
}
