package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.Samples;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction.StartReplica;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the order in which a server starts its VMs. The helper methods {@code enqueue}, {@code
 * finish} and {@code apply} return the names of the VMs that the queue lets start as a result.
 */
class StartQueueTest {
    private static final Duration HALF_TIMEOUT = StartQueue.SLOT_TIMEOUT.dividedBy(2);

    private Duration now = Duration.ofHours(1);
    private StartQueue queue = StartQueue.withConcurrencyLimit(1);

    /** A higher number means a higher priority. */
    private static StartReplica startCommand(String vm, int priority) {
        return startCommand(vm, priority, 7);
    }

    private static StartReplica startCommand(String vm, int priority, long epoch) {
        var name = new VmName(vm);
        var spec = Samples.spec(name);
        return new StartReplica(
                new ReplicaId(name, new Epoch(epoch), Samples.ALPHA, Samples.INCARNATION_2),
                spec.withPriority(priority),
                DiskHistory.NONE);
    }

    private List<String> apply(Transition<StartQueue, StartReplica> transition) {
        queue = transition.state();
        return transition.commands().stream()
                .map(command -> command.replicaId().vm().value())
                .toList();
    }

    private List<String> enqueue(StartReplica command) {
        return apply(queue.enqueue(command, now));
    }

    private List<String> finish(StartReplica command) {
        return apply(queue.finish(command.replicaId(), now));
    }

    private List<String> waitingVms() {
        return queue.positions().entrySet().stream()
                .sorted(Map.Entry.comparingByValue())
                .map(position -> position.getKey().value())
                .toList();
    }

    @Test
    void singleVmStartsImmediately() {
        assertThat(enqueue(startCommand("web", 0))).containsExactly("web");
    }

    @Test
    void startsByPriorityThenByArrival() {
        enqueue(startCommand("first", 100));
        assertThat(enqueue(startCommand("low", 1))).isEmpty();
        assertThat(enqueue(startCommand("mid", 50))).isEmpty();
        assertThat(enqueue(startCommand("high", 100))).isEmpty();
        assertThat(enqueue(startCommand("other", 50))).isEmpty();
        assertThat(waitingVms()).containsExactly("high", "mid", "other", "low");

        assertThat(finish(startCommand("first", 100))).containsExactly("high");
        assertThat(finish(startCommand("high", 100))).containsExactly("mid");
        assertThat(finish(startCommand("mid", 50))).containsExactly("other");
        assertThat(finish(startCommand("other", 50))).containsExactly("low");
        assertThat(waitingVms()).isEmpty();
    }

    @Test
    void higherPriorityVmDoesNotWaitForLowerPriorityStart() {
        enqueue(startCommand("low", 1));

        assertThat(enqueue(startCommand("high", 100))).containsExactly("high");
        assertThat(enqueue(startCommand("highest", 200)))
                .as("even the highest priority cannot exceed twice the concurrency limit")
                .isEmpty();
        assertThat(finish(startCommand("low", 1))).containsExactly("highest");
    }

    @Test
    void limitsConcurrentStarts() {
        queue = StartQueue.withConcurrencyLimit(2);

        assertThat(enqueue(startCommand("a", 5))).containsExactly("a");
        assertThat(enqueue(startCommand("b", 5))).containsExactly("b");
        assertThat(enqueue(startCommand("c", 5))).isEmpty();
    }

    /**
     * A start can be slow, for example while a failed server still holds the lock on the VM's disk.
     */
    @Test
    void slowStartReleasesSlotAfterTimeout() {
        enqueue(startCommand("stuck", 5));
        enqueue(startCommand("web", 5));
        now = now.plus(HALF_TIMEOUT);
        assertThat(apply(queue.dispatch(now))).isEmpty();
        now = now.plus(HALF_TIMEOUT);

        assertThat(apply(queue.dispatch(now))).containsExactly("web");
        assertThat(enqueue(startCommand("stuck", 5)))
                .as("repeated command")
                .containsExactly("stuck");
        assertThat(enqueue(startCommand("db", 5))).isEmpty();
    }

    /**
     * A start command is resent until it gets a reply. If the VM is still waiting, the repeated
     * command does not change its position. If the VM has started, the repeated command bypasses
     * the queue.
     */
    @Test
    void repeatedCommandIsNotQueuedTwice() {
        enqueue(startCommand("web", 5));
        enqueue(startCommand("a", 5));
        enqueue(startCommand("b", 5));

        assertThat(enqueue(startCommand("a", 5))).isEmpty();
        assertThat(waitingVms()).containsExactly("a", "b");
        assertThat(enqueue(startCommand("web", 5))).containsExactly("web");
        finish(startCommand("web", 5));
        assertThat(enqueue(startCommand("web", 5)))
                .as("repeated because the reply was lost")
                .containsExactly("web");
        assertThat(waitingVms()).containsExactly("b");
    }

    @Test
    void priorityChangeReordersQueue() {
        enqueue(startCommand("web", 9));
        enqueue(startCommand("a", 5));
        enqueue(startCommand("b", 5));

        enqueue(startCommand("b", 6));
        assertThat(waitingVms()).containsExactly("b", "a");
        enqueue(startCommand("b", 4));
        assertThat(waitingVms()).containsExactly("a", "b");
    }

    @Test
    void cancelRemovesVmAndReleasesSlot() {
        enqueue(startCommand("web", 5));
        enqueue(startCommand("a", 5));
        enqueue(startCommand("b", 5));

        assertThat(apply(queue.cancel(startCommand("a", 5).replicaId(), now))).isEmpty();
        assertThat(waitingVms()).containsExactly("b");
        assertThat(apply(queue.cancel(startCommand("web", 5).replicaId(), now)))
                .containsExactly("b");
    }

    @Test
    void onlyNewerEpochReplacesQueuedCommand() {
        enqueue(startCommand("web", 5));
        enqueue(startCommand("a", 5, 8));

        enqueue(startCommand("a", 5, 7));
        assertThat(queue.waiting()).containsExactly(startCommand("a", 5, 8));
        apply(queue.cancel(startCommand("a", 5, 7).replicaId(), now));
        assertThat(queue.waiting()).containsExactly(startCommand("a", 5, 8));
        enqueue(startCommand("a", 5, 9));
        assertThat(queue.waiting()).containsExactly(startCommand("a", 5, 9));
    }

    /**
     * Checks random interleavings: every VM starts, concurrency never exceeds twice the limit, and
     * no VM starts while a higher-priority VM is waiting.
     */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 5})
    void startsAllVmsInPriorityOrder(int concurrency) {
        for (long seed = 0; seed < 200; seed++) {
            var random = new Random(seed);
            queue = StartQueue.withConcurrencyLimit(concurrency);
            var notYetQueued = new ArrayList<StartReplica>();
            for (int vm = 0; vm < 20; vm++) {
                notYetQueued.add(startCommand("vm" + vm, random.nextInt(5)));
            }
            var starting = new ArrayList<StartReplica>();
            int startedCount = 0;
            while (!notYetQueued.isEmpty() || !starting.isEmpty()) {
                var transition =
                        starting.isEmpty() || (!notYetQueued.isEmpty() && random.nextBoolean())
                                ? queue.enqueue(notYetQueued.removeFirst(), now)
                                : queue.finish(
                                        starting.remove(random.nextInt(starting.size()))
                                                .replicaId(),
                                        now);
                queue = transition.state();
                starting.addAll(transition.commands());
                startedCount += transition.commands().size();
                assertThat(starting).as("seed %d", seed).hasSizeLessThanOrEqualTo(2 * concurrency);
                for (var started : transition.commands()) {
                    assertThat(queue.waiting())
                            .as("seed %d", seed)
                            .allMatch(queued ->
                                    queued.spec().priority() <= started.spec().priority());
                }
            }
            assertThat(startedCount).as("seed %d", seed).isEqualTo(20);
        }
    }
}
