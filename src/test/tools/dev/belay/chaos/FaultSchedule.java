package dev.belay.chaos;

import dev.belay.chaos.FaultKind.Target;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Random;

/**
 * Generates an endless, reproducible sequence of faults from a seed. Every combination of fault
 * kind and VM occurs once before any is repeated.
 */
final class FaultSchedule implements Iterator<FaultSchedule.Round> {
    private static final int MAX_FAULTS_PER_ROUND = 3;
    private static final Duration MAX_DELAY = Duration.ofSeconds(6);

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
    private final int vmCount;
    private final List<FaultKind> kinds;
    private final List<Combination> unusedCombinations = new ArrayList<>();

    FaultSchedule(long seed, int vmCount, List<FaultKind> kinds) {
        this.random = new Random(seed);
        this.vmCount = vmCount;
        this.kinds = List.copyOf(kinds);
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
        for (int i = 0; i < count; i++) {
            faults.add(randomFault(nextCombination(), i == 0));
        }
        return new Round(faults);
    }

    private Combination nextCombination() {
        if (unusedCombinations.isEmpty()) {
            for (var kind : kinds) {
                for (int vmIndex = 0; vmIndex < vmCount; vmIndex++) {
                    unusedCombinations.add(new Combination(kind, vmIndex));
                }
            }
            Collections.shuffle(unusedCombinations, random);
        }
        return unusedCombinations.removeLast();
    }

    private ScheduledFault randomFault(Combination combination, boolean isFirstInRound) {
        var role =
                switch (combination.kind().target()) {
                    case GUEST -> Role.PRIMARY;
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
        return new ScheduledFault(
                combination.kind(), combination.vmIndex(), role, trigger, delay, duration);
    }

    private Duration randomDuration(Duration max) {
        return Duration.ofMillis((long) (random.nextDouble() * max.toMillis()));
    }

    static boolean targetsGuest(FaultKind kind) {
        return kind.target() == Target.GUEST;
    }
}
