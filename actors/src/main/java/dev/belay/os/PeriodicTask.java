package dev.belay.os;

import java.time.Duration;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs work again and again in a virtual thread of its own, so that no task delays another. */
public final class PeriodicTask implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    @FunctionalInterface
    public interface Work {
        void run() throws InterruptedException;
    }

    private final String what;
    private final Work work;
    private final Duration delay;
    private final Supplier<Duration> pause;
    private final Thread thread;
    private boolean failedBefore; // Only the task's thread uses this.

    /**
     * Creates a task that runs every second.
     *
     * @param name of the thread
     * @param what it does, as in "cannot …"
     */
    public PeriodicTask(String name, String what, Work work) {
        this(name, what, INTERVAL, () -> INTERVAL, work);
    }

    /**
     * @param delay before the first run
     * @param pause between the end of one run and the next
     */
    public PeriodicTask(
            String name, String what, Duration delay, Supplier<Duration> pause, Work work) {
        this.delay = delay;
        this.pause = pause;
        this.what = what;
        this.work = work;
        this.thread = Thread.ofVirtual().name(name).unstarted(this::run);
    }

    public void start() {
        thread.start();
    }

    @Override
    public void close() {
        thread.interrupt();
    }

    private void run() {
        try {
            Thread.sleep(delay);
            while (true) {
                runSafely();
                Thread.sleep(pause.get());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** What fails, as Ratis may while it opens or closes, is tried again at the next run. */
    private void runSafely() throws InterruptedException {
        try {
            work.run();
            failedBefore = false;
        } catch (RuntimeException e) {
            if (!failedBefore) {
                LOG.warn("cannot {}; will retry", what, e);
            }
            failedBefore = true;
        }
    }
}
