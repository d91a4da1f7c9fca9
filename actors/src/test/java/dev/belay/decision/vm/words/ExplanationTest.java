package dev.belay.decision.vm.words;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.DISARMING;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.NOBODY;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.copied;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.silent;
import static dev.belay.decision.Samples.view;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Samples;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.cluster.Votes;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** What an operator reads of a VM: where it stands, and what can be done. */
class ExplanationTest {
    private static String of(VmState state, Context now) {
        return Explanation.of(state, now.view());
    }

    static Stream<Arguments> states() {
        var two = paired().at(E8).newestOn(ALPHA, BETA);
        return Stream.of(
                Arguments.of(VmHistory.NEW, "Absent", Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.Stopped(vm(Desired.STOPPED)),
                        "Stopped",
                        Protection.UNPROTECTED),
                Arguments.of(new Waiting(wanted(), List.of()), "Waiting", Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.Placing(wanted(), ALPHA, List.of()),
                        "Starting",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.Starting(wanted(), RIGHT), "Starting", Protection.UNPROTECTED),
                Arguments.of(new Running(wanted(), RIGHT), "Running", Protection.PROTECTED),
                Arguments.of(new Running(paired(), RIGHT), "Running", Protection.DEGRADED),
                Arguments.of(
                        new VmState.Pairing(paired(), RIGHT, BETA, List.of()),
                        "Running",
                        Protection.DEGRADED),
                Arguments.of(
                        new VmState.Copying(two, RIGHT, SECONDARY, CopyStage.DISKS, 0),
                        "Raising",
                        Protection.SYNCING),
                Arguments.of(
                        new VmState.Lockstep(two, RIGHT, SECONDARY),
                        "Lockstep",
                        Protection.PROTECTED),
                Arguments.of(
                        new VmState.GoingSolo(two, RIGHT, SECONDARY),
                        "GoingSolo",
                        Protection.DEGRADED),
                Arguments.of(
                        new Stopping(wanted(), RIGHT, false, false),
                        "Stopping",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new FailingOver(wanted(), RIGHT), "FailingOver", Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.BackingOff(wanted(), RIGHT, Duration.ofSeconds(1)),
                        "BackingOff",
                        Protection.UNPROTECTED));
    }

    @ParameterizedTest
    @MethodSource("states")
    void eachStateHasItsNameAndSaysWhetherTheNextFailureIsCovered(
            VmState state, String name, Protection protection) {
        assertThat(Explanation.name(state)).isEqualTo(name);
        assertThat(Explanation.protection(state, BOTH.view())).isEqualTo(protection);
    }

    @Test
    void whatWaitsToBeStartedTellsItsPlaceInTheQueue() {
        var starting = new VmState.Starting(wanted(), RIGHT);

        assertThat(of(starting, BOTH)).isEqualTo("Starting on server alpha.");
        var outlook = new Outlook(Map.of(WEB, 3), Map.of());
        assertThat(Explanation.of(starting, BOTH.view().with(outlook)))
                .contains("Queued", "alpha", "position 3");
    }

    @ParameterizedTest
    @CsvSource({
        "PT5S, About a minute",
        "PT3M40S, About 4 minutes until",
        "PT1H50M, About 110 minutes until",
        "PT5H20M, About 5 hours until"
    })
    void aCopyTellsHowLongItTakes(Duration left, String said) {
        var two = paired().at(E8).newestOn(ALPHA, BETA);
        var view = BOTH.view().with(new Outlook(Map.of(), Map.of(WEB, left)));

        assertThat(
                        Explanation.of(
                                new VmState.Copying(two, RIGHT, SECONDARY, CopyStage.DISKS, 7),
                                view))
                .contains("7%. " + said)
                .endsWith(" until the VM is protected.");
        assertThat(
                        Explanation.of(
                                new VmState.Copying(two, RIGHT, SECONDARY, CopyStage.MIGRATION, 7),
                                view))
                .endsWith(" until the migration completes.");
    }

    @Test
    void aStopThatIsOnlyAskedForCanBeHurried() {
        var hurry = "belay vm reboot web --kill";
        assertThat(
                        of(
                                new Stopping(
                                        wanted().desiring(Desired.STOPPED, false),
                                        RIGHT,
                                        false,
                                        false),
                                BOTH))
                .contains("belay vm stop web --kill");

        assertThat(of(new Stopping(wanted(), RIGHT, false, false), BOTH)).contains(hurry);
        assertThat(of(new Stopping(wanted(), RIGHT, true, false), BOTH)).doesNotContain(hurry);
    }

    @Test
    void whoseServerIsLostStartsElsewhereUnlessItsDisksAreOnlyThere() {
        assertThat(of(new FailingOver(wanted(), RIGHT), BOTH))
                .contains("alpha is down", "will restart on another server");
        assertThat(of(new FailingOver(paired(), RIGHT), BOTH))
                .contains("alpha is down", "no other server has up-to-date disks");
    }

    @Test
    void whatShallNotRunAgainIsNotSaidToStartElsewhere() {
        assertThat(of(new FailingOver(vm(Desired.STOPPED), RIGHT), BOTH))
                .contains("will not restart", "marked as stopped")
                .doesNotContain("another server");
        assertThat(of(new FailingOver(wanted().desiring(Desired.STOPPED, true), RIGHT), BOTH))
                .contains("will be deleted");
    }

    @Test
    void whatWasOnlyLastKnownIsNotCalledProtected() {
        var two = paired().at(E8).newestOn(ALPHA, BETA);
        var beta = view(BETA, I1, 4096);
        for (var alpha : List.of(silent(ALPHA, I2, false), view(ALPHA, Samples.I3, 4096))) {
            for (var state :
                    List.of(
                            new Running(wanted(), RIGHT),
                            new VmState.Lockstep(two, RIGHT, SECONDARY))) {
                var now = context(alpha, beta);

                assertThat(Explanation.protection(state, now.view()))
                        .isEqualTo(Protection.DEGRADED);
                assertThat(of(state, now)).startsWith("Last seen running");
                assertThat(Explanation.isOnlyLastKnown(state, now.view())).isTrue();
                assertThat(
                                Explanation.isOnlyLastKnown(
                                        state, context(view(ALPHA, I2, 4096), beta).view()))
                        .isFalse();
            }
        }
    }

    @Test
    void whoseServerDoesNotAnswerIsToldWhetherItIsWaitedFor() {
        var silent = context(silent(ALPHA, I2, false), view(BETA, I1, 4096));
        var disarmed = new ClusterView(silent.view().servers(), Optional.of(DISARMING), List.of());
        var running = new Running(wanted(), RIGHT);

        assertThat(of(running, silent)).contains("will be fenced", "fail over");
        assertThat(of(new Running(copied(), RIGHT), silent)).contains("must wait");
        assertThat(Explanation.of(running, disarmed)).contains("disarmed until");
    }

    /** Another server has room and disks, and could not start it all the same. */
    @Test
    void whereNoVoteCanBeSparedTheNextFailureIsNotCovered() {
        var witness = new ServerName("witness");
        var running = new Running(wanted(), RIGHT);
        for (var silent : List.of(List.<ServerName>of(), List.of(witness))) {
            var view = BOTH.view().with(new Votes(List.of(ALPHA, BETA, witness), silent));
            assertThat(Explanation.protection(running, view))
                    .isEqualTo(silent.isEmpty() ? Protection.PROTECTED : Protection.DEGRADED);
            assertThat(Explanation.of(running, view).contains("witness is not responding"))
                    .isEqualTo(!silent.isEmpty());
        }
    }

    @Test
    void whatOtherServersLackForItIsNamed() {
        var full = List.of(new Refusal(BETA, "its disk is full.", true));

        assertThat(of(new Running(paired().pursuing(0, full), RIGHT), BOTH))
                .contains("2048 MiB", "(beta: its disk is full)");
        assertThat(of(new Running(copied().pursuing(0, full), RIGHT), BOTH))
                .contains("mirror the disks (beta: its disk is full)");
    }

    @Test
    void aClusterWithoutServersIsNotTakenForAFullOne() {
        var waiting = new Waiting(wanted(), List.of());
        var running = new Running(wanted(), RIGHT);
        var alpha = view(ALPHA, I2, 4096);

        assertThat(of(waiting, NOBODY)).contains("first server");
        assertThat(of(waiting, BOTH)).doesNotContain("first server");
        assertThat(of(running, context(alpha))).contains("there is no other server");
        assertThat(of(running, context(alpha, view(BETA, I1, 1))))
                .contains("no other server can take over");
    }

    @Test
    void aLocalDiskIsToldToPinIt() {
        var vm = Vm.created(Samples.spec(WEB, DiskKind.LOCAL), Desired.RUNNING, Epoch.NONE).at(E7);

        assertThat(of(new Running(vm.newestOn(ALPHA), RIGHT), BOTH)).contains("local disk pins");
    }

    @Test
    void aReasonCanStandByItself() {
        assertThat(ServerExplanation.asSentence("it is full")).isEqualTo("It is full.");
    }
}
