package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Model-checks the evacuation of servers for maintenance, with fixed seeds and search depths. */
class MigrationExplorerTest {
    private static final int WALK_STEPS = 1000;

    private static WorldConfig config(
            int serverCount, int vmCount, boolean mirrored, Set<Rule> disabledRules) {
        return WorldConfig.of(serverCount, vmCount, disabledRules)
                .withFenceAgentsAndSharedDisks(true, !mirrored)
                .withMirrors(mirrored)
                .withMaintenance(true);
    }

    @ParameterizedTest
    @CsvSource({
        "false, 0, 7",
        "false, 1, 3",
        "false, 2, 2",
        "true, 0, 6",
        "true, 1, 3",
        "true, 2, 2"
    })
    void exhaustiveSearchFindsNoViolation(boolean mirrored, int maxFaults, int depth) {
        var result =
                new BreadthFirstSearch(depth, 200_000, _ -> {})
                        .run(
                                config(2, 1, mirrored, Set.of()).withCoarseTicks(),
                                InitialState.MIGRATING,
                                maxFaults);
        assertThat(result.violation()).isEmpty();
        assertThat(result.reachedMaxDepth()).isTrue();
    }

    @Test
    void randomWalksFindNoViolation() {
        LongStream.range(0, 40)
                .forEach(seed -> {
                    var config =
                            config(
                                    2 + (int) (seed % 3),
                                    1 + (int) (seed % 2),
                                    seed % 4 > 1,
                                    Set.of());
                    assertThat(new RandomWalk(config, seed).run(WALK_STEPS))
                            .as("seed " + seed)
                            .isEmpty();
                });
    }

    /** Each seed is known to cause a violation when its safety rule is disabled. */
    @ParameterizedTest
    @CsvSource({
        "SINGLE_WINNER, false, 11",
        "LOCKSTEP_BEFORE_PROMOTION, true, 886",
        "SECONDARY_VERIFIES_LOCKSTEP, true, 0",
        "DISK_LOCK, false, 65"
    })
    void disablingRuleViolatesInvariant(Rule rule, boolean mirrored, long seed) {
        assertThat(new RandomWalk(config(2, 1, mirrored, Set.of(rule)), seed).run(WALK_STEPS))
                .isPresent();
    }
}
