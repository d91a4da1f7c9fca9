package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.view;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.model.PairPurpose;
import dev.belay.model.ServerName;
import java.util.List;
import org.junit.jupiter.api.Test;

class VmMoveTest {
    private static final Running RUNNING = new Running(wanted(), RIGHT);

    private static Decision<VmEvent, VmAction> decided(VmState state, Context now, VmInput input) {
        return VmLife.decide(state, now, input);
    }

    private static Accepted<VmEvent, VmAction> accepted(VmState state, Context now, VmInput input) {
        var decision = decided(state, now, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static VmState hears(VmState state, Context now, VmInput input) {
        return Samples.after(state, accepted(state, now, input).events());
    }

    @Test
    void itGoesToTheNamedServerThoughAnotherHasMoreRoom() {
        var gamma = new ServerName("gamma");
        var now = context(view(ALPHA, I2, 4096), view(BETA, I1, 1024), view(gamma, I1, 8192));
        var asked = hears(RUNNING, now, new VmInput.Move(BETA));

        var pairing = (Pairing) hears(asked, now, new VmInput.Tick());

        assertThat(pairing.candidate()).isEqualTo(BETA);
        assertThat(pairing.purpose()).isEqualTo(PairPurpose.MIGRATION);
    }

    @Test
    void oneInLockstepGoesOnAtItsSecondServer() {
        var pair = new Lockstep(paired(), RIGHT, SECONDARY);
        var asked = hears(pair, BOTH, new VmInput.Move(BETA));

        assertThat(accepted(asked, BOTH, new VmInput.Tick()).actions())
                .contains(new VmAction.PassCheckpoint(RIGHT, SECONDARY, false));
    }

    @Test
    void oneInLockstepLeavesItsSecondServerForANamedThird() {
        var gamma = new ServerName("gamma");
        var now = context(view(ALPHA, I2, 4096), view(BETA, I1, 4096), view(gamma, I1, 4096));
        var asked = hears(new Lockstep(paired(), RIGHT, SECONDARY), now, new VmInput.Move(gamma));

        assertThat(accepted(asked, now, new VmInput.Tick()).events())
                .filteredOn(VmEvent.SoloGranted.class::isInstance)
                .singleElement()
                .extracting(event -> ((VmEvent.SoloGranted) event).why())
                .isEqualTo("migration requested to server gamma");
    }

    @Test
    void whatSpeaksAgainstItIsSaidAtOnce() {
        var full = context(view(ALPHA, I2, 4096), view(BETA, I1, 1));
        assertThat(decided(RUNNING, full, new VmInput.Move(BETA)))
                .isInstanceOfSatisfying(
                        Rejected.class,
                        no -> assertThat(no.message()).contains("to server beta", "only 1 MiB"));
        assertThat(decided(new Stopped(wanted()), BOTH, new VmInput.Move(BETA)))
                .isInstanceOf(Rejected.class);
        assertThat(decided(RUNNING, BOTH, new VmInput.Move(ALPHA)))
                .isInstanceOf(Decision.Ignored.class);
    }

    @Test
    void theWishEndsWhereItIsFulfilledOrInVain() {
        var asked = (Present) hears(RUNNING, BOTH, new VmInput.Move(BETA));
        assertThat(asked.vm().place()).contains(BETA);
        assertThat(((Present) hears(asked, BOTH, new VmInput.Stop(true))).vm().place()).isEmpty();
        assertThat(((Present) hears(asked, BOTH, new VmInput.Move(ALPHA))).vm().place()).isEmpty();

        var there = new Running(asked.vm(), SECONDARY);
        var event = new VmEvent.VmSettled(BOTH.at(), SECONDARY.epoch());
        assertThat(((Present) VmHistory.apply(there, event)).vm().place()).isEmpty();

        var alone = context(view(ALPHA, I2, 4096));
        assertThat(((Present) hears(asked, alone, new VmInput.Tick())).vm().place()).isEmpty();

        var tired = new Running(asked.vm().pursuing(5, List.of()), RIGHT);
        assertThat(((Present) hears(tired, BOTH, new VmInput.Tick())).vm().place()).isEmpty();
    }
}
