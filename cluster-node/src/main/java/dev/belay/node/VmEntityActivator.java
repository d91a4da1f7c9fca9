package dev.belay.node;

import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Ensures that every active VM has a running entity. An entity is the sharded actor that makes a
 * VM's decisions. When a node fails, its entities do not restart until they receive a message. The
 * Raft leader therefore periodically sends a message to each entity that it does not host itself.
 * Stopped VMs need no entity.
 *
 * @param activate starts a VM's entity; has no effect if the entity is already running
 */
record VmEntityActivator(
        BooleanSupplier isLeader,
        Supplier<Collection<Present>> activeVms,
        Predicate<VmName> isEntityLocal,
        Consumer<VmName> activate) {
    /**
     * Entities start in batches, so that an entity with an urgent request is not queued behind all
     * the others.
     */
    private static final int BATCH_SIZE = 50;

    private static final Duration BATCH_DELAY = Duration.ofMillis(100);

    private static final Comparator<Present> HIGHEST_PRIORITY_FIRST =
            Comparator.comparingInt((Present state) -> -state.spec().priority())
                    .thenComparing(state -> state.name().value());

    void activateEntities() throws InterruptedException {
        if (!isLeader.getAsBoolean()) {
            return;
        }
        var candidates =
                activeVms.get().stream()
                        .filter(state -> !isEntityLocal.test(state.name()))
                        .sorted(HIGHEST_PRIORITY_FIRST)
                        .map(state -> state.name())
                        .toList();
        for (int i = 0; i < candidates.size(); i++) {
            if (i > 0 && i % BATCH_SIZE == 0) {
                Thread.sleep(BATCH_DELAY);
            }
            activate.accept(candidates.get(i));
        }
    }
}
