package dev.belay.chaos;

import dev.belay.chaos.FaultKind.Target;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.function.BiPredicate;

/**
 * Generates an endless, reproducible sequence of faults from a seed. Every combination of fault
 * kind and VM that applies occurs once before any is repeated. Damage to a disk copy gets a round
 * of its own, because another fault could take away the only good copy.
 */
final class FaultSchedule implements Iterator<FaultSchedule.Round> {
    private static final int MAX_FAULTS_PER_ROUND = 3;
    private static final Duration MAX_DELAY = Duration.ofSeconds(6);

    /** Every second round that begins with a power cut lasts long enough to require an alert. */
    private static final int LONG_OUTAGE_PERIOD = 2;

    static final Duration LONG_OUTAGE = Duration.ofSeconds(65);

    private int powerLossCount;

    /** Selects a fault's target node by its role at the time of injection. */
    enum Role {
        PRIMARY,
        SECONDARY,
        LEADER,
        WITNESS;

        String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The VM state that an injection waits for, up to ten seconds. {@code ANY} does not wait. */
    enum Trigger {
        ANY,
        FAILING_OVER,
        SYNCING
    }

    /**
     * One scheduled fault.
     *
     * @param delay the time from the start of the round until the fault is injected
     * @param duration the time until the fault is undone
     */
    record ScheduledFault(
            FaultKind kind,
            int vmIndex,
            Role role,
            Trigger trigger,
            Duration delay,
            Duration duration) {}

    /** Faults that overlap or closely follow each other. The cluster recovers between rounds. */
    record Round(List<ScheduledFault> faults) {
        Round {
            faults = List.copyOf(faults);
        }
    }

    private record Combination(FaultKind kind, int vmIndex) {}

    private final Random random;
    private final List<Combination> combinations = new ArrayList<>();
    private final List<Combination> unusedCombinations = new ArrayList<>();

    /** {@code appliesTo} tells whether a kind of fault can hit the VM with a given name. */
    FaultSchedule(
            long seed,
            List<String> vms,
            List<FaultKind> kinds,
            BiPredicate<FaultKind, String> appliesTo) {
        this.random = new Random(seed);
        for (var kind : kinds) {
            for (int vmIndex = 0; vmIndex < vms.size(); vmIndex++) {
                if (appliesTo.test(kind, vms.get(vmIndex))) {
                    combinations.add(new Combination(kind, vmIndex));
                }
            }
        }
    }

    @Override
    public boolean hasNext() {
        return true;
    }

    @Override
    public Round next() {
        // Half of the rounds have a single fault, so that other faults cannot mask its effect.
        int count = random.nextBoolean() ? 1 : 2 + random.nextInt(MAX_FAULTS_PER_ROUND - 1);
        var faults = new ArrayList<ScheduledFault>();
        if (isDamageNext()) {
            faults.add(randomFault(unusedCombinations.removeLast(), true));
        } else {
            while (faults.size() < count && !isDamageNext()) {
                faults.add(randomFault(unusedCombinations.removeLast(), faults.isEmpty()));
            }
        }
        return new Round(faults);
    }

    /** Refills the unused combinations if necessary, and looks at the next one. */
    private boolean isDamageNext() {
        if (unusedCombinations.isEmpty()) {
            unusedCombinations.addAll(combinations);
            Collections.shuffle(unusedCombinations, random);
        }
        return unusedCombinations.getLast().kind().damage().isPresent();
    }

    private ScheduledFault randomFault(Combination combination, boolean isFirstInRound) {
        var role =
                switch (combination.kind().target()) {
                    case GUEST, OWN_COPY, STOPPED_COPY -> Role.PRIMARY;
                    case SECOND_COPY -> Role.SECONDARY;
                    case VM_HOST, ANY_SERVER ->
                            random.nextInt(3) == 0 ? Role.SECONDARY : Role.PRIMARY;
                    case ANY_NODE -> Role.values()[random.nextInt(Role.values().length)];
                };
        var trigger =
                isFirstInRound
                        ? Trigger.ANY
                        : Trigger.values()[random.nextInt(Trigger.values().length)];
        var delay = isFirstInRound ? Duration.ZERO : randomDuration(MAX_DELAY);
        var duration =
                combination
                        .kind()
                        .minDuration()
                        .plus(
                                randomDuration(
                                        combination
                                                .kind()
                                                .maxDuration()
                                                .minus(combination.kind().minDuration())));
        if (combination.kind() == FaultKind.POWER_LOSS
                && isFirstInRound
                && ++powerLossCount % LONG_OUTAGE_PERIOD == 0) {
            duration = LONG_OUTAGE;
        }
        return new ScheduledFault(
                combination.kind(), combination.vmIndex(), role, trigger, delay, duration);
    }

    private Duration randomDuration(Duration max) {
        return Duration.ofMillis((long) (random.nextDouble() * max.toMillis()));
    }

    static boolean targetsGuest(FaultKind kind) {
        return kind.target() == Target.GUEST || kind.target() == Target.STOPPED_COPY;
    }
}
