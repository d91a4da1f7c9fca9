package dev.belay.decision.vm.words;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.EMPTYING_ALPHA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.right;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.wanted;
import static dev.belay.decision.Samples.wantedInFailover;
import static dev.belay.decision.server.ServerLifeTest.FENCED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Failover;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.server.ServerLifeTest;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.Desired;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** What is told of a VM in each state while alpha is to be empty. */
class DepartureTest {
    private static final RunRight THERE = right(E7, BETA, I1);
    private static final RunRight SECOND_HERE = right(E8, ALPHA, I2);

    private static List<Departure> of(ServerState.Known server, Present... vms) {
        return Departure.of(
                server,
                new ServerState.Maintenance(AT, false),
                List.of(vms),
                EMPTYING_ALPHA.view());
    }

    static Stream<Arguments> here() {
        var two = paired().at(E8);
        var unwanted = vm(Desired.STOPPED);
        return Stream.of(
                Arguments.of(
                        new VmState.Pairing(paired(), RIGHT, BETA, List.of()),
                        "reserving memory on server beta for the migration"),
                Arguments.of(
                        new VmState.Copying(two, RIGHT, SECONDARY, CopyStage.DISKS, 0),
                        "live-migrating to server beta"),
                Arguments.of(
                        new VmState.Copying(two, THERE, SECOND_HERE, CopyStage.DISKS, 0),
                        "stopping its secondary on this server"),
                Arguments.of(
                        new VmState.Lockstep(two, RIGHT, SECONDARY),
                        "switching over to server beta"),
                Arguments.of(
                        new VmState.Lockstep(two, THERE, SECOND_HERE),
                        "stopping its secondary on this server"),
                Arguments.of(
                        new VmState.GoingSolo(two, RIGHT, SECONDARY),
                        "recovering from the loss of its other server"),
                Arguments.of(new VmState.Starting(wanted(), RIGHT), "starting up"),
                Arguments.of(
                        new VmState.Stopping(wanted(), RIGHT, false, true),
                        "shutting down to restart on another server"),
                Arguments.of(new VmState.Stopping(unwanted, RIGHT, false, false), "shutting down"),
                Arguments.of(
                        new VmState.BackingOff(wanted(), RIGHT, Duration.ofSeconds(1)),
                        "failed, waiting to retry"),
                Arguments.of(
                        new VmState.FailingOver(wantedInFailover(), RIGHT),
                        "failing over because this server is down"),
                Arguments.of(
                        new VmState.Stopped(unwanted.giveUp(RIGHT)),
                        "stopping its previous instance on this server"));
    }

    @ParameterizedTest
    @MethodSource("here")
    void whatIsHereLeavesByItself(Present state, String why) {
        assertThat(of(FENCED, state)).containsExactly(new Departure(WEB, true, why));
    }

    static Stream<Present> elsewhere() {
        var vm = wantedInFailover();
        var ofBeta =
                wanted().failingOver(
                                new Failover(
                                        1,
                                        "server beta is lost",
                                        BETA,
                                        Optional.empty(),
                                        AT,
                                        Optional.empty(),
                                        List.of()));
        return Stream.of(
                new VmState.Stopped(vm(Desired.STOPPED)),
                new VmState.Running(vm, THERE),
                new VmState.Running(vm.mirroredBy(right(E8, GAMMA, I1)), THERE),
                new VmState.FailingOver(ofBeta, THERE),
                new VmState.Pairing(vm, THERE, ALPHA, List.of()),
                new VmState.Copying(vm, THERE, SECONDARY, CopyStage.DISKS, 0),
                new VmState.Lockstep(vm, THERE, SECONDARY),
                new VmState.GoingSolo(vm, THERE, SECONDARY),
                new VmState.Stopping(vm, THERE, true, false),
                new VmState.Waiting(wanted(), List.of()),
                new VmState.Waiting(paired().giveUp(SECONDARY), List.of()));
    }

    @ParameterizedTest
    @MethodSource("elsewhere")
    void whatIsElsewhereIsNotTold(Present state) {
        assertThat(of(FENCED, state)).isEmpty();
    }

    @Test
    void whatIsStillKeptIsToldOncePerVmAndInTheirOrder() {
        var kept = new Reservation(E7, MEMORY);
        var first = new VmName("a");
        var last = new VmName("z");
        var live = ServerLifeTest.live(Map.of(last, kept, WEB, kept, first, kept));

        assertThat(of(live, new VmState.Starting(wanted(), RIGHT)))
                .containsExactly(
                        new Departure(first, true, "releasing its reserved memory"),
                        new Departure(WEB, true, "starting up"),
                        new Departure(last, true, "releasing its reserved memory"));
    }

    @Test
    void oneThatGetsItsSecondCopyFromAThirdServerDoesNotMissThisOne() {
        var refused = List.of(new Refusal(ALPHA, ServerExplanation.maintained(ALPHA), true));
        var vm = paired().at(E8).pursuing(0, refused);
        var third = right(E8, GAMMA, I1);

        assertThat(Departure.unprotected(ALPHA, List.of(new VmState.Running(vm, THERE))))
                .containsExactly(WEB);
        assertThat(
                        Departure.unprotected(
                                ALPHA,
                                List.of(new VmState.Copying(vm, THERE, third, CopyStage.DISKS, 0))))
                .isEmpty();
    }
}
