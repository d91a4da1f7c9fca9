package dev.belay.decision.vm.fit;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.claim;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.copied;
import static dev.belay.decision.Samples.maintained;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.view;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.Claim;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerLifeTest;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.words.Departure;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Whether a VM that is to leave alpha has somewhere to go: it is not ended for the hope of it. */
class RefugeTest {
    private static final Running RUNNING = new Running(wanted(), RIGHT);
    private static final ServerView NO_ALPHA = maintained(ALPHA, I2, true);
    private static final VmInput TICK = new VmInput.Tick();

    private static List<VmAction> actions(VmState state, Context now, VmInput input) {
        return VmLife.decide(state, now, input) instanceof Accepted<VmEvent, VmAction> accepted
                ? accepted.actions()
                : List.of();
    }

    private static Context claimed(Claim claim, ServerView... servers) {
        return new Context(
                AT, "witness", new ClusterView(List.of(servers), Optional.empty(), List.of(claim)));
    }

    private static Departure departure(Running state, ServerView... servers) {
        return Departure.of(
                        ServerLifeTest.FENCED,
                        new ServerState.Maintenance(AT, true),
                        List.of(state),
                        context(servers).view())
                .getFirst();
    }

    @Test
    void roomIsFreeWhenThoseWhoWaitCannotHaveIt() {
        for (var claim : List.of(claim("refused", 10, 4096, BETA), claim("too-big", 10, 4097))) {
            assertThat(
                            actions(
                                    RUNNING,
                                    claimed(
                                            claim,
                                            NO_ALPHA,
                                            view(BETA, I1, 4096, Samples.OTHER_QEMU)),
                                    TICK))
                    .as("%s", claim)
                    .containsExactly(new VmAction.StopReplica(RIGHT, false));
        }
    }

    @Test
    void whatItClaimsItselfIsNotInItsWay() {
        var stopping = new Stopping(wanted(), RIGHT, false, true);
        var own = VmPriority.claim(stopping, Optional.empty()).orElseThrow();
        var now = claimed(own, NO_ALPHA, view(BETA, I1, MEMORY));

        assertThat(actions(stopping, now, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, "")))
                .contains(new VmAction.Reserve(BETA, E8, MEMORY));
    }

    @Test
    void aThirdServerWithRoomForTheSecondCopyAndForAllWhoWaitIsEnough() {
        var pair = new Lockstep(paired().at(E8).newestOn(ALPHA, BETA), RIGHT, SECONDARY);
        var now =
                claimed(
                        claim("db", 0, 4096 - 2 * MEMORY),
                        NO_ALPHA,
                        maintained(BETA, I1, false),
                        view(GAMMA, I1, 4096));

        assertThat(actions(pair, now, TICK)).contains(new VmAction.GoSolo(RIGHT, SECONDARY));
    }

    @Test
    void aServerWithoutItsDisksIsNone() {
        var mirrored = new Running(copied().at(E8).mirroredBy(SECONDARY).newestOn(ALPHA), RIGHT);
        var now =
                context(
                        NO_ALPHA,
                        view(BETA, I1, MEMORY - 1),
                        view(GAMMA, I1, 8192, Samples.OTHER_QEMU));

        assertThat(actions(mirrored, now, TICK)).isEmpty();
    }

    /** The view may not know of the maintenance yet. */
    @Test
    void itsOwnServerIsNone() {
        assertThat(departure(RUNNING, view(ALPHA, I2, 8192), view(BETA, I1, MEMORY - 1)))
                .matches(stays -> !stays.moves());
    }

    @Test
    void whyThereIsNoneIsSaidOfTheOtherServers() {
        assertThat(departure(RUNNING, NO_ALPHA, view(BETA, I1, MEMORY - 1)).why())
                .contains("beta: only 1023 MiB")
                .doesNotContain("alpha:");
    }

    @Test
    void withoutAnotherServerNoSecondCopyIsWaitedFor() {
        assertThat(departure(new Running(paired(), RIGHT), NO_ALPHA))
                .matches(stays -> !stays.moves());
    }
}
