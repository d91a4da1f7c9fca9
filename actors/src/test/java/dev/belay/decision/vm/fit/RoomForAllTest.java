package dev.belay.decision.vm.fit;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.view;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.ClusterView.Shortage;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Whether all VMs of one server find room elsewhere when it fails. */
class RoomForAllTest {
    private static final Present DB = onAlpha("db", 2048, 10);
    private static final Present WEB = onAlpha("web", 1024, 0);
    private static final Present MAIL = onAlpha("mail", 1536, 0);

    private static Present onAlpha(String name, int memoryMiB, int priority) {
        var spec = VmSpec.of(new VmName(name), memoryMiB).withPriority(priority);
        var vm = Vm.created(spec, Desired.RUNNING, Epoch.NONE).at(E7);
        return new Running(vm, new RunRight(spec.name(), E7, ALPHA, I2));
    }

    private static ClusterView seen(List<Present> vms, ServerView... others) {
        var servers = new java.util.ArrayList<>(List.of(others));
        servers.add(view(ALPHA, I2, 0));
        var view = context(servers.toArray(ServerView[]::new)).view();
        return view.with(RoomForAll.shortages(view, vms));
    }

    @Test
    void theLastOnesByPriorityAreToldWhoTakesTheRoomAndWhatIsMissing() {
        var view = seen(List.of(WEB, MAIL, DB), view(BETA, I1, 4096));

        assertThat(view.shortages())
                .containsOnlyKeys(WEB.vm().spec().name())
                .containsValue(new Shortage(List.of(new VmName("db"), new VmName("mail")), 0, 512));
        assertThat(Explanation.protection(DB, view)).isEqualTo(Protection.PROTECTED);
        assertThat(Explanation.protection(WEB, view)).isEqualTo(Protection.DEGRADED);
        assertThat(Explanation.of(WEB, view))
                .contains("If alpha fails", "for db and mail,", "512 MiB short");
    }

    @Test
    void severalServersTogetherMayHaveRoomForAll() {
        assertThat(
                        seen(List.of(WEB, MAIL, DB), view(BETA, I1, 2048), view(GAMMA, I1, 3072))
                                .shortages())
                .isEmpty();
    }

    @Test
    void oneThatFitsNowhereTakesNoRoomAndIsToldWhyByItself() {
        var huge = onAlpha("huge", 8000, 99);
        var view = seen(List.of(huge, WEB), view(BETA, I1, 1024));

        assertThat(view.shortages()).isEmpty();
        assertThat(Explanation.of(huge, view)).contains("beta: only 1024 MiB");
        assertThat(Explanation.protection(WEB, view)).isEqualTo(Protection.PROTECTED);
    }

    @Test
    void vmsOfOtherServersDoNotCount() {
        var other =
                new Running(
                        onAlpha("other", 4096, 50).vm(),
                        new RunRight(new VmName("other"), E7, GAMMA, I1));

        assertThat(seen(List.of(WEB, other), view(BETA, I1, 4096), view(GAMMA, I1, 0)).shortages())
                .isEmpty();
    }
}
