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

/**
 * Runs the model checker with fixed seeds and depths for VMs that have mirrored disks but no
 * lockstep.
 */
class MirrorExplorerTest {
    private static final int WALK_STEPS = 1000;

    @Test
    void initialStateHasMirror() {
        var world = new World(WorldConfig.mirrored(2, 1, Set.of()), false);
        InitialState.RUNNING.setUp(world, new Stepper(world));
        assertThat(world.journal.vmState(0))
                .isInstanceOfSatisfying(
                        VmState.Running.class,
                        actual -> assertThat(actual.vm().mirror()).isPresent());
        assertThat(world.servers[1].hypervisor.qemus)
                .singleElement()
                .matches(actual -> actual.role() instanceof QemuRole.Mirror);
    }

    @ParameterizedTest
    @CsvSource({
        "RUNNING, 0, 6", "RUNNING, 1, 3", "RUNNING, 2, 2",
        "ABOUT_TO_SYNC, 0, 6", "ABOUT_TO_SYNC, 1, 3", "ABOUT_TO_SYNC, 2, 2",
        "PAIR_DISCONNECTED, 0, 5", "PAIR_DISCONNECTED, 1, 3", "PAIR_DISCONNECTED, 2, 2"
    })
    void exhaustiveSearchFindsNoViolation(InitialState initialState, int maxFaults, int depth) {
        var result =
                new BreadthFirstSearch(depth, 200_000, _ -> {})
                        .run(
                                WorldConfig.mirrored(2, 1, Set.of()).withCoarseTicks(),
                                initialState,
                                maxFaults);
        assertThat(result.violation()).isEmpty();
        assertThat(result.reachedMaxDepth()).isTrue();
    }

    /**
     * Also checks coverage, because walks that never create or lose a mirror would prove nothing.
     */
    @Test
    void randomWalksCoverMirrorTransitionsWithoutViolation() {
        var observedTransitions = new TreeSet<String>();
        LongStream.range(0, 40)
                .forEach(seed -> {
                    var config =
                            WorldConfig.mirrored(
                                            2 + (int) (seed % 3), 1 + (int) (seed % 2), Set.of())
                                    .withFenceAgentsAndSharedDisks(seed % 5 > 0, false);
                    var walk = new RandomWalk(config, seed);
                    assertThat(walk.run(WALK_STEPS)).as("seed " + seed).isEmpty();
                    observedTransitions.addAll(walk.transitions());
                });
        assertThat(observedTransitions)
                .contains(
                        "Syncing -MirrorReached-> Running",
                        "Running -SoloGranted-> GoingSolo",
                        "Waiting -MirrorEnded-> Waiting",
                        "FailingOver -MirrorEnded-> FailingOver",
                        "GoingSolo -SoloReached-> Running");
    }

    /**
     * Maps each safety {@link Rule} to a seed that causes a violation when the rule is disabled.
     */
    private static final Map<Rule, Long> VIOLATING_SEEDS =
            Map.ofEntries(
                    Map.entry(Rule.PRIMARY_WAITS_AFTER_PEER_LOSS, 1L),
                    Map.entry(Rule.MARK_FAILED_DISK_OUTDATED_FIRST, 1062L),
                    Map.entry(Rule.OUTDATED_DISK_STAYS_UNUSED, 3179L),
                    Map.entry(Rule.DISK_SYNC_BEFORE_LOCKSTEP, 0L),
                    Map.entry(Rule.MARK_LOSER_DISK_OUTDATED, 45L),
                    Map.entry(Rule.BLOCK_LOSER_WRITES, 400L),
                    Map.entry(Rule.MARK_PEER_DISK_OUTDATED_ON_RESTART, 24L),
                    Map.entry(Rule.SECONDARY_VERIFIES_LOCKSTEP, 0L));

    static Stream<Arguments> rulesAndSeeds() {
        return DisabledRuleRun.ruleAndSeedArguments(VIOLATING_SEEDS);
    }

    @ParameterizedTest
    @MethodSource("rulesAndSeeds")
    void disablingRuleViolatesInvariant(Rule rule, long seed) {
        var run =
                DisabledRuleRun.assertViolation(
                        CounterexampleSearch.mirroredConfig(EnumSet.of(rule)), seed, WALK_STEPS);
        assertThat(run.violation().occurredAfterFaultPhase()).isFalse();
        run.assertReplayable();
    }

    @Test
    void everyMirrorRuleHasCounterexample() {
        assertThat(VIOLATING_SEEDS.keySet())
                .containsExactlyInAnyOrderElementsOf(CounterexampleSearch.mirrorRules());
    }
}
