package dev.belay.decision.status;

import static dev.belay.decision.CopySamples.MIRRORED;
import static dev.belay.decision.CopySamples.STOPPED;
import static dev.belay.decision.CopySamples.afterInputs;
import static dev.belay.decision.CopySamples.check;
import static dev.belay.decision.CopySamples.withDispute;
import static dev.belay.decision.CopySamples.withVerdicts;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyComparison;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CopyConcernsTest {
    private static final Instant EXPIRY = NOW.plus(CopyConcerns.INCIDENT_DISPLAY_TIME);

    private static Concern onlyConcern(VmState.Present state, Instant now) {
        var concerns = CopyConcerns.of(state, now);
        assertThat(concerns).hasSize(1);
        return concerns.getFirst();
    }

    @Test
    void soundOrOutdatedCopiesRaiseNoConcern() {
        var alone = new VmState.Running(vmWithMirroredDisk(), ALPHA_REPLICA);

        assertThat(CopyConcerns.of(MIRRORED, NOW)).isEmpty();
        assertThat(
                        CopyConcerns.of(
                                withVerdicts(alone, CopyVerdict.SOUND, CopyVerdict.DAMAGED), NOW))
                .isEmpty();
    }

    @Test
    void repairedFaultShowsForOneDayOrUntilAllClear() {
        var state = afterInputs(MIRRORED, new VmInput.CopyIncident(1, BETA, "A sector was bad."));
        var allClear =
                new CopyComparison(
                        DiskPosition.START, Optional.empty(), List.of(), 0, Optional.empty(), true);

        assertThat(onlyConcern(state, EXPIRY.minusSeconds(1)).toString())
                .contains("had a fault", "On beta: A sector was bad.");
        assertThat(CopyConcerns.of(state, EXPIRY)).isEmpty();
        assertThat(
                        CopyConcerns.of(
                                afterInputs(
                                        state,
                                        new VmInput.CopiesCompared(
                                                ALPHA_REPLICA, BETA_REPLICA, allClear)),
                                NOW))
                .isEmpty();
    }

    @Test
    void unsoundCopyOutlastsItsIncident() {
        var state =
                afterInputs(
                        STOPPED,
                        new VmInput.CopyChecked(ALPHA_REPLICA, 1, check(CopyVerdict.SUSPECT)));
        var concern = onlyConcern(state, EXPIRY);

        assertThat(concern.toString()).contains("cannot be trusted", "alpha is suspect");
        assertThat(concern.since()).contains(NOW);
    }

    @Test
    void remedyDependsOnWhoStillHasData() {
        var stopped = withVerdicts(STOPPED, CopyVerdict.DAMAGED, CopyVerdict.DAMAGED);
        var running = withVerdicts(MIRRORED, CopyVerdict.DAMAGED, CopyVerdict.DAMAGED);
        var unlinked = withVerdicts(MIRRORED, CopyVerdict.UNLINKED, CopyVerdict.DAMAGED);
        var unlinkedPeer = withVerdicts(MIRRORED, CopyVerdict.DAMAGED, CopyVerdict.UNLINKED);

        assertThat(onlyConcern(stopped, NOW).toString())
                .contains("--copy-on")
                .doesNotContain("Stop");
        assertThat(onlyConcern(running, NOW).toString()).contains("Stop the VM", "--copy-on");
        assertThat(onlyConcern(unlinked, NOW).toString()).contains("Do not stop the VM");
        assertThat(onlyConcern(unlinkedPeer, NOW).toString()).contains("Do not stop the VM");
    }

    @Test
    void disputeAsksForWinnerUntilOneIsChosen() {
        assertThat(onlyConcern(withDispute(MIRRORED, Optional.empty()), EXPIRY).toString())
                .contains("512 bytes", "offset 4096", "belay vm verify web --copy-on");
        assertThat(onlyConcern(withDispute(MIRRORED, Optional.of(BETA)), EXPIRY).toString())
                .contains("beta is being repaired")
                .doesNotContain("--copy-on");
    }
}
