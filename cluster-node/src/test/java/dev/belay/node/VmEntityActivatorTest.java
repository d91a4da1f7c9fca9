package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/**
 * Tests the task that starts each VM's entity (its sharded supervisor actor) if that entity is not
 * running.
 */
class VmEntityActivatorTest {
    private static final VmName MEDIUM_PRIORITY_VM = new VmName("medium");
    private static final VmName LOW_PRIORITY_VM = new VmName("low");
    private static final VmName HIGH_PRIORITY_VM = new VmName("high");

    private final Set<VmName> activeEntities = ConcurrentHashMap.newKeySet();
    private final List<VmName> activations = new CopyOnWriteArrayList<>();
    private volatile boolean isJournalLeader = true;

    private static Present createdVm(VmName name, int priority) {
        var spec = VmSpec.of(name, 256).withPriority(priority);
        return (Present)
                VmEventHandler.apply(
                        VmEventHandler.INITIAL_STATE,
                        new VmEvent.VmCreated(Instant.now(), spec, DesiredState.RUNNING));
    }

    private PeriodicTask activatorTask() {
        var vms =
                List.of(
                        createdVm(MEDIUM_PRIORITY_VM, 5),
                        createdVm(LOW_PRIORITY_VM, 1),
                        createdVm(HIGH_PRIORITY_VM, 9));
        var activator =
                new VmEntityActivator(
                        () -> isJournalLeader,
                        () -> vms,
                        activeEntities::contains,
                        vm -> {
                            activations.add(vm);
                            activeEntities.add(vm);
                        });
        return new PeriodicTask(
                "vm-entity-activator", "activate VM entities", activator::activateEntities);
    }

    @Test
    void activatesInactiveEntitiesInPriorityOrder() {
        activeEntities.add(MEDIUM_PRIORITY_VM);
        try (var task = activatorTask()) {
            task.start();

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> activeEntities.contains(LOW_PRIORITY_VM));
            assertThat(activations).containsExactly(HIGH_PRIORITY_VM, LOW_PRIORITY_VM);

            // Simulate the loss of the node that hosted the entity.
            activeEntities.remove(HIGH_PRIORITY_VM);
            await().atMost(Duration.ofSeconds(60)).until(() -> activations.size() == 3);
            assertThat(activations).endsWith(HIGH_PRIORITY_VM);
        }
    }

    @Test
    void activatesEntitiesOnlyOnJournalLeader() {
        isJournalLeader = false;
        try (var task = activatorTask()) {
            task.start();
            await().atMost(Duration.ofSeconds(60))
                    .during(java.time.Duration.ofMillis(1500))
                    .until(activations::isEmpty);

            isJournalLeader = true;

            await().atMost(Duration.ofSeconds(60)).until(() -> activations.size() == 3);
        }
    }
}
