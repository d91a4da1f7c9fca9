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
 * What is to go wrong, and when: the same seed gives the same list. Every kind meets every VM once
 * before any does so twice.
 */
final class FaultSchedule implements Iterator<FaultSchedule.Round> {
    private static final int MAX_FAULTS_PER_ROUND = 3;
    private static final Duration MAX_DELAY = Duration.ofSeconds(6);

    /** The role of the node that is hit. Which one has it shows when the fault begins. */
    enum Role {
        PRIMARY,
        SECONDARY,
        LEADER,
        WITNESS;

        String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The state in which the VM has to be first. Ten seconds are waited for that. */
    enum Trigger {
        ANY,
        FAILING_OVER,
        SYNCING
    }

    /**
     * A fault.
     *
     * @param vmIndex the number of the VM that it is about
     * @param delay how long after the round's beginning it begins
     * @param duration how long it lasts until it is mended
     */
    record Step(FaultKind kind, int vmIndex, Role role, Trigger trigger, Duration delay, Duration duration) {}

    /**
     * Faults that overlap, or nearly so. After them all is mended, and the cluster has its rest.
     */
    record Round(List<Step> steps) {
        Round {
            steps = List.copyOf(steps);
        }
    }

    private record Combination(FaultKind kind, int vmIndex) {}

    private final Random random;
    private final int vmCount;
    private final List<FaultKind> kinds;
    private final List<Combination> remaining = new ArrayList<>();

    FaultSchedule(long seed, int vmCount, List<FaultKind> kinds) {
        this.random = new Random(seed);
        this.vmCount = vmCount;
        this.kinds = List.copyOf(kinds);
    }

    /** There is always one more. */
    @Override
    public boolean hasNext() {
        return true;
    }

    @Override
    public Round next() {
        // Half of the rounds have one fault alone: what it does must not hide behind another.
        int count = random.nextBoolean() ? 1 : 2 + random.nextInt(MAX_FAULTS_PER_ROUND - 1);
        var steps = new ArrayList<Step>();
        for (int i = 0; i < count; i++) {
            steps.add(randomStep(nextCombination(), i == 0));
        }
        return new Round(steps);
    }

    private Combination nextCombination() {
        if (remaining.isEmpty()) {
            for (var kind : kinds) {
                for (int vmIndex = 0; vmIndex < vmCount; vmIndex++) {
                    remaining.add(new Combination(kind, vmIndex));
                }
            }
            Collections.shuffle(remaining, random);
        }
        return remaining.removeLast();
    }

    private Step randomStep(Combination combination, boolean isFirst) {
        var role =
                switch (combination.kind().target()) {
                    case GUEST -> Role.PRIMARY;
                    case VM_HOST, ANY_SERVER ->
                            random.nextInt(3) == 0 ? Role.SECONDARY : Role.PRIMARY;
                    case ANY_NODE -> Role.values()[random.nextInt(Role.values().length)];
                };
        var trigger = isFirst ? Trigger.ANY : Trigger.values()[random.nextInt(Trigger.values().length)];
        var delay = isFirst ? Duration.ZERO : randomDuration(MAX_DELAY);
        var duration = combination.kind().minDuration().plus(randomDuration(combination.kind().maxDuration().minus(combination.kind().minDuration())));
        return new Step(combination.kind(), combination.vmIndex(), role, trigger, delay, duration);
    }

    private Duration randomDuration(Duration max) {
        return Duration.ofMillis((long) (random.nextDouble() * max.toMillis()));
    }

    static boolean targetsGuest(FaultKind kind) {
        return kind.target() == Target.GUEST;
    }
}
