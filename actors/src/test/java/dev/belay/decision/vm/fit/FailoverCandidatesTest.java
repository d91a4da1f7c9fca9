package dev.belay.decision.vm.fit;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.QEMU;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.copied;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.view;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.fit.FailoverCandidates.Candidate;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.life.VmPending;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which VMs a server may have to take, and what comes of what it lacks for them. */
class FailoverCandidatesTest {
    private static final Present RUNNING = new Running(wanted(), RIGHT);
    private static final ServerView WITHOUT_BRIDGE =
            new ServerView(
                    BETA,
                    I1,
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
                    Map.of(WEB, "This server has no bridge 'br7'."));

    private static List<VmName> candidates(dev.belay.model.ServerName server, Present... vms) {
        return FailoverCandidates.of(server, List.of(vms)).stream()
                .map(candidate -> candidate.vm().name())
                .toList();
    }

    private static Present sharing(VmName name, boolean runs) {
        var vm =
                Vm.created(Samples.spec(name, DiskKind.SHARED), Desired.RUNNING, Epoch.NONE).at(E7);
        return runs
                ? new Running(vm, new RunRight(name, E7, ALPHA, I2))
                : new Waiting(vm, List.of());
    }

    @Test
    void aServerLooksAtWhatRunsElsewhereAndCouldComeToIt() {
        assertThat(candidates(BETA, RUNNING)).containsExactly(WEB);
        assertThat(candidates(ALPHA, RUNNING)).isEmpty();
        assertThat(candidates(ALPHA, new BackingOff(wanted(), RIGHT, Duration.ofSeconds(1))))
                .containsExactly(WEB);
        assertThat(candidates(BETA, new VmState.Stopped(Samples.vm(Desired.STOPPED)))).isEmpty();
        assertThat(candidates(BETA, new Running(copied().newestOn(ALPHA), RIGHT)))
                .as("its disks are not there")
                .isEmpty();
        assertThat(
                        candidates(
                                BETA,
                                new VmState.Lockstep(
                                        paired().at(E8).newestOn(ALPHA, BETA), RIGHT, SECONDARY)))
                .as("it has it already")
                .isEmpty();
    }

    @Test
    void aDiskThatAnotherVmHasIsToldWithItsName() {
        var first = sharing(new VmName("first"), true);
        var second = sharing(new VmName("second"), false);

        assertThat(FailoverCandidates.of(BETA, List.of(first, second)))
                .filteredOn(candidate -> candidate.vm().name().value().equals("second"))
                .flatExtracting(Candidate::taken)
                .singleElement()
                .asString()
                .contains("VM 'first'", "already using the file");
        assertThat(FailoverCandidates.of(BETA, List.of(first, second)))
                .filteredOn(candidate -> candidate.vm().name().value().equals("first"))
                .flatExtracting(Candidate::taken)
                .isEmpty();
    }

    @Test
    void whatTheOnlyOtherServerLacksIsNamedAndNotCalledProtected() {
        var now = context(view(ALPHA, I2, 4096), WITHOUT_BRIDGE);

        assertThat(Explanation.protection(RUNNING, now.view())).isEqualTo(Protection.DEGRADED);
        assertThat(Explanation.of(RUNNING, now.view()))
                .contains("beta: This server has no bridge 'br7'");
    }

    @Test
    void itIsNotStartedWhereSomethingIsMissing() {
        var now = context(view(ALPHA, I2, MEMORY), WITHOUT_BRIDGE);

        assertThat(VmLife.decide(new Waiting(wanted(), List.of()), now, new VmInput.Tick()))
                .isInstanceOfSatisfying(
                        Decision.Accepted.class,
                        accepted ->
                                assertThat(accepted.actions())
                                        .isEqualTo(
                                                List.of(new VmAction.Reserve(ALPHA, E8, MEMORY))));
    }

    /** It would give it back, and be asked again: two events a second for as long as that lasts. */
    @Test
    void aServerThatStartedAnewIsNotAskedToKeepMemoryForWhatRanBefore() {
        var keep = new VmAction.Reserve(ALPHA, E7, MEMORY);

        assertThat(VmPending.pending(RUNNING, context(view(ALPHA, I2, 0))::view)).contains(keep);
        assertThat(VmPending.pending(RUNNING, context(view(ALPHA, Samples.I3, 0))::view))
                .doesNotContain(keep)
                .contains(new VmAction.AskStanding(ALPHA, I2));
    }

    @Test
    void whyItFailedIsToldUntilItStartsAgain() {
        VmState failed =
                VmHistory.apply(RUNNING, new VmEvent.StartFailed(AT, RIGHT, "no base.img", true));
        failed =
                VmHistory.apply(failed, new VmEvent.BackOffBegan(AT, RIGHT, Duration.ofSeconds(2)));
        assertThat(Explanation.of(failed, context().view()))
                .contains("Failed on server alpha", "no base.img", " 2 s");

        var waiting = VmHistory.apply(failed, new VmEvent.NoServerFound(AT, List.of()));
        assertThat(Explanation.of(waiting, context().view()))
                .endsWith("Last failure: no base.img.");
        assertThat(
                        Explanation.of(
                                VmHistory.apply(waiting, new VmEvent.RightGranted(AT, RIGHT)),
                                context().view()))
                .doesNotContain("no base.img");
    }
}
