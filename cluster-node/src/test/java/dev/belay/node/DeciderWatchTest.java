package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.Desired;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class DeciderWatchTest {
    private static final VmName HERE = new VmName("here");
    private static final VmName DULL = new VmName("dull");
    private static final VmName VITAL = new VmName("vital");

    private final Set<VmName> decided = ConcurrentHashMap.newKeySet();
    private final List<VmName> woken = new CopyOnWriteArrayList<>();
    private volatile boolean leads = true;

    private static Present waiting(VmName name, int priority) {
        var spec = VmSpec.of(name, 256).withPriority(priority);
        return (Present)
                VmHistory.apply(
                        VmHistory.NEW, new VmEvent.VmCreated(Instant.now(), spec, Desired.RUNNING));
    }

    private PeriodicTask watch() {
        var all = List.of(waiting(HERE, 5), waiting(DULL, 1), waiting(VITAL, 9));
        var watch =
                new DeciderWatch(
                        () -> leads,
                        () -> all,
                        decided::contains,
                        vm -> {
                            woken.add(vm);
                            decided.add(vm);
                        });
        return new PeriodicTask("decider-watch", "start VM coordinators", watch::look);
    }

    @Test
    void whoeverIsMissingIsWokenTheMostImportantFirst() {
        decided.add(HERE);
        try (var watch = watch()) {
            watch.start();

            await().atMost(Duration.ofSeconds(60)).until(() -> decided.contains(DULL));
            assertThat(woken).containsExactly(VITAL, DULL);

            // Its node has ended.
            decided.remove(VITAL);
            await().atMost(Duration.ofSeconds(60)).until(() -> woken.size() == 3);
            assertThat(woken).endsWith(VITAL);
        }
    }

    @Test
    void onlyWhoLeadsTheJournalLooks() {
        leads = false;
        try (var watch = watch()) {
            watch.start();
            await().atMost(Duration.ofSeconds(60))
                    .during(java.time.Duration.ofMillis(1500))
                    .until(woken::isEmpty);

            leads = true;

            await().atMost(Duration.ofSeconds(60)).until(() -> woken.size() == 3);
        }
    }
}
