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

@Timeout(60)
class BulkQueueTest {
    private final BulkQueue queue = new BulkQueue();

    @Test
    void runsTwoJobsAtOnceAndDropsJobThatStopsWaiting() {
        var firstSlot = start(Urgency.RESYNC, 0, "a");
        start(Urgency.RESYNC, 0, "b");

        assertThatThrownBy(() -> start(Urgency.BACKGROUND, 900, "c")).hasMessage("a and b");

        firstSlot.close();
        start(Urgency.BACKGROUND, 0, "d");
        assertThatThrownBy(() -> start(Urgency.BACKGROUND, 0, "e")).hasMessage("b and d");
    }

    @Test
    void moreImportantJobsGetUpToTwoExtraSlots() {
        start(Urgency.BACKGROUND, 0, "a");
        start(Urgency.BACKGROUND, 0, "b");
        start(Urgency.BACKGROUND, 1, "c");
        start(Urgency.RESYNC, 0, "d");

        assertThatThrownBy(() -> start(Urgency.BACKGROUND, 2, "e"))
                .hasMessage("a and b and c and d");
    }

    @Test
    void waitingJobsStartByPriorityAndThenInOrderOfArrival() {
        var runningSlot = start(Urgency.START, 0, "a");
        start(Urgency.START, 0, "b");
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
        long large = thresholdGiB << 30;
        Consumer<String> refuse =
                running -> {
                    throw new IllegalStateException(running);
                };
        queue.enterIfLarge(large - 1, urgency, 0, "small", refuse);
        start(urgency, 0, "a");
        start(urgency, 0, "b");

        queue.enterIfLarge(large - 1, urgency, 0, "small", refuse).close();

        assertThatThrownBy(() -> queue.enterIfLarge(large, urgency, 0, "large", refuse))
                .hasMessage("a and b");
    }

    /**
     * Starts a job. If the job would have to wait, this method throws an exception that lists the
     * running jobs.
     */
    private Slot start(Urgency urgency, int priority, String name) {
        return queue.enter(
                urgency,
                priority,
                name,
                runningJobs -> {
                    throw new IllegalStateException(runningJobs);
                });
    }

    private CompletableFuture<Slot> enqueue(int priority) {
        var waiting = new CompletableFuture<String>();
        var slot =
                CompletableFuture.supplyAsync(
                        () -> queue.enter(Urgency.RESYNC, priority, "queued", waiting::complete),
                        Thread::startVirtualThread);
        waiting.join();
        return slot;
    }
}
