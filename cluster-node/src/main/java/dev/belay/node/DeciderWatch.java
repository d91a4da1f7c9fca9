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
 * @param active VMs that need somebody who decides
 * @param decidedHere whether that is on this node; nothing is known of the others
 * @param wake of one that is awake already it changes nothing
 */
record DeciderWatch(
        BooleanSupplier leads,
        Supplier<Collection<Present>> active,
        Predicate<VmName> decidedHere,
        Consumer<VmName> wake) {
    /** So that one of which there is news does not have to wait until all others have begun. */
    private static final int AT_ONCE = 50;

    private static final Duration BETWEEN = Duration.ofMillis(100);

    /** The most important first. */
    private static final Comparator<Present> ORDER =
            Comparator.comparingInt((Present vm) -> -vm.vm().spec().priority())
                    .thenComparing(vm -> vm.vm().spec().name().value());

    void look() throws InterruptedException {
        if (!leads.getAsBoolean()) {
            return;
        }
        var missing =
                active.get().stream()
                        .filter(vm -> !decidedHere.test(vm.vm().spec().name()))
                        .sorted(ORDER)
                        .map(vm -> vm.vm().spec().name())
                        .toList();
        for (int i = 0; i < missing.size(); i++) {
            if (i > 0 && i % AT_ONCE == 0) {
                Thread.sleep(BETWEEN);
            }
            wake.accept(missing.get(i));
        }
    }
}
