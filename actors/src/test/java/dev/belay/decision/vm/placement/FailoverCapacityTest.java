package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.upServer;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.ClusterView.Shortage;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the check that all VMs of a failed server would fit on the remaining servers. */
class FailoverCapacityTest {
    private static final Present DB = runningOnAlpha("db", 2048, 10);
    private static final Present WEB = runningOnAlpha("web", 1024, 0);
    private static final Present MAIL = runningOnAlpha("mail", 1536, 0);

    private static Present runningOnAlpha(String name, int memoryMiB, int priority) {
        var spec = VmSpec.of(new VmName(name), memoryMiB).withPriority(priority);
        var vm = Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_7);
        return new Running(vm, new ReplicaId(spec.name(), EPOCH_7, ALPHA, INCARNATION_2));
    }

    private static ClusterView viewAfterCapacityCheck(
            List<Present> vms, ServerView... otherServers) {
        var servers = new java.util.ArrayList<>(List.of(otherServers));
        servers.add(upServer(ALPHA, INCARNATION_2, 0));
        var view = context(servers.toArray(ServerView[]::new)).view();
        return view.withShortages(FailoverCapacity.shortages(view, vms));
    }

    @Test
    void lowestPriorityVmIsDegradedWhenMemoryIsShort() {
        var view =
                viewAfterCapacityCheck(List.of(WEB, MAIL, DB), upServer(BETA, INCARNATION_1, 4096));

        assertThat(view.shortages())
                .containsOnlyKeys(WEB.vm().spec().name())
                .containsValue(new Shortage(List.of(new VmName("db"), new VmName("mail")), 0, 512));
        assertThat(VmExplanation.protection(DB, view)).isEqualTo(Protection.PROTECTED);
        assertThat(VmExplanation.protection(WEB, view)).isEqualTo(Protection.DEGRADED);
        assertThat(VmExplanation.of(WEB, view))
                .contains("If alpha fails", "for db and mail,", "512 MiB short");
    }

    @Test
    void combinesCapacityOfSeveralServers() {
        assertThat(
                        viewAfterCapacityCheck(
                                        List.of(WEB, MAIL, DB),
                                        upServer(BETA, INCARNATION_1, 2048),
                                        upServer(GAMMA, INCARNATION_1, 3072))
                                .shortages())
                .isEmpty();
    }

    @Test
    void vmThatFitsNowhereConsumesNoCapacity() {
        var hugeVm = runningOnAlpha("huge", 8000, 99);
        var view =
                viewAfterCapacityCheck(List.of(hugeVm, WEB), upServer(BETA, INCARNATION_1, 1024));

        assertThat(view.shortages()).isEmpty();
        assertThat(VmExplanation.of(hugeVm, view)).contains("beta: only 1024 MiB");
        assertThat(VmExplanation.protection(WEB, view)).isEqualTo(Protection.PROTECTED);
    }

    @Test
    void ignoresVmsThatRunOnOtherServers() {
        var vmOnGamma =
                new Running(
                        runningOnAlpha("other", 4096, 50).vm(),
                        new ReplicaId(new VmName("other"), EPOCH_7, GAMMA, INCARNATION_1));

        assertThat(
                        viewAfterCapacityCheck(
                                        List.of(WEB, vmOnGamma),
                                        upServer(BETA, INCARNATION_1, 4096),
                                        upServer(GAMMA, INCARNATION_1, 0))
                                .shortages())
                .isEmpty();
    }
}
