package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.disk.BulkQueue.Slot;
import dev.belay.qemu.disk.BulkQueue.Urgency;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the queue that limits how many large copy jobs run at once. */
@Timeout(60)
class BulkQueueTest {
    private final BulkQueue queue = new BulkQueue();

    @Test
    void runsTwoJobsAtOnceAndRemovesAbortedJobFromQueue() {
        var firstSlot = startOrThrow(Urgency.RESYNC, 0, "a");
        startOrThrow(Urgency.RESYNC, 0, "b");

        assertThatThrownBy(() -> startOrThrow(Urgency.BACKGROUND, 900, "c")).hasMessage("a and b");

        firstSlot.close();
        startOrThrow(Urgency.BACKGROUND, 0, "d");
        assertThatThrownBy(() -> startOrThrow(Urgency.BACKGROUND, 0, "e")).hasMessage("b and d");
    }

    @Test
    void grantsUpToTwoExtraSlotsForHigherUrgencyOrPriority() {
        startOrThrow(Urgency.BACKGROUND, 0, "a");
        startOrThrow(Urgency.BACKGROUND, 0, "b");
        startOrThrow(Urgency.BACKGROUND, 1, "c");
        startOrThrow(Urgency.RESYNC, 0, "d");

        assertThatThrownBy(() -> startOrThrow(Urgency.BACKGROUND, 2, "e"))
                .hasMessage("a and b and c and d");
    }

    @Test
    void waitingJobsStartByPriorityAndThenInOrderOfArrival() {
        var runningSlot = startOrThrow(Urgency.START, 0, "a");
        startOrThrow(Urgency.START, 0, "b");
        var earlyJob = enqueue(1);
        var lateJob = enqueue(1);
        var highPriorityJob = enqueue(2);

        runningSlot.close();
        var slot = highPriorityJob.join();
        assertThat(earlyJob).isNotDone();

        slot.close();
        earlyJob.join();
        assertThat(lateJob).isNotDone();

        earlyJob.join().close();
        lateJob.join().close();
    }

    @ParameterizedTest
    @CsvSource({"MIGRATION,1", "START,1", "RESYNC,1", "BACKGROUND,8"})
    void smallJobsNeitherWaitNorDelayOthers(Urgency urgency, long thresholdGiB) {
        long thresholdBytes = thresholdGiB << 30;
        Consumer<String> failIfQueued =
                runningJobs -> {
                    throw new IllegalStateException(runningJobs);
                };
        queue.acquireIfLarge(thresholdBytes - 1, urgency, 0, "small", failIfQueued);
        startOrThrow(urgency, 0, "a");
        startOrThrow(urgency, 0, "b");

        queue.acquireIfLarge(thresholdBytes - 1, urgency, 0, "small", failIfQueued).close();

        assertThatThrownBy(() ->
                        queue.acquireIfLarge(thresholdBytes, urgency, 0, "large", failIfQueued))
                .hasMessage("a and b");
    }

    /** Starts a job, or throws with the names of the running jobs if it would have to wait. */
    private Slot startOrThrow(Urgency urgency, int priority, String name) {
        return queue.acquire(
                urgency,
                priority,
                name,
                runningJobs -> {
                    throw new IllegalStateException(runningJobs);
                });
    }

    private CompletableFuture<Slot> enqueue(int priority) {
        var jobQueued = new CompletableFuture<String>();
        var slot =
                CompletableFuture.supplyAsync(
                        () ->
                                queue.acquire(
                                        Urgency.RESYNC, priority, "queued", jobQueued::complete),
                        Thread::startVirtualThread);
        jobQueued.join();
        return slot;
    }
}
