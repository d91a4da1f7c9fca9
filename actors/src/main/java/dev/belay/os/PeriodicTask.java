package dev.belay.os;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs work periodically on a dedicated virtual thread, so that no task delays another. */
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
    private BooleanSupplier isPaused = () -> false;
    private Runnable onClose = () -> {};
    private boolean lastRunFailed; // Accessed only by the task's thread.

    /**
     * Creates a task that runs every second.
     *
     * @param description what the task does, such as "send alerts". A failure is logged as "cannot
     *     send alerts".
     */
    public PeriodicTask(String threadName, String description, Work work) {
        this(threadName, description, DEFAULT_INTERVAL, () -> DEFAULT_INTERVAL, work);
    }

    /**
     * Creates a task with a custom schedule.
     *
     * @param interval supplies the time from the end of a run to the start of the next
     */
    public PeriodicTask(
            String threadName,
            String description,
            Duration initialDelay,
            Supplier<Duration> interval,
            Work work) {
        this.initialDelay = initialDelay;
        this.interval = interval;
        this.description = description;
        this.work = work;
        this.thread = Thread.ofVirtual().name(threadName).unstarted(this::run);
    }

    /** Makes the task skip its runs while the condition holds. Call this before {@link #start}. */
    public PeriodicTask pausedWhile(BooleanSupplier condition) {
        isPaused = condition;
        return this;
    }

    /**
     * Ends threads that the work has started along with the task. Call this before {@link #start}.
     */
    public PeriodicTask onClose(Runnable action) {
        onClose = action;
        return this;
    }

    public void start() {
        thread.start();
    }

    @Override
    public void close() {
        thread.interrupt();
        onClose.run();
    }

    private void run() {
        try {
            Thread.sleep(initialDelay);
            while (true) {
                runOnceAndLogFailure();
                Thread.sleep(TimerAlignment.nextDelay(interval.get()));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Catches failures so that the next run can retry. For example, calls to Ratis may throw during
     * startup or shutdown.
     */
    private void runOnceAndLogFailure() throws InterruptedException {
        try {
            if (!isPaused.getAsBoolean()) {
                work.run();
            }
            lastRunFailed = false;
        } catch (RuntimeException e) {
            if (!lastRunFailed) {
                LOG.warn("cannot {}; will retry", description, e);
            }
            lastRunFailed = true;
        }
    }
}
