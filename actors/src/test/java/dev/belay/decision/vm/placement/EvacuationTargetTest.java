package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.memoryClaim;
import static dev.belay.decision.Samples.serverInMaintenance;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.MemoryClaim;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests the search for a target server when a VM is evacuated from alpha. If the target has an
 * older QEMU, the VM cannot live-migrate and must be restarted there. The VM is stopped for that
 * restart only after a target has been found.
 *
 * <p>A {@link MemoryClaim} is memory that a VM needs but has not reserved yet.
 */
class EvacuationTargetTest {
    private static final Running RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);
    private static final ServerView ALPHA_IN_MAINTENANCE =
            serverInMaintenance(ALPHA, INCARNATION_2, true);
    private static final VmInput TICK = new VmInput.Tick();

    private static List<VmAction> decideActions(
            VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input)
                        instanceof Accepted<VmEvent, VmAction> accepted
                ? accepted.actions()
                : List.of();
    }

    private static VmDecisionContext contextWithClaim(MemoryClaim claim, ServerView... servers) {
        return new VmDecisionContext(
                NOW,
                "witness",
                new ClusterView(List.of(servers), Optional.empty(), List.of(claim)));
    }

    private static VmEvacuationStatus evacuationStatus(Running state, ServerView... servers) {
        return VmEvacuationStatus.of(
                        ServerStateMachineTest.FENCED,
                        new ServerState.Maintenance(NOW, true),
                        List.of(state),
                        context(servers).view())
                .getFirst();
    }

    @Test
    void ignoresClaimsOfVmsThatCannotRunOnTarget() {
        for (var claim :
                List.of(memoryClaim("refused", 10, 4096, BETA), memoryClaim("too-big", 10, 4097))) {
            assertThat(
                            decideActions(
                                    RUNNING,
                                    contextWithClaim(
                                            claim,
                                            ALPHA_IN_MAINTENANCE,
                                            upServer(
                                                    BETA, INCARNATION_1, 4096, Samples.OLDER_QEMU)),
                                    TICK))
                    .as("%s", claim)
                    .containsExactly(new VmAction.StopReplica(ALPHA_REPLICA, false));
        }
    }

    @Test
    void ignoresOwnMemoryClaim() {
        var stopping = new Stopping(vmThatShouldRun(), ALPHA_REPLICA, false, true);
        var ownClaim = VmPriority.memoryClaim(stopping, Optional.empty()).orElseThrow();
        var context =
                contextWithClaim(
                        ownClaim, ALPHA_IN_MAINTENANCE, upServer(BETA, INCARNATION_1, MEMORY_MIB));

        assertThat(
                        decideActions(
                                stopping,
                                context,
                                new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, "")))
                .contains(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
    }

    /** {@code GoSolo} drops the secondary on beta, so that gamma can host a new secondary. */
    @Test
    void acceptsThirdServerWithCapacityForSecondaryAndAllClaims() {
        var pair =
                new Lockstep(
                        lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                        ALPHA_REPLICA,
                        BETA_REPLICA);
        var context =
                contextWithClaim(
                        memoryClaim("db", 0, 4096 - Samples.SECONDARY_MIB),
                        ALPHA_IN_MAINTENANCE,
                        serverInMaintenance(BETA, INCARNATION_1, false),
                        upServer(GAMMA, INCARNATION_1, 4096));

        assertThat(decideActions(pair, context, TICK))
                .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
    }

    @Test
    void rejectsTargetWithoutDiskCopy() {
        var mirroredVm =
                new Running(
                        vmWithMirroredDisk()
                                .withGrantedEpoch(EPOCH_8)
                                .withMirror(BETA_REPLICA)
                                .withUpToDateDisksOn(ALPHA),
                        ALPHA_REPLICA);
        var context =
                context(
                        ALPHA_IN_MAINTENANCE,
                        upServer(BETA, INCARNATION_1, MEMORY_MIB - 1),
                        upServer(GAMMA, INCARNATION_1, 8192, Samples.OLDER_QEMU));

        assertThat(decideActions(mirroredVm, context, TICK)).isEmpty();
    }

    /** The cluster view can lag, and may still show alpha as available. */
    @Test
    void rejectsCurrentServerAsTarget() {
        assertThat(
                        evacuationStatus(
                                RUNNING,
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(BETA, INCARNATION_1, MEMORY_MIB - 1)))
                .matches(status -> !status.inProgress());
    }

    @Test
    void omitsCurrentServerFromReasonForBlockedEvacuation() {
        assertThat(
                        evacuationStatus(
                                        RUNNING,
                                        ALPHA_IN_MAINTENANCE,
                                        upServer(BETA, INCARNATION_1, MEMORY_MIB - 1))
                                .reason())
                .contains("beta: only 1023 MiB")
                .doesNotContain("alpha:");
    }

    @Test
    void reportsBlockedWhenLockstepVmHasNoOtherServer() {
        assertThat(evacuationStatus(new Running(lockstepVm(), ALPHA_REPLICA), ALPHA_IN_MAINTENANCE))
                .matches(status -> !status.inProgress());
    }
}
