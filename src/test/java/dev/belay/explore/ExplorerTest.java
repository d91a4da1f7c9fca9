package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.explore.Step.Verb;
import dev.belay.model.Level;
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

/** The fixed part of the search; {@code ./belay explore} searches on. */
class ExplorerTest {
    private static final int LENGTH = 1500;

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void noOrderOfEventsBreaksALaw(int faults) {
        int depth = new int[] {9, 5, 3}[faults];
        var result =
                new BreadthFirst(depth, 200_000, _ -> {})
                        .run(Setup.of(2, 1, Set.of()).coarse(), faults);
        assertThat(result.violation()).isEmpty();
        assertThat(result.complete()).isTrue();
    }

    /** The list that the tests of the decisions keep. */
    private static final Path TRANSITIONS =
            Path.of("../../actors/src/test/resources/dev/belay/decision/transitions.txt");

    @Test
    void noRandomRunBreaksALawOrTakesAStepThatIsNotListed() throws IOException {
        var taken = new TreeSet<String>();
        LongStream.range(0, 60)
                .forEach(seed -> {
                    var setup = Setup.of(2 + (int) (seed % 3), 1 + (int) (seed % 2), Set.of());
                    var walk = new RandomWalk(setup.with(seed % 5 > 0, seed % 7 == 0), seed);
                    assertThat(walk.run(LENGTH)).as("seed " + seed).isEmpty();
                    taken.addAll(walk.transitions());
                });
        assertThat(Files.readAllLines(TRANSITIONS)).containsAll(taken);
    }

    /** Lease terms change, moves are disarmed, and in every other run servers are emptied, too. */
    @Test
    void noRandomRunBreaksALawWhateverAnOperatorDoes() {
        LongStream.range(0, 60)
                .forEach(seed -> {
                    int servers = 2 + (int) (seed / 7 % 3);
                    int vms = 1 + (int) (seed / 5 % 2);
                    var setup =
                            switch ((int) (seed % 3)) {
                                case 0 -> Setup.of(servers, vms, Set.of());
                                case 1 -> Setup.of(servers, vms, Level.SYSTEM, Set.of());
                                default -> Setup.mirrored(servers, vms, Set.of());
                            };
                    var walk = new RandomWalk(setup.operated(true).maintained(seed % 2 == 0), seed);
                    assertThat(walk.run(LENGTH)).as("seed " + seed).isEmpty();
                });
    }

    @Test
    void aRunIsTheSameAgain() {
        var setup = Setup.of(3, 2, Set.of());
        var walk = new RandomWalk(setup, 7);
        walk.run(LENGTH);
        var again = new RandomWalk(setup, 7);
        again.run(LENGTH);
        assertThat(again.steps()).isEqualTo(walk.steps());
    }

    @Test
    void inTheEndOneServerStaysOff() {
        var walk = new RandomWalk(Setup.of(3, 2, Set.of()), 7);
        assertThat(walk.run(LENGTH)).isEmpty();
        assertThat(walk.steps())
                .filteredOn(step -> step.verb() == Verb.POWER_OFF || step.verb() == Verb.POWER_ON)
                .last()
                .extracting(Step::verb)
                .isEqualTo(Verb.POWER_OFF);
    }

    /** Where a search found what breaks without the rule: its seed. */
    private static final Map<Rule, Long> SEEDS =
            Map.ofEntries(
                    Map.entry(Rule.TEST_AND_SET, 142L),
                    Map.entry(Rule.STORE_FIRST, 21L),
                    Map.entry(Rule.CLEAR_FAILED_STARTS, 90L),
                    Map.entry(Rule.END_BEFORE_GONE, 10L),
                    Map.entry(Rule.FRESH_GRANTS, 462L),
                    Map.entry(Rule.LEASE_FROM_SENDING, 36L),
                    Map.entry(Rule.ADOPTION_EXTENDS_NOTHING, 35L),
                    Map.entry(Rule.GATE, 36L),
                    Map.entry(Rule.LEASE_BEFORE_START, 1783L),
                    Map.entry(Rule.RIGHT_INCARNATION, 3487L),
                    Map.entry(Rule.WAIT_FOR_THE_LEASE, 9L),
                    Map.entry(Rule.WAIT_FROM_THE_COMMIT, 307L),
                    Map.entry(Rule.SEEN_OFF, 77L),
                    Map.entry(Rule.FREEZE, 67L),
                    Map.entry(Rule.FLOOR_ON_DISK, 1860L),
                    Map.entry(Rule.CLEAN_BEFORE_SUCCESSION, 33L),
                    Map.entry(Rule.DISK_LOCK, 36L),
                    Map.entry(Rule.HONEST_AGENT, 66L),
                    Map.entry(Rule.DOUBTS_HAVE_NUMBERS, 14097L),
                    Map.entry(Rule.HEARD_ENDS_DOUBT, 0L),
                    Map.entry(Rule.STAYS_PAUSED, 16L),
                    Map.entry(Rule.DOUBT_REFUSES, 72L),
                    Map.entry(Rule.CLEAN_ON_DISK, 35319L));

    static Stream<Arguments> rules() {
        return WithoutARule.arguments(SEEDS);
    }

    @ParameterizedTest
    @MethodSource("rules")
    void withoutTheRuleALawBreaks(Rule rule, long seed) {
        WithoutARule.breaks(rule, seed, LENGTH).replays();
    }

    @Test
    void everySwitchIsTried() throws IOException {
        assertThat(WithoutARule.notShown(Level.RESTART, SEEDS.keySet()))
                .containsExactlyInAnyOrder(
                        // A server refuses what the journal lets pass.
                        Rule.GUARDS,
                        // The gate makes the guest mute at the same moment.
                        Rule.LEASH,
                        // All that ran under an older one is ended before there is a newer one.
                        Rule.LEASH_BY_INCARNATION);
    }
}
