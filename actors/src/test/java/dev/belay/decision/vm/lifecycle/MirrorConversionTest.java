package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks what the operator sees of a conversion. The explorer checks its safety. */
class MirrorConversionTest {
    private static final VmDecisionContext CONTEXT =
            new VmDecisionContext(NOW, "alpha", Samples.BOTH_SERVERS_UP.view(), List.of(), true);
    private static final VmInput RAISE = new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM);
    private static final Component FULL_DISK =
            new Component(
                    Component.Kind.DISK, "/srv", Component.Health.FAILED, Component.DISK_FULL);
    private static final String RATES =
            "the guest wrote 300 MB/s of memory, and the link carried 12 MB/s";

    private VmState state = Samples.runningWithMirror();

    private void apply(VmInput input) {
        apply(CONTEXT, input);
    }

    private List<VmAction> apply(VmDecisionContext context, VmInput input) {
        if (VmStateMachine.decide(state, context, input)
                instanceof Decision.Accepted<VmEvent, VmAction> accepted) {
            state = Samples.applyEvents(state, accepted.events());
            return accepted.actions();
        }
        return List.of();
    }

    /** Returns a cluster of three servers, in which the VM's server has the given components. */
    private static VmDecisionContext withThirdServer(Component... components) {
        var view =
                Samples.context(
                                CONTEXT.view()
                                        .server(ALPHA)
                                        .orElseThrow()
                                        .withComponents(List.of(components)),
                                CONTEXT.view().server(BETA).orElseThrow(),
                                Samples.upServer(Samples.GAMMA, Samples.INCARNATION_1, 8192))
                        .view();
        return new VmDecisionContext(NOW, "alpha", view, List.of(), true);
    }

    private Vm vm() {
        return ((VmState.Present) state).vm();
    }

    private String explanation() {
        return VmExplanation.of(state, CONTEXT.view());
    }

    private void declineCopy() {
        apply(
                new VmInput.ConversionFailed(
                        vm().epoch(), ALPHA_REPLICA, RATES, RefusalReason.Kind.BUSY_GUEST));
        assertThat(explanation()).contains("confirming its role as the mirror");
        apply(new VmInput.ConversionConfirmed(vm().epoch()));
        apply(new VmInput.Tick());
        assertThat(state).isInstanceOf(VmState.Running.class);
        assertThat(vm().mirror()).contains(BETA_REPLICA);
        assertThat(vm().upToDateServers()).containsExactlyInAnyOrder(ALPHA, BETA);
    }

    @Test
    void mirrorStaysUpToDateWhileMemoryIsCopied() {
        apply(RAISE);

        assertThat(explanation())
                .contains("syncing memory", "its disks stay mirrored to server beta");
        assertThat(vm().upToDateServers()).containsExactlyInAnyOrder(ALPHA, BETA);
    }

    @Test
    void guestOnItsMirrorsDisksMigratesBeforeItEntersLockstep() {
        apply(new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));

        apply(RAISE);
        apply(new VmInput.Tick());
        apply(new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA));

        assertThat(vm().spec().level()).isEqualTo(ProtectionLevel.SYSTEM);
        assertThat(state)
                .isInstanceOfSatisfying(
                        VmState.GoingSolo.class,
                        solo -> assertThat(solo.winner()).isEqualTo(BETA_REPLICA));
        assertThat(vm().epoch()).as("no conversion has begun").isEqualTo(EPOCH_8);
    }

    @Test
    void levelChangeDoesNotInterruptTheEscapeFromAFailedDisk() {
        apply(new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));
        apply(new VmInput.Tick());

        apply(RAISE);
        apply(new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA));

        assertThat(state).isInstanceOf(VmState.GoingSolo.class);
    }

    @Test
    void escapeFromAFailedDiskPrecedesAMigrationToAThirdServer() {
        state =
                Samples.applyEvents(
                        state,
                        List.of(new VmEvent.MigrationRequested(NOW, Optional.of(Samples.GAMMA))));
        apply(new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));

        apply(new VmInput.Tick());
        apply(new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA));

        assertThat(state).isInstanceOf(VmState.GoingSolo.class);
        assertThat(vm().migrationTarget()).contains(Samples.GAMMA);
    }

    @Test
    void lockstepDoesNotBeginOnAHungDiskOrDuringAResize() {
        var view = CONTEXT.view();
        var hung =
                new Component(
                        Component.Kind.DISK, "/srv", Component.Health.FAILED, Component.DISK_HUNG);
        var running = state;

        apply(
                new VmDecisionContext(
                        NOW,
                        "alpha",
                        view.withServer(
                                view.server(ALPHA).orElseThrow().withComponents(List.of(hung))),
                        List.of(),
                        true),
                RAISE);
        assertThat(state).isInstanceOf(VmState.Running.class);

        state = Samples.applyEvents(running, List.of(new VmEvent.DiskGrowthBegan(NOW)));
        apply(RAISE);
        assertThat(state).isInstanceOf(VmState.Running.class);
        assertThat(vm().spec().level()).isEqualTo(ProtectionLevel.SYSTEM);
    }

    @Test
    void secondaryThatMustLeaveBecomesAMirrorBetweenCheckpoints() {
        apply(RAISE);
        apply(new VmInput.ConversionConfirmed(vm().epoch()));
        var context = withThirdServer();

        apply(context, new VmInput.Migrate(Samples.GAMMA));
        assertThat(apply(context, new VmInput.Tick()))
                .containsExactly(new VmAction.HoldCheckpoints(ALPHA_REPLICA));
        assertThat(state).isInstanceOf(VmState.Lockstep.class);

        apply(context, new VmInput.CheckpointsHeld(ALPHA_REPLICA));
        assertThat(state).isInstanceOf(VmState.Syncing.class);
    }

    @Test
    void stopThatInterruptsAMigrationPromisesNoOther() {
        apply(new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));
        apply(new VmInput.Tick());

        apply(new VmInput.Stop(false));
        assertThat(explanation()).startsWith("About to shut down on server alpha, or on");
        apply(new VmInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "aborted"));

        assertThat(explanation()).startsWith("About to shut down on server alpha.");

        apply(new VmInput.Tick());
        assertThat(apply(CONTEXT, new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA)))
                .as("a guest that can no longer shut down")
                .contains(new VmAction.StopReplica(ALPHA_REPLICA, true));
    }

    @Test
    void stopThatMeetsTheEndOfAnEscapeShutsTheGuestDownCleanly() {
        apply(new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));
        apply(new VmInput.Tick());

        apply(new VmInput.Stop(false));
        apply(new VmInput.Tick());
        apply(new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA));

        assertThat(apply(CONTEXT, new VmInput.SoloStarted(BETA_REPLICA, ALPHA_REPLICA, List.of())))
                .contains(new VmAction.StopReplica(BETA_REPLICA, false));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void escapeComesBeforeAMigrationToAThirdServer(boolean hasCopyBegun) {
        var failing = withThirdServer(FULL_DISK);
        apply(withThirdServer(), new VmInput.Migrate(Samples.GAMMA));
        if (hasCopyBegun) {
            apply(withThirdServer(), new VmInput.Tick());
            apply(failing, new VmInput.Tick());
            apply(failing, new VmInput.ConversionConfirmed(vm().epoch()));
            apply(failing, new VmInput.BackOffElapsed(vm().epoch()));
        } else {
            apply(failing, new VmInput.Tick());
        }

        apply(failing, new VmInput.Reserved(BETA, Samples.INCARNATION_1, BETA_REPLICA.epoch()));
        apply(failing, new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA));

        assertThat(vm().failover().orElseThrow().cause()).contains("no free space");
        assertThat(vm().migrationTarget()).contains(Samples.GAMMA);
    }

    @Test
    void guestThatCannotLeaveAFaultyDiskDoesNotEnterLockstepThere() {
        var failing = withThirdServer(FULL_DISK);
        apply(failing, RAISE);
        apply(failing, new VmInput.Tick());
        apply(
                failing,
                new VmInput.ReservationRefused(
                        BETA, BETA_REPLICA.epoch(), RefusalReason.other("busy")));
        assertThat(state).isInstanceOf(VmState.Running.class);

        assertThat(
                        ConversionPlanner.retry(
                                        new VmDecisionBuilder(failing, state),
                                        (VmState.Running) state)
                                .state())
                .isEqualTo(state);
        assertThat(
                        ((VmState.Syncing)
                                        MirrorConversion.begin(
                                                        new VmDecisionBuilder(failing, state),
                                                        ALPHA_REPLICA,
                                                        BETA_REPLICA,
                                                        PairPurpose.LOCKSTEP)
                                                .state())
                                .restoresMirror())
                .isTrue();
    }

    @Test
    void declinedLockstepIsExplainedAndRetriedOnRequest() {
        apply(RAISE);
        declineCopy();
        assertThat(explanation())
                .contains("Lockstep was declined, because " + RATES, "every 30 minutes");

        apply(RAISE);

        assertThat(explanation()).contains("syncing memory");
    }

    @Test
    void declinedMigrationIsCanceledAndExplained() {
        apply(new VmInput.Migrate(BETA));
        apply(new VmInput.Tick());
        declineCopy();

        assertThat(vm().migrationTarget()).isEmpty();
        assertThat(explanation()).contains("live migration was declined, because " + RATES);
    }

    @Test
    void mirrorThatIsLostAfterADeclinedCopyIsReplacedWithoutTheLongDelay() {
        apply(RAISE);
        declineCopy();

        apply(
                new VmInput.PeerLost(
                        ALPHA_REPLICA, BETA_REPLICA, "a write did not reach both disks"));
        apply(new VmInput.ReplicaGone(BETA_REPLICA, VmInput.Cause.STOPPED, ""));
        apply(new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));

        assertThat(state).isInstanceOf(VmState.Pairing.class);
    }

    @Test
    void failingLevelChangeDoesNotBlockBackups() {
        apply(RAISE);
        apply(
                new VmInput.ConversionFailed(
                        vm().epoch(), ALPHA_REPLICA, "no relay", RefusalReason.Kind.OTHER));
        apply(new VmInput.ConversionConfirmed(vm().epoch()));

        assertThat(DiskJobConflicts.jobRejectionReason((VmState.Present) state, CONTEXT.view()))
                .isEmpty();
    }

    @Test
    void declinedRequestDoesNotDelayALaterEvacuation() {
        apply(new VmInput.Migrate(BETA));
        apply(new VmInput.Tick());
        declineCopy();

        apply(
                new VmDecisionContext(
                        NOW, "alpha", Samples.EVACUATING_ALPHA.view(), List.of(), true),
                new VmInput.Tick());

        assertThat(explanation()).contains("Live-migrating to server beta");
    }

    @Test
    void migratingVmIsProtectedByItsMirrorButOneThatAwaitsLockstepIsNot() {
        var running = state;
        apply(new VmInput.Migrate(BETA));
        apply(new VmInput.Tick());
        assertThat(state).isInstanceOf(VmState.Syncing.class);
        assertThat(VmExplanation.protection(state, CONTEXT.view()))
                .isEqualTo(VmExplanation.Protection.PROTECTED);

        state = running;
        apply(RAISE);
        assertThat(VmExplanation.protection(state, CONTEXT.view()))
                .isEqualTo(VmExplanation.Protection.SYNCING);
    }
}
