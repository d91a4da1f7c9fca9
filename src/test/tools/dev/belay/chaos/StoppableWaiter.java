package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Lets a run wait for things. As soon as somebody ends the run, nobody waits any more, but to mend
 * what is broken.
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

    /**
     * @return false if the condition did not hold in time, or the run is over
     */
    boolean await(Duration timeout, Condition condition) {
        return poll(timeout, () -> isStopped() || condition.holds()) && !isStopped();
    }

    /** Waits as {@link #await} does, but goes on when the run is over. */
    static boolean awaitIgnoringStop(Duration timeout, Condition condition) {
        return poll(timeout, condition);
    }

    /**
     * Mends until that has succeeded, also when the run is over: what stays broken harms others.
     */
    static boolean retry(Duration timeout, TargetCluster.Action action) {
        return awaitIgnoringStop(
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
        var deadline = System.nanoTime() + timeout.toNanos();
        while (!condition.holds()) {
            if (System.nanoTime() > deadline) {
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
