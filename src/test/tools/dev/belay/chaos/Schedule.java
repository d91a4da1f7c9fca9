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
final class Schedule implements Iterator<Schedule.Round> {
    private static final int MOST_AT_ONCE = 3;
    private static final Duration SPREAD = Duration.ofSeconds(6);

    /** The role of the node that is hit. Which one has it shows when the fault begins. */
    enum Role {
        PRIMARY,
        SECONDARY,
        LEADER,
        WITNESS;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The state in which the VM has to be first. Ten seconds are waited for that. */
    enum Moment {
        ANY,
        FAILING_OVER,
        GETTING_A_COPY
    }

    /**
     * A fault.
     *
     * @param vm the number of the VM that it is about
     * @param after how long after the round's beginning it begins
     * @param lasts how long it lasts until it is mended
     */
    record Step(FaultKind kind, int vm, Role role, Moment moment, Duration after, Duration lasts) {}

    /**
     * Faults that overlap, or nearly so. After them all is mended, and the cluster has its rest.
     */
    record Round(List<Step> steps) {
        Round {
            steps = List.copyOf(steps);
        }
    }

    private record Cell(FaultKind kind, int vm) {}

    private final Random random;
    private final int vms;
    private final List<FaultKind> kinds;
    private final List<Cell> left = new ArrayList<>();

    Schedule(long seed, int vms, List<FaultKind> kinds) {
        this.random = new Random(seed);
        this.vms = vms;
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
        int count = random.nextBoolean() ? 1 : 2 + random.nextInt(MOST_AT_ONCE - 1);
        var steps = new ArrayList<Step>();
        for (int k = 0; k < count; k++) {
            steps.add(step(draw(), k == 0));
        }
        return new Round(steps);
    }

    private Cell draw() {
        if (left.isEmpty()) {
            for (var kind : kinds) {
                for (int vm = 0; vm < vms; vm++) {
                    left.add(new Cell(kind, vm));
                }
            }
            Collections.shuffle(left, random);
        }
        return left.removeLast();
    }

    private Step step(Cell cell, boolean first) {
        var role =
                switch (cell.kind().target()) {
                    case GUEST -> Role.PRIMARY;
                    case RUNS_IT, ANY_SERVER ->
                            random.nextInt(3) == 0 ? Role.SECONDARY : Role.PRIMARY;
                    case ANY_NODE -> Role.values()[random.nextInt(Role.values().length)];
                };
        var moment = first ? Moment.ANY : Moment.values()[random.nextInt(Moment.values().length)];
        var after = first ? Duration.ZERO : upTo(SPREAD);
        var lasts = cell.kind().least().plus(upTo(cell.kind().most().minus(cell.kind().least())));
        return new Step(cell.kind(), cell.vm(), role, moment, after, lasts);
    }

    private Duration upTo(Duration most) {
        return Duration.ofMillis((long) (random.nextDouble() * most.toMillis()));
    }

    static boolean hitsTheGuest(FaultKind kind) {
        return kind.target() == Target.GUEST;
    }
}
