package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.afterOnBeta;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.Samples;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.membership.NodeRemovalCheck;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The requests that a shared VM refuses. The explorer covers the order of takeovers. */
class VmSitesTest {
    private static final VmSpec SHARED_SPEC = Replication.withoutImages(MIRROR_SPEC);
    private static final VmSpec TAKEN_OVER_SPEC =
            SHARED_SPEC.withDisks(
                    List.of(
                            SHARED_SPEC
                                    .disks()
                                    .getFirst()
                                    .withPath("/disks/imports/standby-id-1-1/root.raw")));

    private static VmState standby() {
        return afterOnBeta(
                VmEventHandler.INITIAL_STATE,
                new VmInput.Site(
                        new SiteInput.CreateStandby(
                                SHARED_SPEC,
                                Replication.of("id", "hamburg", 60, 1, Role.STANDBY)
                                        .withServer(Optional.of(BETA)))));
    }

    private static VmInput step(SiteInput.Action action) {
        return new VmInput.Site(new SiteInput.Step("id", 1, action));
    }

    private static VmState takenOver() {
        var begun =
                (VmState.Present)
                        afterOnBeta(
                                standby(),
                                step(new SiteInput.BeginTakeover(Optional.of(Duration.ZERO))));
        return afterOnBeta(
                begun,
                step(
                        new SiteInput.TakeOver(
                                begun.vm().replication().orElseThrow().takeover().attempt(),
                                TAKEN_OVER_SPEC,
                                false,
                                List.of())));
    }

    private static String refusal(VmState state, VmInput input) {
        return VmStateMachine.decide(state, ONLY_BETA_UP, input)
                        instanceof Decision.Rejected<VmEvent, VmAction>(_, var message)
                ? message
                : "";
    }

    @Test
    void standbyIsNeitherStartedNorChanged() {
        assertThat(refusal(standby(), new VmInput.Start())).contains("belay site takeover web");
        assertThat(refusal(standby(), new VmInput.Delete(false))).contains("--force");
        assertThat(refusal(standby(), new VmInput.Revert(MIRROR_SPEC, SHARED_SPEC)))
                .contains("is the standby");
        assertThat(refusal(standby(), new VmInput.ChangeSpec(SHARED_SPEC.withCpus(4))))
                .contains("is the standby");
        assertThat(
                        refusal(
                                standby(),
                                new VmInput.ChangeSpec(
                                        SHARED_SPEC.withPlacement(
                                                new Placement(
                                                        List.of(BETA), List.of(), List.of())))))
                .isEmpty();
    }

    @Test
    void disksOfTakeoverAreKeptUntilTheVmHasRun() {
        for (var request :
                List.of(
                        new VmInput.Delete(false),
                        new VmInput.Revert(MIRROR_SPEC, TAKEN_OVER_SPEC),
                        new VmInput.ChangeSpec(SHARED_SPEC))) {
            assertThat(refusal(takenOver(), request)).contains("the only copy");
        }
        assertThat(refusal(takenOver(), new VmInput.ChangeSpec(TAKEN_OVER_SPEC.withCpus(4))))
                .isEmpty();
        assertThat(SiteRights.standbyServer(((VmState.Present) takenOver()).vm())).contains(BETA);
    }

    @Test
    void serverOfStandbyCannotBeRemoved() {
        var quorum = new QuorumStatus(List.of(), List.of());
        var check =
                new NodeRemovalCheck(BETA, true, false, quorum, new ServerState.Unknown(), false);

        assertThat(check.refusalReason(List.of((VmState.Present) standby())).orElseThrow())
                .contains("standby", "--force");
    }

    @Test
    void forcedTakeoverOutranksEveryEarlierHandover() {
        assertThat(((VmState.Present) takenOver()).vm().replication().orElseThrow().term())
                .isEqualTo(Samples.NOW.getEpochSecond());
    }

    @Test
    void forcedTakeoverIsRefusedSoonAfterTheSourceHasAsked() {
        var asked = afterOnBeta(standby(), step(new SiteInput.Concede(0)));

        assertThat(
                        refusal(
                                asked,
                                step(
                                        new SiteInput.BeginTakeover(
                                                Optional.of(Duration.ofMinutes(2))))))
                .contains("was up less than 120 s ago");
    }
}
