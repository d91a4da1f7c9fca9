package dev.belay.os;

import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Does something each second, in a thread of its own, until it is closed. */
public final class PeriodicTask implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    @FunctionalInterface
    public interface Work {
        void run() throws InterruptedException;
    }

    private final String what;
    private final Work work;
    private final Thread thread;
    private boolean failedBefore; // Of the thread only.

    /**
     * @param name of the thread
     * @param what it does, as in "cannot …"
     */
    public PeriodicTask(String name, String what, Work work) {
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
            while (true) {
                Thread.sleep(INTERVAL);
                runSafely();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** What fails, as Ratis may while it opens or closes, is tried again a second later. */
    private void runSafely() throws InterruptedException {
        try {
            work.run();
            failedBefore = false;
        } catch (RuntimeException e) {
            if (!failedBefore) {
                LOG.warn("cannot {}; retrying every second", what, e);
            }
            failedBefore = true;
        }
    }
}
