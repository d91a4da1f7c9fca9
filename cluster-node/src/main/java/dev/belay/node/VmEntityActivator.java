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
 * Sees to it that every VM has somebody who decides about it while something of it runs or is
 * waited for: its entity ends with its node, and begins anew when it hears something. Whoever leads
 * the journal looks. A VM that is stopped costs nothing.
 *
 * @param activeVms VMs that need somebody who decides
 * @param isEntityLocal whether that is on this node; nothing is known of the others
 * @param activate of one that is awake already it changes nothing
 */
record VmEntityActivator(
        BooleanSupplier isLeader,
        Supplier<Collection<Present>> activeVms,
        Predicate<VmName> isEntityLocal,
        Consumer<VmName> activate) {
    /** So that one of which there is news does not have to wait until all others have begun. */
    private static final int BATCH_SIZE = 50;

    private static final Duration BATCH_DELAY = Duration.ofMillis(100);

    /** The most important first. */
    private static final Comparator<Present> HIGHEST_PRIORITY_FIRST =
            Comparator.comparingInt((Present vm) -> -vm.vm().spec().priority())
                    .thenComparing(vm -> vm.vm().spec().name().value());

    void activateEntities() throws InterruptedException {
        if (!isLeader.getAsBoolean()) {
            return;
        }
        var candidates =
                activeVms.get().stream()
                        .filter(vm -> !isEntityLocal.test(vm.vm().spec().name()))
                        .sorted(HIGHEST_PRIORITY_FIRST)
                        .map(vm -> vm.vm().spec().name())
                        .toList();
        for (int i = 0; i < candidates.size(); i++) {
            if (i > 0 && i % BATCH_SIZE == 0) {
                Thread.sleep(BATCH_DELAY);
            }
            activate.accept(candidates.get(i));
        }
    }
}
