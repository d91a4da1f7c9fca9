package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.QEMU;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.FailoverCandidates.Candidate;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests which VMs could fail over to a server, and what happens if that server lacks a prerequisite
 * such as a bridge.
 */
class FailoverCandidatesTest {
    private static final Present RUNNING_ON_ALPHA = new Running(vmThatShouldRun(), ALPHA_REPLICA);
    private static final ServerView BETA_WITHOUT_BRIDGE =
            new ServerView(
                    BETA,
                    INCARNATION_1,
                    true,
                    true,
                    false,
                    false,
                    false,
                    4096,
                    8192,
                    Optional.empty(),
                    Optional.of(QEMU),
                    List.of(),
                    Map.of(WEB, StartReport.blockedBy("This server has no bridge 'br7'.")));

    private static List<VmName> vmsThatCouldFailOverTo(
            dev.belay.model.ServerName server, Present... vms) {
        return FailoverCandidates.of(server, List.of(vms)).stream()
                .map(candidate -> candidate.spec().name())
                .toList();
    }

    private static Present vmWithSharedDisk(VmName name, boolean running) {
        var vm =
                Vm.create(Samples.spec(name, DiskKind.SHARED), DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(EPOCH_7);
        return running
                ? new Running(vm, new ReplicaId(name, EPOCH_7, ALPHA, INCARNATION_2))
                : new Waiting(vm, List.of());
    }

    @Test
    void listsVmsThatCouldFailOverToServer() {
        assertThat(vmsThatCouldFailOverTo(BETA, RUNNING_ON_ALPHA)).containsExactly(WEB);
        assertThat(vmsThatCouldFailOverTo(ALPHA, RUNNING_ON_ALPHA)).isEmpty();
        assertThat(
                        vmsThatCouldFailOverTo(
                                ALPHA,
                                new BackingOff(
                                        vmThatShouldRun(), ALPHA_REPLICA, Duration.ofSeconds(1))))
                .containsExactly(WEB);
        assertThat(
                        vmsThatCouldFailOverTo(
                                BETA, new VmState.Stopped(Samples.vm(DesiredState.STOPPED))))
                .isEmpty();
        assertThat(
                        vmsThatCouldFailOverTo(
                                BETA,
                                new Running(
                                        vmWithMirroredDisk().withUpToDateDisksOn(ALPHA),
                                        ALPHA_REPLICA)))
                .as("beta has no copy of the disks")
                .isEmpty();
        assertThat(
                        vmsThatCouldFailOverTo(
                                BETA,
                                new VmState.Lockstep(
                                        lockstepVm()
                                                .withGrantedEpoch(EPOCH_8)
                                                .withUpToDateDisksOn(ALPHA, BETA),
                                        ALPHA_REPLICA,
                                        BETA_REPLICA)))
                .as("beta already runs the secondary")
                .isEmpty();
    }

    @Test
    void diskConflictMessageNamesVmThatUsesFile() {
        var runningVm = vmWithSharedDisk(new VmName("first"), true);
        var waitingVm = vmWithSharedDisk(new VmName("second"), false);

        assertThat(FailoverCandidates.of(BETA, List.of(runningVm, waitingVm)))
                .filteredOn(candidate -> candidate.spec().name().value().equals("second"))
                .flatExtracting(Candidate::diskConflicts)
                .singleElement()
                .asString()
                .contains("VM 'first'", "already using the file");
        assertThat(FailoverCandidates.of(BETA, List.of(runningVm, waitingVm)))
                .filteredOn(candidate -> candidate.spec().name().value().equals("first"))
                .flatExtracting(Candidate::diskConflicts)
                .isEmpty();
    }

    @Test
    void vmIsDegradedWhenFailoverTargetLacksPrerequisite() {
        var context = context(upServer(ALPHA, INCARNATION_2, 4096), BETA_WITHOUT_BRIDGE);

        assertThat(VmExplanation.protection(RUNNING_ON_ALPHA, context.view()))
                .isEqualTo(Protection.DEGRADED);
        assertThat(VmExplanation.of(RUNNING_ON_ALPHA, context.view()))
                .contains("beta: This server has no bridge 'br7'");
    }

    @Test
    void skipsServerWithMissingPrerequisite() {
        var context = context(upServer(ALPHA, INCARNATION_2, MEMORY_MIB), BETA_WITHOUT_BRIDGE);

        assertThat(
                        VmStateMachine.decide(
                                new Waiting(vmThatShouldRun(), List.of()),
                                context,
                                new VmInput.Tick()))
                .isInstanceOfSatisfying(
                        Decision.Accepted.class,
                        accepted ->
                                assertThat(accepted.actions())
                                        .isEqualTo(
                                                List.of(
                                                        new VmAction.Reserve(
                                                                ALPHA, EPOCH_8, MEMORY_MIB))));
    }

    /**
     * A server gets a new incarnation number after a reboot or fencing. If the VM kept renewing a
     * memory reservation from the old incarnation, the server would reserve and release that memory
     * in an endless loop.
     */
    @Test
    void doesNotRenewReservationOnNewIncarnation() {
        var reserve = new VmAction.Reserve(ALPHA, EPOCH_7, MEMORY_MIB);

        assertThat(
                        VmPendingActions.pendingActions(
                                RUNNING_ON_ALPHA, context(upServer(ALPHA, INCARNATION_2, 0))::view))
                .contains(reserve);
        assertThat(
                        VmPendingActions.pendingActions(
                                RUNNING_ON_ALPHA,
                                context(upServer(ALPHA, Samples.INCARNATION_3, 0))::view))
                .doesNotContain(reserve)
                .contains(new VmAction.CheckIncarnation(ALPHA, INCARNATION_2));
    }

    @Test
    void reportsLastFailureUntilNextStart() {
        VmState backingOff =
                VmEventHandler.apply(
                        RUNNING_ON_ALPHA,
                        new VmEvent.StartFailed(NOW, ALPHA_REPLICA, "no base.img", true));
        backingOff =
                VmEventHandler.apply(
                        backingOff,
                        new VmEvent.BackOffBegan(NOW, ALPHA_REPLICA, Duration.ofSeconds(2)));
        assertThat(VmExplanation.of(backingOff, context().view()))
                .contains("Failed on server alpha", "no base.img", " 2 s");

        var waiting = VmEventHandler.apply(backingOff, new VmEvent.NoServerFound(NOW, List.of()));
        assertThat(VmExplanation.of(waiting, context().view()))
                .endsWith("Last failure: no base.img.");
        assertThat(
                        VmExplanation.of(
                                VmEventHandler.apply(
                                        waiting, new VmEvent.StartGranted(NOW, ALPHA_REPLICA)),
                                context().view()))
                .doesNotContain("no base.img");
    }
}
