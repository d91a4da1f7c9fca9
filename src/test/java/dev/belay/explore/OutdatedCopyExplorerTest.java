package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Checks safety rule 35, and shows what happens without each of its parts. */
class OutdatedCopyExplorerTest {
    private static final String MIRROR_FALLS_BEHIND =
            "mirrored; begin; run 2; cut-wire alpha beta; run 8; ";
    private static final String PRIMARY_DIES =
            "power-off alpha; run 14; confirm-off alpha; run 14; confirm-off alpha; run 4; ";
    private static final String START = "request web start-from-outdated-copy; run 6; ";

    private static String run(String steps) {
        return Scenario.run(steps.replace("; ", "\n"));
    }

    private static String assertNeeds(Rule rule, String steps, String violation) {
        assertThat(run("off " + rule + "; " + steps)).containsPattern("BROKEN.*" + violation);
        var log = run(steps);
        assertThat(log).contains("all invariants held");
        return log;
    }

    @Test
    void keepsNewerCopyWhenItsServerReturns() {
        assertNeeds(
                Rule.DISOWN_OTHER_COPIES,
                MIRROR_FALLS_BEHIND
                        + PRIMARY_DIES
                        + START
                        + "mend-wire alpha beta; power-on alpha; start alpha; run 30",
                "must be kept");
    }

    @Test
    void refusesWhileIsolatedGuestMayRun() {
        var log =
                assertNeeds(
                        Rule.PROOF_BEFORE_OUTDATED_COPY,
                        MIRROR_FALLS_BEHIND + "cut alpha both; " + START,
                        "(is active|sends traffic)");
        assertThat(log).contains("rejected");
    }

    /** The first confirm-off proves only that the lease expired, but this guest needs no lease. */
    @Test
    void refusesAfterLeaseExpiryAlone() {
        var log =
                assertNeeds(
                        Rule.PROOF_BEFORE_OUTDATED_COPY,
                        MIRROR_FALLS_BEHIND
                                + "cut alpha both; run 14; confirm-off alpha; run 14; "
                                + START,
                        "(is active|sends traffic)");
        assertThat(log).contains("may still be running on alpha");
    }

    @Test
    void refusesCopyOnceResyncHasWrittenToIt() {
        assertNeeds(
                Rule.INCOMPLETE_BEFORE_WRITE,
                MIRROR_FALLS_BEHIND
                        + "hold AwaitSync; mend-wire alpha beta; run 12; "
                        + PRIMARY_DIES
                        + START,
                "half-synced");
    }

    @Test
    void randomWalksChooseOutdatedCopiesWithoutViolation() {
        var transitions = new TreeSet<String>();
        for (int seed = 0; seed < Integer.getInteger("walks", 40); seed++) {
            var config = WorldConfig.mirrored(2 + seed % 2, 1, Set.of()).withOperatorChanges(true);
            var walk = new RandomWalk(config, seed);
            assertThat(walk.run(1000)).as("seed " + seed).isEmpty();
            transitions.addAll(walk.transitions());
        }
        assertThat(transitions).contains("Waiting -OutdatedCopyChosen-> Waiting");
    }
}
