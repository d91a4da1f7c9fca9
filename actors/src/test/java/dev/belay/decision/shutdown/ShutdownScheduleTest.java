package dev.belay.decision.shutdown;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.shutdown.ClusterShutdown.Participant;
import dev.belay.decision.shutdown.ClusterShutdown.Phase;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ShutdownScheduleTest {
    private static final Duration WITHIN = Duration.ofMinutes(5);
    private static final List<Present> VMS =
            List.of(vm("db"), vm("app", "db"), vm("web", "app"), vm("mail"));
    private static final ClusterShutdown BEGUN =
            after(
                    ClusterShutdown.NONE,
                    ClusterShutdown.NONE.beginRequest(WITHIN),
                    new ClusterShutdown.RememberVms(NOW, VMS.stream().map(Present::name).toList()),
                    report(ALPHA, false),
                    report(BETA, false));

    private static Present vm(String name, String... after) {
        return new VmState.Running(
                Vm.create(
                        VmSpec.of(new VmName(name), 64)
                                .withStartAfter(Stream.of(after).map(VmName::new).toList()),
                        DesiredState.RUNNING,
                        Epoch.NONE),
                Samples.ALPHA_REPLICA);
    }

    private static ClusterShutdown.Input report(ServerName node, boolean hasReturned) {
        return new ClusterShutdown.ReportParticipant(
                NOW, new Participant(node, "boot", hasReturned));
    }

    private static ClusterShutdown after(ClusterShutdown start, ClusterShutdown.Input... inputs) {
        var state = start;
        for (var input : inputs) {
            if (state.decide(NOW, input)
                    instanceof Decision.Accepted<ClusterShutdown.Event, Void> accepted) {
                state = state.apply(accepted.events().getFirst());
            }
        }
        return state;
    }

    private static ShutdownSchedule at(ClusterShutdown shutdown, int seconds) {
        return new ShutdownSchedule(shutdown, Duration.ofSeconds(seconds));
    }

    private static List<String> stoppingAt(int seconds, List<Present> vms) {
        return at(BEGUN, seconds).vmsToStop(vms).stream().map(vm -> vm.name().value()).toList();
    }

    @Test
    void dependencyStopsAfterItsDependentsOrWhenItsTimeBegins() {
        assertThat(stoppingAt(69, VMS)).containsExactly("web", "mail");
        assertThat(
                        stoppingAt(
                                1,
                                List.of(
                                        VMS.get(0),
                                        VMS.get(1),
                                        new VmState.Stopped(VMS.get(2).vm()))))
                .containsExactly("app");
        assertThat(stoppingAt(70, VMS)).containsExactly("app", "web", "mail");
        assertThat(stoppingAt(140, VMS)).contains("db");
        assertThat(at(BEGUN, 209).isKillDue()).isFalse();
        assertThat(at(BEGUN, 210).isKillDue()).isTrue();
        assertThat(stoppingAt(0, List.of(vm("db", "app"), vm("app", "db"))))
                .as("a cycle")
                .hasSize(2);
    }

    @Test
    void votersPowerOffLastButEveryNodeMeetsTheDeadline() {
        var poweringOff =
                after(BEGUN, new ClusterShutdown.AdvanceShutdown(NOW, Phase.POWERING_OFF));
        assertThat(at(BEGUN, 254).isPowerOffDue(false)).isFalse();
        assertThat(at(BEGUN, 255).isPowerOffDue(true)).isTrue();
        assertThat(at(poweringOff, 999).isPowerOffDue(false)).as("long afterward").isFalse();
        assertThat(
                        at(after(BEGUN, BEGUN.beginRequest(Duration.ofMinutes(1))), 50)
                                .isPowerOffDue(true))
                .as("shortened")
                .isTrue();
        assertThat(at(poweringOff, 9).isPowerOffDue(true)).isFalse();
        assertThat(at(poweringOff, 9).isPowerOffDue(false)).isTrue();
    }

    @Test
    void lateInputDoesNotUndoACancellation() {
        var canceled =
                after(
                        BEGUN,
                        new ClusterShutdown.CancelShutdown(NOW),
                        new ClusterShutdown.AdvanceShutdown(NOW, Phase.POWERING_OFF));
        assertThat(at(canceled, 260).isPowerOffDue(false)).isFalse();
    }

    @Test
    void onlyARequestMadeAfterTheCancellationBeginsAnotherShutdown() {
        var canceled = after(BEGUN, new ClusterShutdown.CancelShutdown(NOW));
        var ended = after(canceled, new ClusterShutdown.AdvanceShutdown(NOW, Phase.NONE));
        for (var state : List.of(canceled, ended)) {
            for (var earlier : List.of(ClusterShutdown.NONE, BEGUN)) {
                assertThat(state.decide(NOW, earlier.beginRequest(WITHIN)))
                        .isInstanceOf(Decision.Ignored.class);
            }
            assertThat(after(state, state.beginRequest(WITHIN)).keepsVmsStopped()).isTrue();
        }
    }

    @Test
    void lateCancellationDoesNotEndTheNextShutdown() {
        assertThat(after(BEGUN, new ClusterShutdown.CancelShutdown(NOW.minusSeconds(60))))
                .isEqualTo(BEGUN);
    }

    @Test
    void oneRebootIsNoProofOfPowerWhileOthersStillShutDown() {
        var oneBack = after(BEGUN, report(ALPHA, true));
        var wait = ShutdownSchedule.WAIT_FOR_OTHER_NODES;
        assertThat(at(BEGUN, 999).isPowerBack(_ -> true, wait)).isFalse();
        assertThat(at(oneBack, 200).isPowerBack(_ -> true, wait)).isFalse();
        assertThat(at(oneBack, 999).isPowerBack(ALPHA::equals, Duration.ZERO)).isFalse();
        assertThat(at(oneBack, 200).isPowerBack(ALPHA::equals, wait)).isTrue();
        assertThat(at(after(oneBack, report(BETA, true)), 20).isPowerBack(_ -> true, Duration.ZERO))
                .isTrue();
    }

    @Test
    void secondOutageBeforeTheVmsStartKeepsTheirList() {
        assertThat(after(BEGUN, BEGUN.beginRequest(WITHIN))).isEqualTo(BEGUN);
        var oneBack = after(BEGUN, report(ALPHA, true));
        var second = after(oneBack, oneBack.beginRequest(WITHIN));
        assertThat(second.participants()).isEmpty();
        assertThat(second.vms()).hasSize(4);
    }
}
