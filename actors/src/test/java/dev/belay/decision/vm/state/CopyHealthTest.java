package dev.belay.decision.vm.state;

import static dev.belay.decision.CopySamples.MIRRORED;
import static dev.belay.decision.CopySamples.RANGE;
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
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.replicaId;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CopyHealthTest {
    private static final List<ServerName> SERVERS = List.of(ALPHA, BETA);
    private static final CopyHealth DISPUTED =
            CopyHealth.UNKNOWN.afterComparison(NOW, SERVERS, difference(Optional.of(BETA)));

    private static CopyComparison noDifference(long from, Optional<Long> to, boolean isAllClear) {
        return new CopyComparison(
                new DiskPosition("root", from),
                to.map(offset -> new DiskPosition("root", offset)),
                List.of(),
                0,
                Optional.empty(),
                isAllClear);
    }

    @Test
    void refusalKeepsExpectedCounter() {
        var health =
                CopyHealth.UNKNOWN
                        .afterCheck(NOW, ALPHA_REPLICA, 1, CopyCheck.sound(9))
                        .afterCheck(
                                NOW,
                                ALPHA_REPLICA,
                                2,
                                new CopyCheck(0, CopyVerdict.SUSPECT, "edited"));

        assertThat(health.expectedOn(ALPHA))
                .isEqualTo(
                        new ExpectedCopy(9, Optional.of("edited"), false, false, false, List.of()));
        assertThat(health.expectedOn(BETA)).isEqualTo(ExpectedCopy.UNKNOWN);
    }

    @Test
    void damageConcernsOnlyItsReplicaAndIsNotSentBack() {
        var health =
                CopyHealth.UNKNOWN.afterCheck(NOW, ALPHA_REPLICA, 1, check(CopyVerdict.DAMAGED));

        assertThat(health.checkOf(ALPHA_REPLICA).verdict()).isEqualTo(CopyVerdict.DAMAGED);
        assertThat(health.checkOf(replicaId(EPOCH_8, ALPHA, INCARNATION_2)).verdict())
                .isEqualTo(CopyVerdict.SOUND);
        assertThat(health.expectedOn(ALPHA).suspicion()).isEmpty();
    }

    @Test
    void disputeStaysUntilItsRangeIsComparedAgain() {
        var later = NOW.plusSeconds(1);
        var partial =
                DISPUTED.afterComparison(
                        later, SERVERS, noDifference(0, Optional.of(4100L), false));
        var rest =
                partial.afterComparison(
                        later, SERVERS, noDifference(4100, Optional.empty(), false));

        assertThat(partial.dispute()).isEqualTo(DISPUTED.dispute());
        assertThat(partial.resumeAt()).contains(new DiskPosition("root", 4100));
        assertThat(partial.comparedAt()).contains(NOW);
        assertThat(rest.comparedAt()).contains(later);
        assertThat(rest.expectedOn(BETA).disputed()).containsExactly(RANGE);
        assertThat(rest.expectedOn(GAMMA).disputed()).isEmpty();
        assertThat(
                        rest.afterComparison(
                                        later,
                                        SERVERS,
                                        noDifference(4096, Optional.of(4608L), false))
                                .dispute())
                .isEmpty();
    }

    @Test
    void completedSyncEndsDisputeAndReleasesOnlyItsTarget() {
        var state = withDispute(MIRRORED, Optional.empty());
        var kept =
                afterEvents(
                        state, new VmEvent.CopyKept(NOW, BETA), new VmEvent.CopyKept(NOW, GAMMA));
        var syncing =
                new VmState.Syncing(
                        kept.vm().withoutMirror(),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.MIRROR,
                        0);

        for (var event :
                List.of(
                        new VmEvent.MirrorReached(NOW, ALPHA_REPLICA, BETA_REPLICA),
                        new VmEvent.LockstepReached(NOW, ALPHA_REPLICA, BETA_REPLICA),
                        new VmEvent.SoloGranted(NOW, BETA_REPLICA, ALPHA_REPLICA, "moved"))) {
            var health = CopyHealthEvents.apply(syncing, event);
            assertThat(health.kept()).containsExactly(GAMMA);
            assertThat(health.dispute()).isEmpty();
        }
    }

    @Test
    void migrationToDiskLenderKeepsDispute() {
        var vm = withDispute(MIRRORED, Optional.of(ALPHA)).vm().withDisksBorrowedFrom(BETA_REPLICA);
        var migrating =
                new VmState.Syncing(vm, ALPHA_REPLICA, BETA_REPLICA, SyncStage.MIGRATION, 0);
        var moved = new VmEvent.SoloGranted(NOW, BETA_REPLICA, ALPHA_REPLICA, "moved");

        assertThat(CopyHealthEvents.apply(migrating, moved).expectedOn(ALPHA).disputed())
                .containsExactly(RANGE);
    }

    @Test
    void choiceKeepsOnlyCounterOfChosenCopy() {
        var health =
                withVerdicts(STOPPED, CopyVerdict.SUSPECT, CopyVerdict.DAMAGED)
                        .vm()
                        .copyHealth()
                        .keeping(BETA);

        assertThat(health.afterChoice(ALPHA, true).expectedOn(ALPHA))
                .isEqualTo(new ExpectedCopy(5, Optional.empty(), true, false, false, List.of()));
        assertThat(health.afterChoice(ALPHA, false).expectedOn(ALPHA))
                .isEqualTo(health.expectedOn(ALPHA));
        assertThat(health.afterChoice(ALPHA, true).expectedOn(BETA))
                .isEqualTo(ExpectedCopy.UNKNOWN);
    }

    /** An earlier release must be able to store the state of a VM without reports. */
    @Test
    void staysUnknownWithoutReports() {
        assertThat(CopyHealth.UNKNOWN.afterChoice(ALPHA, false).afterSync(BETA))
                .isEqualTo(CopyHealth.UNKNOWN);
    }

    @Test
    void keepsLatestIncidentsUntilAllClearAcknowledgesThem() {
        var health = CopyHealth.UNKNOWN;
        for (long id = 1; id <= 12; id++) {
            health = health.withIncident(new CopyHealth.Incident(id, NOW, ALPHA, "text", false));
        }

        assertThat(health.incidents())
                .extracting(CopyHealth.Incident::id)
                .hasSize(10)
                .startsWith(3L)
                .endsWith(12L);
        for (boolean isAllClear : List.of(true, false)) {
            var compared = noDifference(0, Optional.empty(), isAllClear);
            assertThat(health.afterComparison(NOW, SERVERS, compared).incidents())
                    .extracting(CopyHealth.Incident::isAcknowledged)
                    .containsOnly(isAllClear);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"DIED", "LEASE", "POWERED_OFF"})
    void copiesCountAsEqualOnlyAfterGuestHasShutDown(VmInput.Cause cause) {
        var stop = new VmInput.Stop(false);
        var exit = new VmInput.ReplicaGone(ALPHA_REPLICA, cause, "detail");
        var tracked = withVerdicts(MIRRORED, CopyVerdict.SOUND, CopyVerdict.SOUND);

        for (var state : List.of(afterInputs(tracked, stop, exit), afterInputs(tracked, exit))) {
            assertThat(state.vm().copyHealth().expectedOn(BETA).wasEqual())
                    .isEqualTo(cause == VmInput.Cause.POWERED_OFF);
            assertThat(state.vm().copyHealth().expectedOn(GAMMA).wasEqual()).isFalse();
        }
        assertThat(afterInputs(MIRRORED, stop, exit).vm().copyHealth())
                .isEqualTo(CopyHealth.UNKNOWN);
    }

    @Test
    void copiesCountAsEqualAfterStopUnlessGuestWasKilled() {
        var stop = new VmInput.Stop(false);
        var timeout =
                new VmInput.GuestHealthReported(
                        ALPHA_REPLICA, Optional.of(GuestProblem.of("it ignored the power button")));
        var exit = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, "detail");
        var tracked = withVerdicts(MIRRORED, CopyVerdict.SOUND, CopyVerdict.SOUND);

        assertThat(afterInputs(tracked, stop, exit).vm().copyHealth().equal()).isEqualTo(SERVERS);
        assertThat(afterInputs(tracked, stop, timeout, exit).vm().copyHealth().equal()).isEmpty();
        assertThat(afterInputs(tracked, new VmInput.Stop(true), exit).vm().copyHealth().equal())
                .isEmpty();
    }

    @Test
    void equalityEndsWithTheGuestOrTheNextSync() {
        var growing =
                afterEvents(
                        withVerdicts(MIRRORED, CopyVerdict.SOUND, CopyVerdict.SOUND),
                        new VmEvent.DiskGrowthBegan(NOW));

        assertThat(growing.vm().copyHealth().equal()).isEqualTo(SERVERS);
        assertThat(growing.vm().copyHealth().afterSync(GAMMA).equal()).isEmpty();
        assertThat(
                        CopyHealthEvents.apply(
                                        growing,
                                        new VmEvent.ReplicaEnded(
                                                NOW, ALPHA_REPLICA, "crashed", true))
                                .equal())
                .isEmpty();
    }

    @Test
    void equalityDoesNotCoverDiskThatIsAttachedLater() {
        var closed =
                afterEvents(
                        withVerdicts(MIRRORED, CopyVerdict.SOUND, CopyVerdict.SOUND),
                        new VmEvent.CopiesClosed(NOW));
        var data = new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
        var attached = closed.spec().withDisks(List.of(closed.spec().disks().getFirst(), data));

        assertThat(
                        CopyHealthEvents.apply(closed, new VmEvent.SpecChanged(NOW, closed.spec()))
                                .equal())
                .isEqualTo(SERVERS);
        assertThat(CopyHealthEvents.apply(closed, new VmEvent.SpecChanged(NOW, attached)).equal())
                .isEmpty();
    }

    @Test
    void canceledComparisonDoesNotCountAsComplete() {
        var comparing =
                afterEvents(
                        MIRRORED,
                        new VmEvent.CopiesCompared(
                                NOW, ALPHA, BETA, noDifference(0, Optional.of(4096L), false)));

        var health = afterInputs(comparing, new VmInput.ComparisonsDisabled()).vm().copyHealth();

        assertThat(health.resumeAt()).isEmpty();
        assertThat(health.comparedAt()).isEmpty();
    }

    @Test
    void restartedNodeCannotTurnDamageIntoAnUnlinkedFile() {
        var damaged =
                afterEvents(
                        MIRRORED,
                        new VmEvent.CopyChecked(
                                NOW,
                                ALPHA_REPLICA,
                                1,
                                new CopyCheck(1, CopyVerdict.DAMAGED, "emptied")));
        var report =
                new VmInput.CopyChecked(
                        ALPHA_REPLICA, 2, new CopyCheck(1, CopyVerdict.UNLINKED, "deleted"));

        assertThat(afterInputs(damaged, report).vm().copyHealth().checkOn(ALPHA).verdict())
                .isEqualTo(CopyVerdict.DAMAGED);
    }

    @Test
    void onlyConfirmationEndsAcceptedDamage() {
        var later = new CopyHealth.Incident(1, NOW.plusSeconds(1), ALPHA, "text", false);
        var accepted =
                CopyHealth.UNKNOWN.afterAccepting(NOW, ALPHA, "it was emptied").withIncident(later);

        assertThat(
                        accepted.afterComparison(
                                        NOW, SERVERS, noDifference(0, Optional.empty(), true))
                                .acceptedDamage())
                .isPresent();
        assertThat(accepted.afterConfirmation().acceptedDamage()).isEmpty();
        assertThat(accepted.afterConfirmation().incidents())
                .extracting(CopyHealth.Incident::isAcknowledged)
                .containsExactly(true, false);
    }
}
