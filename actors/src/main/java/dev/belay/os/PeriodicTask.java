package dev.belay.os;

import java.time.Duration;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs work again and again in a virtual thread of its own, so that no task delays another. */
public final class PeriodicTask implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);
    private static final Duration DEFAULT_INTERVAL = Duration.ofSeconds(1);

    @FunctionalInterface
    public interface Work {
        void run() throws InterruptedException;
    }

    private final String description;
    private final Work work;
    private final Duration initialDelay;
    private final Supplier<Duration> interval;
    private final Thread thread;
    private boolean lastRunFailed; // Only the task's thread uses this.

    /**
     * Creates a task that runs every second.
     *
     * @param threadName of the thread
     * @param description it does, as in "cannot …"
     */
    public PeriodicTask(String threadName, String description, Work work) {
        this(threadName, description, DEFAULT_INTERVAL, () -> DEFAULT_INTERVAL, work);
    }

    /**
     * @param initialDelay before the first run
     * @param interval between the end of one run and the next
     */
    public PeriodicTask(
            String threadName, String description, Duration initialDelay, Supplier<Duration> interval, Work work) {
        this.initialDelay = initialDelay;
        this.interval = interval;
        this.description = description;
        this.work = work;
        this.thread = Thread.ofVirtual().name(threadName).unstarted(this::run);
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
            Thread.sleep(initialDelay);
            while (true) {
                runSafely();
                Thread.sleep(interval.get());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** What fails, as Ratis may while it opens or closes, is tried again at the next run. */
    private void runSafely() throws InterruptedException {
        try {
            work.run();
            lastRunFailed = false;
        } catch (RuntimeException e) {
            if (!lastRunFailed) {
                LOG.warn("cannot {}; will retry", description, e);
            }
            lastRunFailed = true;
        }
    }
}
