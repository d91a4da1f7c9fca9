package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Sleeps and waits on behalf of a chaos run. The instance methods return early once the run is
 * stopped. The static methods keep waiting, so that cleanup can finish.
 */
final class StoppableWaiter {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private final CountDownLatch stopped = new CountDownLatch(1);

    interface Condition {
        boolean holds();
    }

    void stop() {
        stopped.countDown();
    }

    boolean isStopped() {
        return stopped.getCount() == 0;
    }

    void sleep(Duration duration) {
        try {
            if (!duration.isNegative()) {
                boolean _ = stopped.await(duration.toNanos(), TimeUnit.NANOSECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    /** Waits for a condition. Returns false on timeout or if the run was stopped. */
    boolean await(Duration timeout, Condition condition) {
        return poll(timeout, () -> isStopped() || condition.holds()) && !isStopped();
    }

    static boolean awaitEvenIfRunStopped(Duration timeout, Condition condition) {
        return poll(timeout, condition);
    }

    /** Retries an action until it succeeds, and returns false on timeout. */
    static boolean retryEvenIfRunStopped(Duration timeout, TargetCluster.Action action) {
        return awaitEvenIfRunStopped(
                timeout,
                () -> {
                    try {
                        action.run();
                        return true;
                    } catch (LabException | InjectionFailedException e) {
                        return false;
                    }
                });
    }

    private static boolean poll(Duration timeout, Condition condition) {
        var deadlineNanos = System.nanoTime() + timeout.toNanos();
        while (!condition.holds()) {
            if (System.nanoTime() > deadlineNanos) {
                return false;
            }
            try {
                Thread.sleep(POLL_INTERVAL);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LabException("interrupted", e);
            }
        }
        return true;
    }
}
