package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the limited wait for a hung node process (safety rule 13), and its alternatives. */
class ProcessHangExplorerTest {
    private static final int GRACE_TICKS = 15;
    private static final String FAILED_OVER = "web: Running e2 on beta";

    private static String run(String... commands) {
        return Scenario.run(String.join("\n", commands));
    }

    private static String hang(String setup, int ticks) {
        return run(setup, "begin", "freeze alpha", "run " + ticks, "thaw alpha", "run 20");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "mirrored", "level system", "agent works"})
    void noHangWithinGracePeriodRestartsGuest(String setup) {
        for (int ticks = 1; ticks < GRACE_TICKS; ticks++) {
            assertThat(hang(setup, ticks))
                    .contains("all invariants held")
                    .doesNotContain("Suspect", "Fencing", "ReplicaStarted");
        }
    }

    @Test
    void withoutGracePeriodBriefHangRestartsGuest() {
        assertThat(hang("hang-grace 1", GRACE_TICKS - 1)).contains(FAILED_OVER);
    }

    @Test
    void withUnlimitedGracePeriodGuestStaysPaused() {
        assertThat(run("begin", "freeze alpha", "run 400")).contains(FAILED_OVER);
        assertThat(run("hang-grace 1000000", "begin", "freeze alpha", "run 400"))
                .endsWith("copies: e1 on alpha, mute\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"power-off alpha", "cut alpha both", "stop-leash web"})
    void serverWithSilentWatchdogsGetsNoGracePeriod(String fault) {
        assertThat(run("begin", "freeze alpha", fault, "run 12"))
                .contains("all invariants held", FAILED_OVER);
    }
}
