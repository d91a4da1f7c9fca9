package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.ProtectionLevel;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the model checker for lockstep VMs, with fixed seeds and depths. A replica "goes solo" when
 * it continues without its peer.
 */
class PairExplorerTest {
    private static final int WALK_STEPS = 1000;

    @ParameterizedTest
    @CsvSource({
        "RUNNING, 0, 6", "RUNNING, 1, 3", "RUNNING, 2, 1",
        "ABOUT_TO_SYNC, 0, 7", "ABOUT_TO_SYNC, 1, 3", "ABOUT_TO_SYNC, 2, 1",
        "PAIR_DISCONNECTED, 0, 4", "PAIR_DISCONNECTED, 1, 3", "PAIR_DISCONNECTED, 2, 1"
    })
    void shallowExhaustiveSearchFindsNoViolation(
            InitialState initialState, int maxFaults, int depth) {
        exhaustiveSearchFindsNoViolation(initialState, maxFaults, depth);
    }

    @Tag("explorer")
    @ParameterizedTest
    @CsvSource({
        "RUNNING, 0, 8", "RUNNING, 1, 4", "RUNNING, 2, 2",
        "ABOUT_TO_SYNC, 0, 9", "ABOUT_TO_SYNC, 1, 4", "ABOUT_TO_SYNC, 2, 2",
        "PAIR_DISCONNECTED, 0, 6", "PAIR_DISCONNECTED, 1, 4", "PAIR_DISCONNECTED, 2, 2"
    })
    void exhaustiveSearchFindsNoViolation(InitialState initialState, int maxFaults, int depth) {
        var result =
                new BreadthFirstSearch(depth, 200_000, _ -> {})
                        .run(
                                WorldConfig.of(2, 1, ProtectionLevel.SYSTEM, Set.of())
                                        .withCoarseTicks(),
                                initialState,
                                maxFaults);
        assertThat(result.violation()).isEmpty();
        assertThat(result.reachedMaxDepth()).isTrue();
    }

    /**
     * Coverage matters, because a random walk that never enters or leaves lockstep proves nothing.
     */
    @Test
    void randomWalksCoverLockstepTransitionsWithoutViolation() {
        var observedTransitions = new TreeSet<String>();
        LongStream.range(0, 50)
                .forEach(seed -> {
                    var config =
                            WorldConfig.of(
                                    2 + (int) (seed % 3),
                                    1 + (int) (seed % 2),
                                    ProtectionLevel.SYSTEM,
                                    Set.of());
                    var walk =
                            new RandomWalk(
                                    config.withFenceAgentsAndSharedDisks(seed % 5 > 0, false),
                                    seed);
                    assertThat(walk.run(WALK_STEPS)).as("seed " + seed).isEmpty();
                    observedTransitions.addAll(walk.transitions());
                });
        assertThat(observedTransitions)
                .contains(
                        "Syncing -LockstepReached-> Lockstep",
                        "Syncing -PairAborted-> GoingSolo",
                        "Syncing -PairAborted-> Running",
                        "Lockstep -SoloGranted-> GoingSolo",
                        "GoingSolo -SoloReached-> Running",
                        "GoingSolo -FailoverBegan-> FailingOver",
                        "GoingSolo -ReplicaEnded-> Waiting");
    }

    /** For each safety {@link Rule}, a seed that causes a violation when the rule is disabled. */
    private static final Map<Rule, Long> VIOLATING_SEEDS =
            Map.ofEntries(
                    Map.entry(Rule.PRIMARY_WAITS_AFTER_PEER_LOSS, 3L),
                    Map.entry(Rule.DISK_SYNC_BEFORE_LOCKSTEP, 11L),
                    Map.entry(Rule.SINGLE_WINNER, 5L),
                    Map.entry(Rule.MARK_LOSER_DISK_OUTDATED, 16L),
                    Map.entry(Rule.KEEP_UNMERGED_OVERLAYS, 656L),
                    Map.entry(Rule.BLOCK_LOSER_WRITES, 54L),
                    Map.entry(Rule.MARK_PEER_DISK_OUTDATED_ON_RESTART, 1297L),
                    Map.entry(Rule.LOCKSTEP_BEFORE_PROMOTION, 288L),
                    Map.entry(Rule.SECONDARY_VERIFIES_LOCKSTEP, 7L),
                    Map.entry(Rule.ALL_OUTPUT_HELD, 3L),
                    Map.entry(Rule.BLOCK_OUTPUT_BEFORE_TERMINATION, 3L));

    static Stream<Arguments> rules() {
        return DisabledRuleRun.ruleAndSeedArguments(VIOLATING_SEEDS);
    }

    @ParameterizedTest
    @MethodSource("rules")
    void disablingRuleViolatesInvariant(Rule rule, long seed) {
        var run = DisabledRuleRun.assertViolation(rule, seed, WALK_STEPS);
        assertThat(run.violation().occurredAfterFaultPhase()).isFalse();
        run.assertReplayable();
    }

    @Test
    void everyRuleHasCounterexampleUnlessRedundant() throws IOException {
        assertThat(
                        DisabledRuleRun.rulesWithoutCounterexample(
                                ProtectionLevel.SYSTEM, VIOLATING_SEEDS.keySet()))
                .containsExactlyInAnyOrder(
                        // Under this rule, a paused replica must not resume just because its peer
                        // confirms that lockstep is intact. The rule is redundant, because a paused
                        // replica sends no such confirmations and gets none in return.
                        Rule.RESUME_REQUIRES_LEASE,
                        // Until lockstep is committed, the primary has the only disk copy, so lease
                        // expiry proves nothing about it either (safety rule 34).
                        Rule.ENFORCE_LEASE_IN_LOCKSTEP,
                        // This rule blocks the output of a replica that resumes after a pause. It
                        // is redundant, because the replica has already blocked its output on
                        // losing its peer.
                        Rule.BLOCK_OUTPUT_BEFORE_RESUME);
    }
}
