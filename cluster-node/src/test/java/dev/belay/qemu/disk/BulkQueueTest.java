package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.disk.BulkQueue.Slot;
import dev.belay.qemu.disk.BulkQueue.Urgency;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class BulkQueueTest {
    private final BulkQueue queue = new BulkQueue();

    @Test
    void aThirdJobWaitsAndMayLeaveTheQueue() {
        var first = start(Urgency.RESYNC, 0, "a");
        start(Urgency.RESYNC, 0, "b");

        assertThatThrownBy(() -> start(Urgency.BACKGROUND, 900, "c")).hasMessage("a and b");

        first.close();
        start(Urgency.BACKGROUND, 0, "d");
        assertThatThrownBy(() -> start(Urgency.BACKGROUND, 0, "e")).hasMessage("b and d");
    }

    @Test
    void aHigherRankOvertakesRunningJobsWithinALimit() {
        start(Urgency.BACKGROUND, 0, "a");
        start(Urgency.BACKGROUND, 0, "b");
        start(Urgency.BACKGROUND, 1, "c");
        start(Urgency.RESYNC, 0, "d");

        assertThatThrownBy(() -> start(Urgency.BACKGROUND, 2, "e"))
                .hasMessage("a and b and c and d");
    }

    @Test
    void waitingJobsStartByPriorityAndThenInOrderOfArrival() {
        var running = start(Urgency.START, 0, "a");
        start(Urgency.START, 0, "b");
        var early = enqueue(1);
        var late = enqueue(1);
        var important = enqueue(2);

        running.close();
        var slot = important.join();
        assertThat(early).isNotDone();

        slot.close();
        early.join();
        assertThat(late).isNotDone();

        early.join().close();
        late.join().close();
    }

    /** Throws the names of the running jobs if this one has to wait. */
    private Slot start(Urgency urgency, int priority, String name) {
        return queue.enter(
                urgency,
                priority,
                name,
                running -> {
                    throw new IllegalStateException(running);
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
