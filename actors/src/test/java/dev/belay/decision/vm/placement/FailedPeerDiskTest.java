package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.serverInMaintenance;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.HEALTHY_BETA;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.LOCKSTEP;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.MIRRORED;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.TICK;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.stateAfter;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.withComponents;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests a VM whose mirror or secondary is on a disk that has failed. */
class FailedPeerDiskTest {
    private static final Component FAILED_DISK =
            new Component(Kind.DISK, "/srv", Health.FAILED, "it is read-only");

    @Test
    void idleVmLeavesPeerWhoseDiskHasFailed() {
        var alpha = upServer(ALPHA, INCARNATION_2, 8192);
        var beta = withComponents(HEALTHY_BETA, FAILED_DISK);

        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            assertThat(stateAfter(pair, context(alpha, beta), TICK))
                    .isInstanceOfSatisfying(
                            GoingSolo.class,
                            s -> assertThat(s.vm().upToDateServers()).containsExactly(ALPHA));
            var bothFailed = context(withComponents(alpha, FAILED_DISK), beta);
            assertThat(VmStateMachine.decide(pair, bothFailed, TICK))
                    .as("neither copy is the better one")
                    .isInstanceOf(Ignored.class);
            assertThat(VmExplanation.protection(pair, bothFailed.view()))
                    .isEqualTo(VmExplanation.Protection.DEGRADED);
            assertThat(VmExplanation.of(pair, bothFailed.view()))
                    .contains("second copy, on server beta, has failed");
            var badDrive = new Component(Kind.DRIVE, "/dev/sda", Health.DEGRADED, "sectors: 1");
            assertThat(
                            VmStateMachine.decide(
                                    pair, context(withComponents(alpha, badDrive), beta), TICK))
                    .as("the peer may still serve the sectors that the VM's drive loses")
                    .isInstanceOf(Ignored.class);
        }
    }

    @Test
    void peerWithUnusableFilesIsKeptUntilPrimaryDiskWorks() {
        var alpha = upServer(ALPHA, INCARNATION_2, 8192);
        var report = new VmInput.DiskFailed(BETA_REPLICA, "data", "it was mounted again");

        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            var failed = context(withComponents(alpha, FAILED_DISK), HEALTHY_BETA);
            assertThat(VmStateMachine.decide(pair, failed, report)).isInstanceOf(Ignored.class);

            var repaired = context(withComponents(alpha, FAILED_DISK.onProbation()), HEALTHY_BETA);
            assertThat(((GoingSolo) stateAfter(pair, repaired, report)).winner())
                    .isEqualTo(ALPHA_REPLICA);
        }
    }

    @Test
    void unmountingEitherOfTwoFailedDisksOutdatesNoCopy() {
        var context =
                context(
                        withComponents(upServer(ALPHA, INCARNATION_2, 8192), FAILED_DISK),
                        withComponents(HEALTHY_BETA, FAILED_DISK));
        var unlinked = new CopyCheck(1, CopyVerdict.UNLINKED, "disk 'data' was deleted");
        var damaged = new CopyCheck(1, CopyVerdict.DAMAGED, "disk 'data' was emptied");

        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            for (var replica : List.of(ALPHA_REPLICA, BETA_REPLICA)) {
                assertThat(copiesAfter(pair, context, replica, unlinked))
                        .containsExactly(ALPHA, BETA);
                assertThat(copiesAfter(pair, context, replica, damaged))
                        .hasSize(1)
                        .doesNotContain(replica.server());
            }
        }
    }

    private static Set<ServerName> copiesAfter(
            VmState state, VmDecisionContext context, ReplicaId replica, CopyCheck check) {
        var report = new VmInput.CopyChecked(replica, 1, check);
        return ((VmState.Present) stateAfter(state, context, report)).vm().upToDateServers();
    }

    @Test
    void secondaryOnFailedDiskGetsNoPlannedHandOver() {
        var badDrive = new Component(Kind.DRIVE, "/dev/sda", Health.DEGRADED, "sectors: 1");
        var alpha = withComponents(serverInMaintenance(ALPHA, INCARNATION_2, false), badDrive);
        var context = context(alpha, withComponents(HEALTHY_BETA, FAILED_DISK));

        assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
        assertThat(
                        VmStateMachine.decide(
                                LOCKSTEP,
                                context,
                                new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, true)))
                .isInstanceOf(Ignored.class);
        assertThat(VmStateMachine.decide(LOCKSTEP, context, new VmInput.Switchover()).toString())
                .contains("the disk of its secondary's server, beta, has failed");
        assertThat(
                        VmEvacuationStatus.of(
                                ServerStateMachineTest.FENCED,
                                alpha.maintenance().orElseThrow(),
                                List.of(LOCKSTEP),
                                context.view()))
                .singleElement()
                .asString()
                .contains("Repair that disk");
        assertThat(VmStateMachine.decide(LOCKSTEP, context, new VmInput.Migrate(BETA)).toString())
                .contains("to server beta: its disk has failed");
    }

    @Test
    void evacuationUsesThirdServerInsteadOfSecondaryOnFailedDisk() {
        var context =
                context(
                        serverInMaintenance(ALPHA, INCARNATION_2, false),
                        withComponents(HEALTHY_BETA, FAILED_DISK),
                        upServer(GAMMA, INCARNATION_1, 8192));

        assertThat(EvacuationPolicy.replicaToKeepIfPairMustSplit(LOCKSTEP, context.view()))
                .contains(ALPHA_REPLICA);
    }

    @Test
    void guestWithDeletedFileDoesNotMoveToFailedDisk() {
        var context =
                context(
                        upServer(ALPHA, INCARNATION_2, 8192),
                        withComponents(HEALTHY_BETA, FAILED_DISK));
        var unlinked = new CopyCheck(1, CopyVerdict.UNLINKED, "disk 'data' was deleted");

        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            assertThat(copiesAfter(pair, context, ALPHA_REPLICA, unlinked))
                    .containsExactly(ALPHA, BETA);
        }
    }

    /** No open file works any more, so the guest has to restart, from the repaired copy. */
    @Test
    void restartsOnMirrorThatIsRepairedFirst() {
        var context =
                context(
                        withComponents(upServer(ALPHA, INCARNATION_2, 8192), FAILED_DISK),
                        HEALTHY_BETA);

        var borrowing =
                stateAfter(MIRRORED, context, new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));
        var report = new VmInput.DiskFailed(BETA_REPLICA, "data", "it was mounted again");

        assertThat(stateAfter(borrowing, context, report))
                .isInstanceOfSatisfying(
                        VmState.Stopping.class,
                        s -> assertThat(s.vm().upToDateServers()).containsExactly(BETA));
    }
}
