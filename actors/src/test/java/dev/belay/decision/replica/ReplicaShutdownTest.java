package dev.belay.decision.replica;

import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests a server's handling of disk faults while a mirrored guest shuts down. */
class ReplicaShutdownTest {
    private static final VmInput MIRROR_LOST =
            new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "a write failed");
    private static final VmAction.ReplicaCommand QUERY =
            new VmAction.CheckRunning(ALPHA_REPLICA, ProtectionLevel.COMPONENT);

    private ReplicaState state =
            new ReplicaState(
                    WEB,
                    EPOCH_8,
                    new ReplicaState.Running(
                            ALPHA_REPLICA,
                            "pid 1",
                            Optional.empty(),
                            new ReplicaState.Primary(BETA_REPLICA)));

    private List<ReplicaCommand> apply(ReplicaInput input) {
        var transition =
                ReplicaStateMachine.decide(
                        state, new ReplicaContext(true, true, Optional.empty()), input);
        state = transition.state();
        return transition.commands();
    }

    private List<ReplicaCommand> receive(VmAction.ReplicaCommand command) {
        return apply(new ReplicaInput.CommandReceived(command));
    }

    @Test
    void lostMirrorIsReportedUntilTheGuestHasLeftIt() {
        receive(new VmAction.StopReplica(ALPHA_REPLICA, false));

        assertThat(apply(new ReplicaInput.ProblemDetected(ALPHA_REPLICA, MIRROR_LOST)))
                .containsExactly(new NotifyEntity(MIRROR_LOST));
        assertThat(receive(new VmAction.StopReplica(ALPHA_REPLICA, false))).isEmpty();
        assertThat(receive(QUERY)).containsExactly(new NotifyEntity(MIRROR_LOST));
        assertThat(receive(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)))
                .containsExactly(new ReplicaCommand.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
        apply(new ReplicaInput.WentSolo(ALPHA_REPLICA, BETA_REPLICA, List.of()));

        assertThat(receive(QUERY)).isEmpty();
        assertThat(apply(new ReplicaInput.StopCompleted(ALPHA_REPLICA, Optional.empty())))
                .containsExactly(
                        new NotifyEntity(
                                new VmInput.ReplicaGone(
                                        ALPHA_REPLICA,
                                        VmInput.Cause.STOPPED,
                                        "stopped on request")));
    }

    @Test
    void failedAttemptToLeaveTheMirrorIsReported() {
        receive(new VmAction.StopReplica(ALPHA_REPLICA, false));
        receive(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
        assertThat(receive(QUERY)).isEmpty();

        apply(new ReplicaInput.GoSoloFailed(ALPHA_REPLICA, BETA_REPLICA, "no lease"));

        assertThat(receive(QUERY))
                .singleElement()
                .isInstanceOfSatisfying(
                        NotifyEntity.class,
                        sent -> assertThat(sent.report()).isInstanceOf(VmInput.PeerLost.class));
    }

    @Test
    void guestSwitchesDisksUntilItIsKilled() {
        var borrow = new VmAction.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA);
        receive(new VmAction.StopReplica(ALPHA_REPLICA, false));

        assertThat(receive(borrow))
                .containsExactly(new ReplicaCommand.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA));
        apply(new ReplicaInput.DiskBorrowingFailed(ALPHA_REPLICA, BETA_REPLICA, "timeout"));

        assertThat(receive(new VmAction.StopReplica(ALPHA_REPLICA, true)))
                .containsExactly(new ReplicaCommand.Terminate(ALPHA_REPLICA, true));
        assertThat(receive(borrow)).isEmpty();
    }
}
