package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.VmState;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The fixed part of the search at level RESTART with disks that are mirrored. */
class MirrorExplorerTest {
    private static final int LENGTH = 1000;

    @Test
    void itBeginsWithACopy() {
        var world = new World(Setup.mirrored(2, 1, Set.of()), false);
        Beginning.RUNNING.reach(world, new Stepper(world));
        assertThat(world.journal.vm(0))
                .isInstanceOfSatisfying(
                        VmState.Running.class, it -> assertThat(it.vm().mirror()).isPresent());
        assertThat(world.machines[1].processes.all)
                .singleElement()
                .matches(it -> it.part() instanceof QemuBond.Keeps);
    }

    @ParameterizedTest
    @CsvSource({
        "RUNNING, 0, 6", "RUNNING, 1, 3", "RUNNING, 2, 2",
        "RAISING, 0, 6", "RAISING, 1, 3", "RAISING, 2, 2",
        "PARTED, 0, 5", "PARTED, 1, 3", "PARTED, 2, 2"
    })
    void noOrderOfEventsBreaksALaw(Beginning beginning, int faults, int depth) {
        var result =
                new BreadthFirst(depth, 200_000, _ -> {})
                        .run(Setup.mirrored(2, 1, Set.of()).coarse(), beginning, faults);
        assertThat(result.violation()).isEmpty();
        assertThat(result.complete()).isTrue();
    }

    /** They are worth their time only if they get that far. */
    @Test
    void randomRunsReachACopyAndLeaveItEachWayAndBreakNoLaw() {
        var taken = new TreeSet<String>();
        LongStream.range(0, 40)
                .forEach(seed -> {
                    var setup =
                            Setup.mirrored(2 + (int) (seed % 3), 1 + (int) (seed % 2), Set.of())
                                    .with(seed % 5 > 0, false);
                    var walk = new RandomWalk(setup, seed);
                    assertThat(walk.run(LENGTH)).as("seed " + seed).isEmpty();
                    taken.addAll(walk.transitions());
                });
        assertThat(taken)
                .contains(
                        "Copying -MirrorReached-> Running",
                        "Running -SoloGranted-> GoingSolo",
                        "Waiting -MirrorEnded-> Waiting",
                        "FailingOver -MirrorEnded-> FailingOver",
                        "GoingSolo -SoloReached-> Running");
    }

    /** Where a search found what breaks without the rule: its seed. */
    private static final Map<Rule, Long> SEEDS =
            Map.ofEntries(
                    Map.entry(Rule.HELD_FOR_THE_SECOND, 1L),
                    Map.entry(Rule.OWN_DISK_OUTDATED_FIRST, 1062L),
                    Map.entry(Rule.OWN_DISK_STAYS_OUT, 3179L),
                    Map.entry(Rule.LEG_IN_AFTER_SYNC, 0L),
                    Map.entry(Rule.WINNERS_LEG_ONLY, 39L),
                    Map.entry(Rule.LOCKED_OUT, 400L),
                    Map.entry(Rule.ONE_LEG_AFTER_A_START, 24L),
                    Map.entry(Rule.SEEN_AT_BOTH, 0L));

    static Stream<Arguments> rules() {
        return WithoutARule.arguments(SEEDS);
    }

    @ParameterizedTest
    @MethodSource("rules")
    void withoutTheRuleALawBreaks(Rule rule, long seed) {
        var without = WithoutARule.breaks(Hunt.mirrored(EnumSet.of(rule)), seed, LENGTH);
        assertThat(without.violation().healed()).isFalse();
        without.replays();
    }

    @Test
    void everySwitchIsTried() {
        assertThat(SEEDS.keySet()).containsExactlyInAnyOrderElementsOf(Hunt.ofMirrors());
    }
}
