package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.CopySamples.MIRRORED;
import static dev.belay.decision.CopySamples.STOPPED;
import static dev.belay.decision.CopySamples.afterInputs;
import static dev.belay.decision.CopySamples.check;
import static dev.belay.decision.CopySamples.withVerdicts;
import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.downServer;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.typeName;
import static dev.belay.decision.Samples.upServer;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which of two up-to-date copies a VM starts from (safety rule 47). */
class CopyPlacementTest {
    private static final VmDecisionContext ONLY_ALPHA_UP =
            context(upServer(ALPHA, INCARNATION_2, 8192), downServer(BETA, INCARNATION_1));
    private static final ReplicaId ATTEMPT = replicaId(EPOCH_8.next(), ALPHA, INCARNATION_2);

    private static String outcome(VmState state) {
        return state instanceof VmState.Placing placing
                ? placing.candidate().value()
                : typeName(state);
    }

    /** A damaged copy is tried last, so that its server judges it again. */
    @ParameterizedTest
    @CsvSource({
        "SOUND, SOUND, alpha",
        "SOUND, DAMAGED, alpha",
        "SUSPECT, SOUND, beta",
        "DAMAGED, SOUND, beta",
        "SUSPECT, SUSPECT, alpha",
        "SUSPECT, DAMAGED, alpha",
        "DAMAGED, SUSPECT, beta",
        "UNLINKED, SUSPECT, beta",
        "DAMAGED, DAMAGED, alpha"
    })
    void startPrefersBetterCopyAndWaitsForNone(CopyVerdict alpha, CopyVerdict beta, String server) {
        var stopped = withVerdicts(STOPPED, alpha, beta);

        assertThat(outcome(afterInputs(stopped, new VmInput.Start()))).isEqualTo(server);
        assertThat(outcome(afterInputs(stopped, ONLY_ALPHA_UP, new VmInput.Start())))
                .isEqualTo("alpha");
    }

    @ParameterizedTest
    @CsvSource({
        "SUSPECT, SOUND, true, beta",
        "DAMAGED, SOUND, true, beta",
        "SUSPECT, SUSPECT, true, alpha",
        "SUSPECT, DAMAGED, true, alpha",
        "SUSPECT, SOUND, false, alpha",
        "DAMAGED, SUSPECT, true, beta",
        "DAMAGED, SOUND, false, Waiting"
    })
    void refusalOutdatesNothing(
            CopyVerdict alpha, CopyVerdict beta, boolean isBetaUp, String next) {
        var state =
                afterInputs(
                        withVerdicts(STOPPED, CopyVerdict.SOUND, beta),
                        isBetaUp ? BOTH_SERVERS_UP : ONLY_ALPHA_UP,
                        new VmInput.Start(),
                        new VmInput.Reserved(ALPHA, INCARNATION_2, ATTEMPT.epoch()),
                        new VmInput.CopyChecked(ATTEMPT, 1, check(alpha)),
                        new VmInput.ReplicaStartFailed(ATTEMPT, "refused", true, true));

        assertThat(outcome(state)).isEqualTo(next);
        assertThat(state.vm().upToDateServers()).containsOnly(ALPHA, BETA);
    }

    @Test
    void outdatedCopyDoesNotReplaceDamagedOne() {
        var stopped = new VmState.Stopped(STOPPED.vm().withUpToDateDisksOn(ALPHA));

        assertThat(
                        outcome(
                                afterInputs(
                                        withVerdicts(
                                                stopped, CopyVerdict.DAMAGED, CopyVerdict.SOUND),
                                        new VmInput.Start())))
                .isEqualTo("alpha");
    }

    @ParameterizedTest
    @CsvSource({"SOUND, SOUND, Starting", "SUSPECT, SUSPECT, Starting", "SUSPECT, SOUND, beta"})
    void crashedVmRestartsInPlaceUnlessMirrorIsBetter(
            CopyVerdict alpha, CopyVerdict beta, String next) {
        var crash = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.DIED, "");

        assertThat(outcome(afterInputs(withVerdicts(MIRRORED, alpha, beta), crash)))
                .isEqualTo(next);
    }

    @Test
    void operatorAcceptsUpToDateCopyUntilVmHasStarted() {
        var stopped = withVerdicts(STOPPED, CopyVerdict.SOUND, CopyVerdict.DAMAGED);
        var spec = stopped.spec();
        var outdated = new VmInput.StartFromOutdatedCopy(BETA, EPOCH_8, EPOCH_8, spec);
        var asIs =
                new VmInput.StartFromOutdatedCopy(
                        BETA, EPOCH_8, EPOCH_8, spec, true, Optional.of("it was emptied"));

        assertThat(afterInputs(stopped, outdated)).isEqualTo(stopped);
        var chosen = afterInputs(stopped, asIs);
        assertThat(outcome(chosen)).isEqualTo("beta");
        assertThat(chosen.vm().upToDateServers()).containsOnly(BETA);
        assertThat(chosen.vm().diskHistoryFor(BETA).expectedCopy().isChosen()).isTrue();
        var replica = replicaId(chosen.vm().epoch().next(), BETA, INCARNATION_1);
        var started =
                afterInputs(
                        chosen,
                        new VmInput.Reserved(BETA, INCARNATION_1, replica.epoch()),
                        new VmInput.ReplicaStarted(replica, "", List.of()));
        assertThat(started.vm().diskHistoryFor(BETA).expectedCopy().isChosen()).isFalse();
        assertThat(started.vm().copyHealth().acceptedDamage().orElseThrow().description())
                .contains("it was emptied");
    }
}
