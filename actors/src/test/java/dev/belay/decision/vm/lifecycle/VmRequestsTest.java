package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.vm;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.DesiredState;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests graceful and forced stop requests. Before a graceful stop, a primary "goes solo": it
 * continues without its secondary.
 */
class VmRequestsTest {
    private static final VmInput GRACEFUL_STOP = new VmInput.Stop(false);
    private static final VmInput FORCED_STOP = new VmInput.Stop(true);
    private static final VmAction KILL_PRIMARY = new VmAction.StopReplica(ALPHA_REPLICA, true);
    private static final VmAction KILL_SECONDARY = new VmAction.StopReplica(BETA_REPLICA, true);

    private static List<VmAction> decideActions(VmState state, VmInput input) {
        return ((Accepted<VmEvent, VmAction>) VmStateMachine.decide(state, BOTH_SERVERS_UP, input))
                .actions();
    }

    private static void assertIgnored(VmState state, VmInput input) {
        assertThat(VmStateMachine.decide(state, BOTH_SERVERS_UP, input))
                .isInstanceOf(Ignored.class);
    }

    @Test
    void forcedStopOverridesGracefulStop() {
        var stopping = new Stopping(vm(DesiredState.STOPPED), ALPHA_REPLICA, false, false);

        assertThat(decideActions(stopping, FORCED_STOP)).containsExactly(KILL_PRIMARY);
        assertIgnored(stopping, GRACEFUL_STOP);
        assertIgnored(
                new Stopping(vm(DesiredState.STOPPED), ALPHA_REPLICA, true, false), FORCED_STOP);
    }

    @Test
    void forcedStopOverridesPlannedRestart() {
        var restarting = new Stopping(vm(DesiredState.RUNNING), ALPHA_REPLICA, false, true);

        assertThat(decideActions(restarting, FORCED_STOP)).containsExactly(KILL_PRIMARY);
        assertThat(decideActions(restarting, GRACEFUL_STOP)).isEmpty();
    }

    @Test
    void gracefulStopAbortsSyncFirst() {
        var syncing =
                new Syncing(
                        lockstepVm().withGrantedEpoch(EPOCH_8),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.DISKS,
                        0);

        assertThat(decideActions(syncing, GRACEFUL_STOP))
                .containsExactly(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA), KILL_SECONDARY);
        assertThat(decideActions(syncing, FORCED_STOP))
                .containsExactly(KILL_SECONDARY, KILL_PRIMARY);
    }

    @Test
    void forcedStopDoesNotWaitForLockstepPairToSplit() {
        var goingSolo =
                new GoingSolo(lockstepVm().withGrantedEpoch(EPOCH_8), ALPHA_REPLICA, BETA_REPLICA);
        var stopPending =
                new GoingSolo(
                        lockstepVm()
                                .withGrantedEpoch(EPOCH_8)
                                .withDesiredState(DesiredState.STOPPED, false),
                        ALPHA_REPLICA,
                        BETA_REPLICA);

        assertThat(decideActions(goingSolo, GRACEFUL_STOP)).isEmpty();
        assertThat(decideActions(goingSolo, FORCED_STOP)).containsExactly(KILL_PRIMARY);
        assertThat(decideActions(stopPending, FORCED_STOP)).containsExactly(KILL_PRIMARY);
    }

    /** A graceful stop stays pending if neither server is reachable when it is requested. */
    @Test
    void forcedStopOverridesPendingStopOfLockstepVm() {
        var vm =
                lockstepVm()
                        .withGrantedEpoch(EPOCH_8)
                        .withUpToDateDisksOn(ALPHA, BETA)
                        .withDesiredState(DesiredState.STOPPED, false);

        assertThat(decideActions(new Lockstep(vm, ALPHA_REPLICA, BETA_REPLICA), FORCED_STOP))
                .containsExactly(KILL_SECONDARY, KILL_PRIMARY);
        assertIgnored(new Lockstep(vm, ALPHA_REPLICA, BETA_REPLICA), GRACEFUL_STOP);
    }
}
