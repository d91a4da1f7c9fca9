package dev.belay.decision.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.upgrade.RestartRules.Vm;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the preconditions for restarting a node during an update. {@code UpdateCommandTest} covers
 * further cases.
 */
class RestartRulesTest {
    @Test
    void refusesUpdateWhileFailoverIsDisarmed() {
        assertThat(RestartRules.checkNotDisarmed(true).orElseThrow().remedy())
                .contains("belay arm");
        assertThat(RestartRules.checkNotDisarmed(false)).isEmpty();
    }

    /** "Raising" is the API's name for the syncing state. */
    @Test
    void delaysUpdateWhileAnyVmIsSyncing() {
        var stableVm = new Vm("web", "Lockstep", "", "alpha", false);
        var syncingVm = new Vm("shop", "Raising", "Half done.", "bravo", false);

        assertThat(RestartRules.checkNoVmInTransition(List.of(stableVm))).isEmpty();
        assertThat(
                        RestartRules.checkNoVmInTransition(List.of(stableVm, syncingVm))
                                .orElseThrow()
                                .reason())
                .contains("shop", "Half done.");
    }
}
