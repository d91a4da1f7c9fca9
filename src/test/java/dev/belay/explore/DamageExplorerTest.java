package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.ProtectionLevel;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks safety rules 46 and 47, and shows what happens without each of their parts. */
class DamageExplorerTest {
    private static final String MIRRORED = "mirrored; damage; begin; run 2; ";
    private static final String STOP = "request web stop; run 4; ";
    private static final String START = "request web start; run 20; ";
    private static final String LOSE_BETA = "power-off beta; run 20; ";
    private static final String RETURN_BETA = "power-on beta; start beta; run 60; ";
    private static final String ROLL_BACK_ALPHA =
            "back-up web alpha; run 4; " + STOP + "roll-back web alpha; ";
    private static final String OUTDATE_BETA =
            "maintain beta; run 4; " + STOP + "activate beta; run 1; ";
    private static final String EDIT_ALPHA = STOP + "edit web alpha; ";

    /** Alpha has refused its edited copy, but the report of its suspicion is still under way. */
    private static final String SUSPICION_IS_LATE =
            MIRRORED
                    + EDIT_ALPHA
                    + "hold CopyChecked; hold ReplicaStartFailed; request web start; run 1; "
                    + "request web stop; free ReplicaStartFailed; run 4; ";

    private static final int STEPS_PER_WALK = 1500;

    private static String run(String steps) {
        return Scenario.run(steps.replace("; ", "\n"));
    }

    private static String assertHolds(String steps) {
        var log = run(steps);
        assertThat(log).contains("all invariants held").doesNotContain("that cannot be now");
        return log;
    }

    static Stream<Arguments> rejectedVariants() {
        var truncated = MIRRORED + STOP + "truncate web alpha; ";
        var startsSuspect = MIRRORED + EDIT_ALPHA + LOSE_BETA + START + RETURN_BETA;
        var damagedStart = "starts on a damaged copy";
        var overwrite = "overwrites the last copy";
        return Stream.of(
                Arguments.of(Rule.JUDGE_BEFORE_ENLARGING, truncated + START, damagedStart),
                Arguments.of(
                        Rule.COUNTER_WITHIN_EPOCH,
                        MIRRORED + ROLL_BACK_ALPHA + START,
                        damagedStart),
                Arguments.of(
                        Rule.JUDGE_WITHOUT_PEER,
                        MIRRORED + ROLL_BACK_ALPHA + LOSE_BETA + START,
                        damagedStart),
                Arguments.of(
                        Rule.STAMP_BEFORE_COUNTER,
                        MIRRORED + "run 4; " + LOSE_BETA + RETURN_BETA,
                        "an intact copy is judged damaged"),
                Arguments.of(
                        Rule.LOST_STAMP_IS_DAMAGE,
                        MIRRORED + ROLL_BACK_ALPHA + "roll-back web alpha without-stamp; " + START,
                        damagedStart),
                Arguments.of(
                        Rule.REFUSAL_OUTDATES_NOTHING, truncated + START, "a refusal outdates"),
                Arguments.of(
                        Rule.VERDICTS_OUTDATE_NOTHING,
                        MIRRORED + OUTDATE_BETA + "truncate web alpha; " + START,
                        "starts without an acknowledged write"),
                Arguments.of(Rule.COMPARE_SUSPECT_SOURCE, startsSuspect, overwrite),
                Arguments.of(Rule.SUSPICION_SURVIVES_RESTART, startsSuspect, overwrite));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("rejectedVariants")
    void variantViolatesInvariant(Rule rule, String steps, String violation) {
        assertThat(run("off " + rule + "; " + steps)).containsPattern("BROKEN.*" + violation);
        assertHolds(steps);
    }

    /** The report of the damage arrives only when the primary can no longer continue alone. */
    @Test
    void damagedSecondaryDoesNotTakeOver() {
        var log =
                assertHolds(
                        "level system; damage; begin; run 4; hold CopyChecked; hold PeerLost; truncate web beta; run 3; power-off alpha; run 2; free CopyChecked; free PeerLost; run 20; power-on alpha; start alpha; run 60");

        assertThat(log).contains("CopyChecked e2 DAMAGED: Lockstep", "-> Running e4 on alpha");
    }

    @Test
    void suspectCopyDoesNotWaitForDeadPeer() {
        var steps = MIRRORED + EDIT_ALPHA + LOSE_BETA + START;

        assertThat(assertHolds(steps)).containsPattern("web: Running e\\d+ on alpha");
        assertThat(run("off " + Rule.NO_WAIT_FOR_VERDICTS + "; " + steps))
                .endsWith("copies: none\n");
    }

    @Test
    void keepsThirdCopyWhoseReportsWereLost() {
        var log =
                assertHolds(
                        "servers 3; mirrored; damage; hold CopyChecked; begin; run 2; "
                                + EDIT_ALPHA
                                + "lose CopyChecked; free CopyChecked; "
                                + LOSE_BETA
                                + START
                                + "maintain gamma; "
                                + RETURN_BETA);

        assertThat(log).contains("beta: sets its disk copy aside");
    }

    @Test
    void keepsThirdCopyIfSuspectSourceIsUnlinked() {
        var log =
                assertHolds(
                        "servers 3; "
                                + MIRRORED
                                + EDIT_ALPHA
                                + LOSE_BETA
                                + "maintain gamma; "
                                + START
                                + "delete-copy web alpha; run 2; activate gamma; run 20; "
                                + "maintain alpha; "
                                + RETURN_BETA);

        assertThat(log).contains("beta: sets its disk copy aside");
    }

    @Test
    void placesAgainIfSuspicionArrivesDuringPlacement() {
        var log =
                assertHolds(
                        SUSPICION_IS_LATE
                                + "hold Reserved; request web start; free CopyChecked; run 1; "
                                + "free Reserved; run 10");

        assertThat(log).containsPattern("web: Running e\\d+ on beta");
    }

    @Test
    void repeatedStartCommandDoesNotAcceptLateSuspicion() {
        var log =
                assertHolds(
                        SUSPICION_IS_LATE
                                + "hold StartReplica; request web start; run 1; free CopyChecked; "
                                + "run 1; lose StartReplica; free StartReplica; run 10");

        assertThat(log).containsPattern("web: Running e\\d+ on beta");
    }

    @Test
    void outdatedCopyOnRolledBackServerStartsOnlyAsItIs() {
        var refused =
                MIRRORED
                        + "back-up web beta; run 4; "
                        + OUTDATE_BETA
                        + LOSE_BETA
                        + "roll-back-server web beta; "
                        + RETURN_BETA
                        + "request web start-from-outdated-copy; run 1; ";

        assertThat(assertHolds(refused)).contains("put back to an older state");
        assertThat(assertHolds(refused + "copy-on web beta; run 4"))
                .containsPattern("web: \\w+ e\\d+ on beta");
    }

    /** Returns the transitions of walks with two and three servers, mirrors and lockstep. */
    private static Set<String> walk(int firstSeed, int count) {
        var transitions = new TreeSet<String>();
        for (int seed = firstSeed; seed < firstSeed + count; seed++) {
            int servers = 2 + seed % 2;
            var config =
                    (seed % 3 == 2
                                    ? WorldConfig.of(servers, 1, ProtectionLevel.SYSTEM, Set.of())
                                    : WorldConfig.mirrored(servers, 1, Set.of()))
                            .withDamage(true)
                            .withMaintenance(seed % 5 == 0)
                            .withOperatorChanges(seed % 7 == 0);
            var walk = new RandomWalk(config, seed);
            assertThat(walk.run(STEPS_PER_WALK).map(RandomWalk.Violation::message))
                    .as("seed " + seed)
                    .isEmpty();
            transitions.addAll(walk.transitions());
        }
        return transitions;
    }

    @Test
    void randomDamageViolatesNoInvariant() {
        assertThat(walk(0, 40))
                .contains("Starting -CopyChecked-> Starting", "Running -CopyChecked-> Running");
    }

    @Test
    @Tag("explorer")
    void longSearchViolatesNoInvariant() {
        assertThat(walk(40, Integer.getInteger("walks", 400)))
                .contains(
                        "Syncing -CopyKept-> Syncing",
                        "Lockstep -CopyChecked-> Lockstep",
                        "BackingOff -OutdatedCopyChosen-> Waiting");
    }

    static List<Rule> damageRules() {
        return CounterexampleSearch.damageRules();
    }

    @ParameterizedTest
    @MethodSource("damageRules")
    @Tag("explorer")
    void randomSearchFindsViolationWithoutRule(Rule rule) {
        var config = CounterexampleSearch.mirroredConfig(EnumSet.of(rule));
        var seed =
                LongStream.range(0, 1000)
                        .filter(each ->
                                new RandomWalk(config, each).run(STEPS_PER_WALK).isPresent())
                        .findFirst();

        assertThat(seed).isPresent();
        DisabledRuleRun.assertViolation(config, seed.orElseThrow(), STEPS_PER_WALK)
                .assertReplayable();
    }
}
