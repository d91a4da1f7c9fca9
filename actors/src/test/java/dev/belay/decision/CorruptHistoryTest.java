package dev.belay.decision;

import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that replaying an impossible event history fails, and that the error identifies the
 * offending event.
 */
class CorruptHistoryTest {
    @Test
    void rejectsEventForNonexistentVm() {
        assertThatIllegalStateException()
                .isThrownBy(() ->
                        VmEventHandler.apply(
                                VmEventHandler.INITIAL_STATE, new VmEvent.VmStopped(NOW)))
                .withMessageContaining("VmStopped");
    }

    @Test
    void rejectsFencingProofWhenNoFencingIsInProgress() {
        var event = new ServerEvent.FencingProved(NOW, INCARNATION_2, LEASE_EXPIRY_PROOF);
        for (var state : List.of(ServerStateMachineTest.LIVE, new ServerState.Unknown())) {
            assertThatIllegalStateException()
                    .isThrownBy(() -> ServerEventApplier.apply(state, event))
                    .withMessageContaining("FencingProved");
        }
    }
}
