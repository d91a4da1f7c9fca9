package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.explore.Step.Verb;
import dev.belay.model.spec.ProtectionLevel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the model checker with fixed seeds and depths. Use {@code ./belay explore} for a larger
 * search.
 */
class ExplorerTest {
    private static final int WALK_STEPS = 1500;

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void exhaustiveSearchFindsNoViolation(int maxFaults) {
        int depth = new int[] {9, 5, 3}[maxFaults];
        var result =
                new BreadthFirstSearch(depth, 200_000, _ -> {})
                        .run(WorldConfig.of(2, 1, Set.of()).withCoarseTicks(), maxFaults);
        assertThat(result.violation()).isEmpty();
        assertThat(result.reachedMaxDepth()).isTrue();
    }

    /** The state machine tests in the actors module use this file too. */
    private static final Path ALLOWED_TRANSITIONS_FILE =
            Path.of("../../actors/src/test/resources/dev/belay/decision/transitions.txt");

    @Test
    void randomWalksKeepInvariantsAndUseOnlyListedTransitions() throws IOException {
        var observed = new TreeSet<String>();
        LongStream.range(0, 60)
                .forEach(seed -> {
                    var config =
                            WorldConfig.of(2 + (int) (seed % 3), 1 + (int) (seed % 2), Set.of());
                    var walk =
                            new RandomWalk(
                                    config.withFenceAgentsAndSharedDisks(
                                            seed % 5 > 0, seed % 7 == 0),
                                    seed);
                    assertThat(walk.run(WALK_STEPS)).as("seed " + seed).isEmpty();
                    observed.addAll(walk.transitions());
                });
        assertThat(Files.readAllLines(ALLOWED_TRANSITIONS_FILE)).containsAll(observed);
    }

    /**
     * In these walks, a simulated operator changes lease durations and disables automatic failover.
     * In half of them, the operator also evacuates servers.
     */
    @Test
    void randomWalksKeepInvariantsDuringOperatorActions() {
        LongStream.range(0, 60)
                .forEach(seed -> {
                    int serverCount = 2 + (int) (seed / 7 % 3);
                    int vmCount = 1 + (int) (seed / 5 % 2);
                    var config =
                            switch ((int) (seed % 3)) {
                                case 0 -> WorldConfig.of(serverCount, vmCount, Set.of());
                                case 1 ->
                                        WorldConfig.of(
                                                serverCount,
                                                vmCount,
                                                ProtectionLevel.SYSTEM,
                                                Set.of());
                                default -> WorldConfig.mirrored(serverCount, vmCount, Set.of());
                            };
                    var walk =
                            new RandomWalk(
                                    config.withOperatorChanges(true).withMaintenance(seed % 2 == 0),
                                    seed);
                    assertThat(walk.run(WALK_STEPS)).as("seed " + seed).isEmpty();
                });
    }

    @Test
    void sameSeedProducesSameSteps() {
        var config = WorldConfig.of(3, 2, Set.of());
        var walk = new RandomWalk(config, 7);
        walk.run(WALK_STEPS);
        var repeated = new RandomWalk(config, 7);
        repeated.run(WALK_STEPS);
        assertThat(repeated.steps()).isEqualTo(walk.steps());
    }

    @Test
    void walkEndsWithOneServerPoweredOff() {
        var walk = new RandomWalk(WorldConfig.of(3, 2, Set.of()), 7);
        assertThat(walk.run(WALK_STEPS)).isEmpty();
        assertThat(walk.steps())
                .filteredOn(step -> step.verb() == Verb.POWER_OFF || step.verb() == Verb.POWER_ON)
                .last()
                .extracting(Step::verb)
                .isEqualTo(Verb.POWER_OFF);
    }

    /**
     * For each safety rule, a seed that causes a violation when the rule is disabled. {@link Rule}
     * describes the rules.
     */
    private static final Map<Rule, Long> VIOLATING_SEEDS =
            Map.ofEntries(
                    Map.entry(Rule.UNIQUE_SEQUENCE_NUMBERS, 142L),
                    Map.entry(Rule.COMMIT_BEFORE_ACTIONS, 21L),
                    Map.entry(Rule.TERMINATE_FAILED_STARTS, 90L),
                    Map.entry(Rule.VERIFY_TERMINATION, 10L),
                    Map.entry(Rule.GRANT_FROM_CURRENT_STATE, 462L),
                    Map.entry(Rule.LEASE_STARTS_AT_REQUEST, 36L),
                    Map.entry(Rule.REATTACH_KEEPS_DEADLINE, 35L),
                    Map.entry(Rule.PACKET_FILTER, 36L),
                    Map.entry(Rule.LEASE_BEFORE_START, 1783L),
                    Map.entry(Rule.START_CHECKS_INCARNATION, 3487L),
                    Map.entry(Rule.WAIT_FOR_LEASE_EXPIRY, 9L),
                    Map.entry(Rule.COMMIT_SUSPICION_BEFORE_WAIT, 307L),
                    Map.entry(Rule.VERIFY_POWER_OFF, 77L),
                    Map.entry(Rule.NO_MASS_FENCING, 67L),
                    Map.entry(Rule.PERSIST_EPOCH_FLOOR, 1860L),
                    Map.entry(Rule.FINISH_CLEANUP_BEFORE_REPORT, 33L),
                    Map.entry(Rule.DISK_LOCK, 36L),
                    Map.entry(Rule.RELIABLE_FENCE_AGENT, 66L),
                    Map.entry(Rule.SEPARATE_WAIT_PER_SUSPICION, 14097L),
                    Map.entry(Rule.RESPONSE_CLEARS_SUSPICION, 0L),
                    Map.entry(Rule.WATCHDOG_PAUSE_SURVIVES_SIGNALS, 16L),
                    Map.entry(Rule.NO_LEASES_OR_VMS_FOR_SUSPECTS, 72L),
                    Map.entry(Rule.PERSIST_CLEANUP, 35319L));

    static Stream<Arguments> rules() {
        return DisabledRuleRun.ruleAndSeedArguments(VIOLATING_SEEDS);
    }

    @ParameterizedTest
    @MethodSource("rules")
    void disablingRuleViolatesInvariant(Rule rule, long seed) {
        DisabledRuleRun.assertViolation(rule, seed, WALK_STEPS).assertReplayable();
    }

    @Test
    void everyRuleHasCounterexampleUnlessRedundant() throws IOException {
        assertThat(
                        DisabledRuleRun.rulesWithoutCounterexample(
                                ProtectionLevel.RESTART, VIOLATING_SEEDS.keySet()))
                .containsExactlyInAnyOrder(
                        // If the journal skips its precondition checks, invalid commands may be
                        // sent, but the receiving server rejects them.
                        Rule.JOURNAL_CHECKS_PRECONDITIONS,
                        // The journal records no second copy for a suspect or fenced server.
                        Rule.REARM_FROM_LEASE,
                        // Without the watchdog, the packet filter still blocks the guest's output
                        // when the lease expires.
                        Rule.WATCHDOG,
                        // Either of these two makes a paused VM release its shared disk.
                        Rule.WATCHDOG_LIMITS_PAUSE,
                        Rule.EPOCH_FILE,
                        // No watchdog outlives its server's incarnation (generation number),
                        // because the server terminates all its VMs before it gets a new
                        // incarnation.
                        Rule.WATCHDOG_PER_INCARNATION);
    }
}
