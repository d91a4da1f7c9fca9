package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.afterOnBeta;
import static dev.belay.decision.Samples.alphaFenced;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.FencingProof;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class PendingChangesTest {
    private static final NicSpec NIC = new NicSpec("br0", "52:54:00:00:00:01", Optional.empty());
    private static final VmSpec SPEC = Samples.SPEC.withNics(List.of(NIC));
    private static final VmSpec LARGER = SPEC.withCpus(8);
    private static final Present RUNNING =
            new VmState.Running(
                    Vm.create(SPEC, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_7),
                    ALPHA_REPLICA);
    private static final Present PENDING = change(RUNNING, LARGER);
    private static final VmInput GONE =
            new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, "");

    private static Present change(Present state, VmSpec spec) {
        return after(state, new VmInput.ChangeOrDefer(spec, state.vm().requestedSpec()));
    }

    private static Present after(Present state, VmInput... inputs) {
        var result = state;
        for (var input : inputs) {
            result = (Present) afterOnBeta(result, input);
        }
        return result;
    }

    private static String rejection(Present state, VmInput input) {
        return ((Decision.Rejected<?, ?>)
                        VmStateMachine.decide(state, Samples.BOTH_SERVERS_UP, input))
                .message();
    }

    @Test
    void appliesLiveSettingsAndDefersHardware() {
        var changed = change(RUNNING, LARGER.withTags(List.of("prod")));

        assertThat(changed.spec()).isEqualTo(SPEC.withTags(List.of("prod")));
        assertThat(changed.vm().requestedSpec()).isEqualTo(LARGER.withTags(List.of("prod")));
    }

    @Test
    void healthCheckWaitsOnlyForDeviceThatItNeeds() {
        var agent =
                Optional.of(
                        new HealthCheck(
                                HealthCheck.Type.AGENT,
                                Optional.empty(),
                                Optional.empty(),
                                60,
                                300,
                                true,
                                3));
        var tcp = Optional.of(Samples.SSH_CHECK);
        var secondNic = new NicSpec("br1", "52:54:00:00:00:02", Optional.empty());

        for (var requested :
                List.of(
                        SPEC.withGuestAgent(true).withHealthCheck(agent),
                        SPEC.withNics(List.of(NIC, secondNic)).withHealthCheck(tcp))) {
            var changed = change(RUNNING, requested);

            assertThat(changed.spec()).isEqualTo(SPEC);
            assertThat(after(changed, new VmInput.Stop(false), GONE).spec()).isEqualTo(requested);
        }
        assertThat(change(RUNNING, LARGER.withHealthCheck(tcp)).spec())
                .isEqualTo(SPEC.withHealthCheck(tcp));
    }

    @Test
    void failoverKeepsRunningHardwareEvenIfVmIsEditedMeanwhile() {
        var placing = after(PENDING, alphaFenced(FencingProof.Kind.LEASE));
        var edited = change(new VmState.Waiting(placing.vm(), List.of()), LARGER.withPriority(7));

        assertThat(placing).isInstanceOf(VmState.Placing.class);
        assertThat(placing.spec()).isEqualTo(SPEC);
        assertThat(edited.spec()).isEqualTo(SPEC.withPriority(7));
        assertThat(edited.vm().requestedSpec()).isEqualTo(LARGER.withPriority(7));
    }

    @Test
    void crashKeepsRunningHardware() {
        var crashed =
                after(
                        PENDING,
                        new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.DIED, ""),
                        new VmInput.Tick());

        assertThat(crashed.spec()).isEqualTo(SPEC);
    }

    @Test
    void stopAppliesChangeOnlyOnceGuestIsGone() {
        var stopping = after(PENDING, new VmInput.Stop(false));
        var stopped = after(stopping, GONE);

        assertThat(stopping.spec()).isEqualTo(SPEC);
        assertThat(stopped).isInstanceOf(VmState.Stopped.class);
        assertThat(stopped.spec()).isEqualTo(LARGER);
        assertThat(stopped.vm().pendingChange()).isEmpty();
    }

    @Test
    void rebootAppliesChange() {
        var restarting = after(PENDING, new VmInput.Stop(false), new VmInput.Start(), GONE);

        assertThat(restarting).isInstanceOf(VmState.Placing.class);
        assertThat(restarting.spec()).isEqualTo(LARGER);
        assertThat(restarting.vm().pendingChange()).isEmpty();
    }

    @Test
    void rebootOnHealthyServerReservesMemoryForNewHardware() {
        var stopping = after(PENDING, new VmInput.Stop(false), new VmInput.Start());

        var decision =
                (Decision.Accepted<VmEvent, VmAction>)
                        VmStateMachine.decide(stopping, Samples.BOTH_SERVERS_UP, GONE);

        var restarting = (Present) Samples.applyEvents(stopping, decision.events());
        assertThat(restarting).isInstanceOf(VmState.Placing.class);
        assertThat(restarting.spec()).isEqualTo(LARGER);
    }

    @Test
    void clusterShutdownKeepsRunningHardware() {
        var stopped = after(PENDING, new VmInput.KeepHardware(new VmInput.Stop(false)), GONE);
        var resumed = after(stopped, new VmInput.KeepHardware(new VmInput.Start()));

        assertThat(stopped).isInstanceOf(VmState.Stopped.class);
        assertThat(resumed).isInstanceOf(VmState.Placing.class);
        assertThat(resumed.spec()).isEqualTo(SPEC);
        assertThat(resumed.vm().requestedSpec()).isEqualTo(LARGER);
        assertThat(after(stopped, new VmInput.Start()).spec()).isEqualTo(LARGER);
    }

    @Test
    void returningToRunningHardwareEndsPendingChange() {
        assertThat(change(PENDING, SPEC)).isEqualTo(RUNNING);
    }

    @Test
    void rejectsWhatWouldOverwritePendingChange() {
        assertThat(rejection(PENDING, new VmInput.ChangeOrDefer(SPEC.withPriority(1), SPEC)))
                .contains("someone else");
        assertThat(rejection(PENDING, new VmInput.Revert(SPEC, SPEC))).contains("pending changes");
    }

    @Test
    void levelMustSuitPendingHardwareAndCarriesOver() {
        var mirrored = Samples.MIRROR_SPEC.withNics(List.of(NIC));
        var running =
                new VmState.Running(
                        Vm.create(mirrored, DesiredState.RUNNING, Epoch.NONE)
                                .withGrantedEpoch(EPOCH_7),
                        ALPHA_REPLICA);
        var withVhost =
                mirrored.withNics(
                        List.of(
                                new NicSpec(
                                        "br0",
                                        NIC.mac(),
                                        Optional.empty(),
                                        NicModel.VIRTIO,
                                        true)));
        var pending = change(running, withVhost);

        assertThat(rejection(pending, new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM)))
                .contains("vhost");
        assertThat(
                        after(pending, new VmInput.SetProtectionLevel(ProtectionLevel.COMPONENT))
                                .vm()
                                .requestedSpec())
                .isEqualTo(withVhost.withLevel(ProtectionLevel.COMPONENT));
    }

    @Test
    void nicMovesOnBothLockstepReplicasButNotOnLaterOnes() {
        var spec = Samples.LOCKSTEP_SPEC.withNics(List.of(NIC));
        var nics = List.of(NIC.withConnection("br1", Optional.of(20)));
        var vm = Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_8);
        var moved =
                change(
                        new VmState.Lockstep(vm, ALPHA_REPLICA, BETA_REPLICA),
                        spec.withNics(nics).withCpus(8));
        var later = Samples.replicaId(EPOCH_8.next(), Samples.BETA, Samples.INCARNATION_1);

        assertThat(moved.spec()).isEqualTo(spec.withNics(nics));
        assertThat(VmPendingActions.pendingActions(moved))
                .contains(
                        new VmAction.ReconnectNics(ALPHA_REPLICA, nics),
                        new VmAction.ReconnectNics(BETA_REPLICA, nics));
        assertThat(PendingChanges.pendingActions(new VmState.Running(moved.vm(), later))).isEmpty();
    }

    @Test
    void nicDoesNotMoveDuringMigration() {
        var migrating =
                new VmState.Syncing(
                        RUNNING.vm(), ALPHA_REPLICA, BETA_REPLICA, SyncStage.MIGRATION, 0);
        var moved = SPEC.withNics(List.of(NIC.withConnection("br1", Optional.empty())));

        assertThat(rejection(migrating, new VmInput.ChangeOrDefer(moved, SPEC)))
                .contains("migrating");
    }
}
