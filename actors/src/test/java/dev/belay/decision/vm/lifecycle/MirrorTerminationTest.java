package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that a VM's mirror is terminated when the VM's server, alpha, is lost. The mirror is the
 * process on beta that keeps a copy of the VM's disks.
 */
class MirrorTerminationTest {
    private static final Running MIRRORED =
            new Running(
                    lockstepVm()
                            .withLevel(ProtectionLevel.RESTART)
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);
    private static final VmAction KILL_MIRROR = new VmAction.StopReplica(BETA_REPLICA, true);
    private static final VmInput SERVER_LOST =
            new VmInput.ServerLost(ALPHA_REPLICA.server(), ALPHA_REPLICA.incarnation(), List.of());
    private static final VmInput FENCE_PROVED =
            new VmInput.FenceProved(
                    ALPHA_REPLICA.server(), ALPHA_REPLICA.incarnation(), LEASE_EXPIRY_PROOF);
    private static final VmInput MIRROR_TERMINATED =
            new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, "as requested");

    private static Accepted<VmEvent, VmAction> assertAccepted(
            VmState state, VmDecisionContext context, VmInput input) {
        var decision = VmStateMachine.decide(state, context, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static Present stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return (Present) applyEvents(state, assertAccepted(state, context, input).events());
    }

    @Test
    void repeatsKillUntilMirrorTerminates() {
        assertThat(assertAccepted(MIRRORED, BOTH_SERVERS_UP, SERVER_LOST).actions())
                .contains(KILL_MIRROR);
        var failingOver = stateAfter(MIRRORED, BOTH_SERVERS_UP, SERVER_LOST);
        assertThat(failingOver).isInstanceOf(FailingOver.class);
        assertThat(VmPendingActions.pendingActions(failingOver)).contains(KILL_MIRROR);
        var withoutMirror = stateAfter(failingOver, ONLY_BETA_UP, MIRROR_TERMINATED);
        assertThat(withoutMirror).isInstanceOf(FailingOver.class);
        assertThat(withoutMirror.vm().mirror()).isEmpty();
        assertThat(withoutMirror.vm().terminatingReplicas()).isEmpty();
        assertThat(withoutMirror.vm().upToDateServers()).containsExactly(ALPHA, BETA);
        assertThat(VmPendingActions.pendingActions(withoutMirror)).doesNotContain(KILL_MIRROR);
    }

    @Test
    void repeatsKillAfterPrimaryServerIsFenced() {
        var fenced =
                stateAfter(
                        stateAfter(MIRRORED, BOTH_SERVERS_UP, SERVER_LOST),
                        ONLY_BETA_UP,
                        FENCE_PROVED);
        assertThat(fenced.vm().mirror()).isEmpty();
        assertThat(fenced.vm().terminatingReplicas()).containsExactly(BETA_REPLICA);
        assertThat(fenced.vm().upToDateServers()).containsExactly(ALPHA, BETA);
        assertThat(VmPendingActions.pendingActions(fenced)).contains(KILL_MIRROR);
    }

    /**
     * A failover must wait for a lockstep secondary, which could keep the primary running after
     * alpha's lease has expired. A mirror cannot do that.
     */
    @Test
    void failoverDoesNotWaitForMirrorToTerminate() {
        var failingOver = stateAfter(MIRRORED, BOTH_SERVERS_UP, SERVER_LOST);
        assertThat(stateAfter(failingOver, ONLY_BETA_UP, FENCE_PROVED))
                .isNotInstanceOf(FailingOver.class);
    }

    /** This is what a VM hears about a removed server that never reported a replica's end. */
    @Test
    void leaseExpirySufficesAgainOnceServerOfDroppedReplicaIsFenced() {
        var running =
                new Running(vmThatShouldRun().withTerminatingReplica(BETA_REPLICA), ALPHA_REPLICA);
        var betaLost = new VmInput.ServerLost(BETA, BETA_REPLICA.incarnation(), List.of());

        var relieved = stateAfter(running, BOTH_SERVERS_UP, betaLost);

        assertThat(stateAfter(running, ONLY_BETA_UP, FENCE_PROVED)).isInstanceOf(FailingOver.class);
        assertThat(stateAfter(relieved, ONLY_BETA_UP, FENCE_PROVED))
                .isNotInstanceOf(FailingOver.class);
    }
}
