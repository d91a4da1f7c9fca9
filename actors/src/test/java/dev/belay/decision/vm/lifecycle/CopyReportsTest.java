package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.CopySamples.MIRRORED;
import static dev.belay.decision.CopySamples.STOPPED;
import static dev.belay.decision.CopySamples.afterEvents;
import static dev.belay.decision.CopySamples.afterInputs;
import static dev.belay.decision.CopySamples.check;
import static dev.belay.decision.CopySamples.difference;
import static dev.belay.decision.CopySamples.withDispute;
import static dev.belay.decision.CopySamples.withVerdicts;
import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.upServer;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CopyReportsTest {
    private static final VmState.Running ALONE =
            new VmState.Running(
                    MIRRORED.vm().withoutMirror().withUpToDateDisksOn(ALPHA), ALPHA_REPLICA);
    private static final VmDecisionContext THREE_SERVERS_UP =
            context(
                    upServer(ALPHA, INCARNATION_2, 8192),
                    upServer(BETA, INCARNATION_1, 4096),
                    upServer(GAMMA, INCARNATION_1, 2048));

    private static VmInput report(ReplicaId replica, long sequence, CopyVerdict verdict) {
        return new VmInput.CopyChecked(replica, sequence, check(verdict));
    }

    private static CopyHealth health(VmState.Present state) {
        return state.vm().copyHealth();
    }

    @Test
    void ignoresRepeatedAndLateReports() {
        var state = afterInputs(STOPPED, report(ALPHA_REPLICA, 2, CopyVerdict.DAMAGED));
        var earlier = replicaId(EPOCH_6, ALPHA, INCARNATION_2);
        var later = replicaId(EPOCH_8, ALPHA, INCARNATION_2);

        assertThat(
                        afterInputs(
                                state,
                                report(ALPHA_REPLICA, 2, CopyVerdict.SOUND),
                                report(ALPHA_REPLICA, 1, CopyVerdict.SOUND),
                                report(earlier, 9, CopyVerdict.SOUND)))
                .isEqualTo(state);
        assertThat(health(afterInputs(state, report(later, 1, CopyVerdict.SOUND))).checkOn(ALPHA))
                .isEqualTo(check(CopyVerdict.SOUND));
        assertThat(state.vm().upToDateServers()).containsOnly(ALPHA, BETA);
    }

    @Test
    void recordsOneIncidentPerFinding() {
        var incident = new VmInput.CopyIncident(77, BETA, "A sector was repaired.");
        var state =
                afterInputs(
                        STOPPED,
                        report(ALPHA_REPLICA, 1, CopyVerdict.SOUND),
                        report(ALPHA_REPLICA, 2, CopyVerdict.SUSPECT),
                        report(ALPHA_REPLICA, 3, CopyVerdict.SUSPECT),
                        report(ALPHA_REPLICA, 4, CopyVerdict.DAMAGED),
                        incident,
                        incident);

        assertThat(health(state).incidents())
                .extracting(CopyHealth.Incident::description)
                .satisfiesExactly(
                        text -> assertThat(text).contains("found suspect"),
                        text -> assertThat(text).contains("found damaged"),
                        text -> assertThat(text).contains("repaired"));
    }

    @Test
    void ignoresReportsAboutDisownedCopies() {
        var chosen =
                afterEvents(
                        STOPPED,
                        new VmEvent.OutdatedCopyChosen(
                                NOW, ALPHA, EPOCH_7, true, Optional.empty()));

        assertThat(
                        afterInputs(
                                chosen,
                                report(ALPHA_REPLICA, 9, CopyVerdict.DAMAGED),
                                new VmInput.CopyMustBeKept(ALPHA_REPLICA, BETA_REPLICA, "differs")))
                .isEqualTo(chosen);
    }

    @Test
    void keepsTargetUnlessLaterSyncHasCompletedIt() {
        var keep = new VmInput.CopyMustBeKept(ALPHA_REPLICA, BETA_REPLICA, "differs");
        var kept = afterInputs(ALONE, keep);

        assertThat(kept.vm().diskHistoryFor(BETA).expectedCopy().mustBeKept()).isTrue();
        assertThat(afterInputs(kept, keep)).isEqualTo(kept);
        assertThat(afterInputs(MIRRORED, keep)).isEqualTo(MIRRORED);
    }

    private static List<ServerName> keptBySyncTo(ServerName target, VmState.Present state) {
        var pairing = new VmState.Pairing(state.vm(), ALPHA_REPLICA, target, List.of());
        var reserved = new VmInput.Reserved(target, INCARNATION_1, EPOCH_8.next());
        var syncing = afterInputs(pairing, THREE_SERVERS_UP, reserved);
        assertThat(syncing).isInstanceOf(VmState.Syncing.class);
        return health(syncing).kept();
    }

    @ParameterizedTest
    @EnumSource(names = {"SUSPECT", "UNLINKED"})
    void syncFromDoubtfulSourceKeepsCopyOnServerThatNeverReported(CopyVerdict verdict) {
        assertThat(keptBySyncTo(BETA, withVerdicts(ALONE, verdict, CopyVerdict.SOUND)))
                .containsExactly(GAMMA);
    }

    @Test
    void syncFromSoundSourceKeepsOnlyDisputedThirdCopy() {
        var disputed = withDispute(ALONE, Optional.empty());

        assertThat(keptBySyncTo(GAMMA, ALONE)).isEmpty();
        assertThat(keptBySyncTo(BETA, disputed)).isEmpty();
        assertThat(keptBySyncTo(GAMMA, disputed)).containsExactly(BETA);
    }

    @Test
    void rejectsComparisonOfPairThatHasEnded() {
        var compared =
                new VmInput.CopiesCompared(
                        ALPHA_REPLICA, BETA_REPLICA, difference(Optional.empty()));

        assertThat(VmStateMachine.decide(ALONE, BOTH_SERVERS_UP, compared))
                .isInstanceOf(Decision.Rejected.class);
        assertThat(afterInputs(MIRRORED, compared))
                .isEqualTo(withDispute(MIRRORED, Optional.empty()));
    }

    @Test
    void lateSuspicionRedirectsPlacement() {
        var placing = afterInputs(STOPPED, new VmInput.Start());
        var late = report(ALPHA_REPLICA, 1, CopyVerdict.SUSPECT);

        assertThat(placing).isEqualTo(new VmState.Placing(placing.vm(), ALPHA, List.of()));
        var redirected = afterInputs(placing, late);
        assertThat(redirected).isEqualTo(new VmState.Placing(redirected.vm(), BETA, List.of()));
        assertThat(VmStateMachine.decide(placing, BOTH_SERVERS_UP, late))
                .isInstanceOfSatisfying(
                        Decision.Accepted.class,
                        accepted ->
                                assertThat(accepted.actions().getFirst())
                                        .isEqualTo(new VmAction.Release(ALPHA, EPOCH_8.next())));
    }

    @Test
    void lateSuspicionDoesNotReachGrantedStart() {
        var starting =
                afterInputs(
                        STOPPED,
                        new VmInput.Start(),
                        new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_8.next()));

        assertThat(starting).isInstanceOf(VmState.Starting.class);
        assertThat(afterInputs(starting, report(ALPHA_REPLICA, 1, CopyVerdict.SUSPECT)))
                .isEqualTo(starting);
    }
}
