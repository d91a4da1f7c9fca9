package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Lets a run wait for things. As soon as somebody ends the run, nobody waits any more, but to mend
 * what is broken.
 */
final class Patience {
    private static final Duration LOOK = Duration.ofMillis(50);

    private final CountDownLatch over = new CountDownLatch(1);

    interface Condition {
        boolean holds();
    }

    void end() {
        over.countDown();
    }

    boolean isOver() {
        return over.getCount() == 0;
    }

    void sleep(Duration time) {
        try {
            if (!time.isNegative()) {
                boolean _ = over.await(time.toNanos(), TimeUnit.NANOSECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    /**
     * @return false if the condition did not hold in time, or the run is over
     */
    boolean await(Duration atMost, Condition condition) {
        return waited(atMost, () -> isOver() || condition.holds()) && !isOver();
    }

    /** Waits as {@link #await} does, but goes on when the run is over. */
    static boolean insist(Duration atMost, Condition condition) {
        return waited(atMost, condition);
    }

    /**
     * Mends until that has succeeded, also when the run is over: what stays broken harms others.
     */
    static boolean mend(Duration atMost, TestedCluster.Mending mending) {
        return insist(
                atMost,
                () -> {
                    try {
                        mending.mend();
                        return true;
                    } catch (LabException | NotDone e) {
                        return false;
                    }
                });
    }

    private static boolean waited(Duration atMost, Condition condition) {
        var deadline = System.nanoTime() + atMost.toNanos();
        while (!condition.holds()) {
            if (System.nanoTime() > deadline) {
                return false;
            }
            try {
                Thread.sleep(LOOK);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LabException("interrupted", e);
            }
        }
        return true;
    }
}
