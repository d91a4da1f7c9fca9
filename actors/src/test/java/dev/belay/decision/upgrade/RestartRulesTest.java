package dev.belay.decision.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.upgrade.RestartRules.Vm;
import java.util.List;
import org.junit.jupiter.api.Test;

/** UpdateCommandTest covers the other rules. */
class RestartRulesTest {
    @Test
    void aDisarmedClusterIsNotUpdated() {
        assertThat(RestartRules.disarmed(true).orElseThrow().remedy()).contains("belay arm");
        assertThat(RestartRules.disarmed(false)).isEmpty();
    }

    @Test
    void aSyncOnAnyServerDelaysTheUpdate() {
        var steady = new Vm("web", "Lockstep", "", "alpha", false);
        var syncing = new Vm("shop", "Raising", "Half done.", "bravo", false);

        assertThat(RestartRules.vmInTransition(List.of(steady))).isEmpty();
        assertThat(RestartRules.vmInTransition(List.of(steady, syncing)).orElseThrow().reason())
                .contains("shop", "Half done.");
    }
}
