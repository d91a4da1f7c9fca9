package dev.belay.decision;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.JournalGuard;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests which guards each event carries, and which replica each command targets. A guard is a
 * precondition on a server's incarnation that the journal checks when it commits the event (safety
 * rule 3).
 */
class JournalGuardTest {
    private static final JournalGuard ALPHA_MAY_RUN_VMS =
            new JournalGuard.Grants(ALPHA, INCARNATION_2);
    private static final JournalGuard BETA_MAY_RUN_VMS =
            new JournalGuard.Grants(BETA, INCARNATION_1);

    @Test
    void grantEventsAreGuardedByIncarnationOfTargetServer() {
        assertThat(new VmEvent.StartGranted(NOW, ALPHA_REPLICA).guards())
                .containsExactly(ALPHA_MAY_RUN_VMS);
        assertThat(new VmEvent.PairGranted(NOW, ALPHA_REPLICA, BETA_REPLICA).guards())
                .containsExactly(BETA_MAY_RUN_VMS);
        assertThat(new VmEvent.LockstepReached(NOW, ALPHA_REPLICA, BETA_REPLICA).guards())
                .containsExactly(ALPHA_MAY_RUN_VMS, BETA_MAY_RUN_VMS);
        assertThat(new VmEvent.SoloGranted(NOW, BETA_REPLICA, ALPHA_REPLICA, "reason").guards())
                .containsExactly(BETA_MAY_RUN_VMS);
    }

    @Test
    void fencingAndAdmissionEventsCarryGuards() {
        assertThat(new ServerEvent.FencingBegan(NOW, ALPHA, INCARNATION_2, List.of()).guards())
                .containsExactly(new JournalGuard.Fences(ALPHA, INCARNATION_2));
        assertThat(new ServerEvent.ServerAdmitted(NOW, ServerStateMachineTest.SERVER).guards())
                .containsExactly(new JournalGuard.Admits(ALPHA, INCARNATION_2));
    }

    private static void assertTargets(ReplicaId replicaId, VmAction.ReplicaCommand command) {
        assertThat(command.replicaId()).as("%s", command).isEqualTo(replicaId);
    }

    @Test
    void commandCarriesIdOfReceivingReplica() {
        assertTargets(
                BETA_REPLICA,
                new VmAction.PrepareSecondary(
                        BETA_REPLICA,
                        ALPHA_REPLICA,
                        PairPurpose.LOCKSTEP,
                        Samples.LOCKSTEP_SPEC,
                        DiskHistory.NONE));
        assertTargets(BETA_REPLICA, new VmAction.AwaitSync(BETA_REPLICA, ALPHA_REPLICA));
        assertTargets(
                ALPHA_REPLICA,
                new VmAction.StartSync(ALPHA_REPLICA, BETA_REPLICA, Samples.PAIR_ADDRESS));
        assertTargets(BETA_REPLICA, new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
        assertTargets(
                ALPHA_REPLICA, new VmAction.ForceCheckpoint(ALPHA_REPLICA, BETA_REPLICA, true));
        assertTargets(ALPHA_REPLICA, new VmAction.SetIsos(ALPHA_REPLICA, List.of()));
    }
}
