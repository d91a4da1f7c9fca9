package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.ONLY_BETA;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.claim;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.down;
import static dev.belay.decision.Samples.silent;
import static dev.belay.decision.Samples.view;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Proof;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.Claim;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.Placement;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which server a VM is to start on, and when it looks again after it found none. */
class VmPlacementTest {
    private static final List<ServerName> NONE = List.of();

    private static VmState hear(VmState state, Context now, VmInput input) {
        var decision = VmLife.decide(state, now, input);
        assertThat(decision).isInstanceOf(Accepted.class);
        return after(state, ((Accepted<VmEvent, VmAction>) decision).events());
    }

    private static VmState created(Placement wish, ServerView... servers) {
        var spec = VmSpec.of(WEB, MEMORY).withPlacement(wish).withPriority(0);
        return hear(VmHistory.NEW, context(servers), new VmInput.Create(spec, true));
    }

    /**
     * What lies at the same path elsewhere is another disk.
     *
     * @param known whether its state says where that is, which those of an earlier Belay do not
     */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void itWaitsForTheServerWithItsLocalDisk(boolean known) {
        var vm = Vm.created(Samples.spec(WEB, DiskKind.LOCAL), Desired.RUNNING, Epoch.NONE).at(E7);
        var started =
                known
                        ? hear(
                                new Starting(vm, RIGHT),
                                BOTH,
                                new VmInput.ReplicaStarted(RIGHT, "pid 1", List.of()))
                        : new VmState.Running(vm, RIGHT);
        var lost = hear(started, ONLY_BETA, new VmInput.ServerLost(ALPHA, I2, List.of()));
        var proved =
                hear(
                        lost,
                        ONLY_BETA,
                        new VmInput.FenceProved(
                                ALPHA, I2, new Proof(Proof.Kind.LEASE, "over", AT)));

        assertThat(proved).isInstanceOf(Waiting.class);
        assertThat(Explanation.of(proved, ONLY_BETA.view()))
                .contains("beta: the VM's local disk is on alpha");
        assertAsks(ALPHA, hear(proved, BOTH, new VmInput.Tick()));
    }

    private static void assertAsks(ServerName server, VmState state) {
        assertThat(state)
                .isInstanceOfSatisfying(
                        Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(server));
    }

    @Test
    void aPreferredServerIsAskedThoughAnotherOneHasMoreRoom() {
        var wish = new Placement(NONE, List.of(BETA), NONE);

        assertAsks(BETA, created(wish, view(ALPHA, I2, 8192), view(BETA, I1, 4096)));
    }

    @Test
    void anAvoidedServerIsAskedOnlyWhenNoOtherOneHasRoom() {
        var wish = new Placement(NONE, NONE, List.of(ALPHA));

        assertAsks(BETA, created(wish, view(ALPHA, I2, 8192), view(BETA, I1, 4096)));
        assertAsks(ALPHA, created(wish, view(ALPHA, I2, 8192), view(BETA, I1, MEMORY - 1)));
    }

    @Test
    void withoutAWishTheOneWithMostRoomIsAskedAndThenTheFirstByName() {
        assertAsks(BETA, created(Placement.ANYWHERE, view(ALPHA, I2, 4096), view(BETA, I1, 8192)));
        assertAsks(ALPHA, created(Placement.ANYWHERE, view(BETA, I1, 4096), view(ALPHA, I2, 4096)));
    }

    @Test
    void itWaitsForTheServersThatItMayRunOn() {
        var wish = new Placement(List.of(BETA), NONE, NONE);

        assertThat(created(wish, view(ALPHA, I2, 8192), down(BETA, I1)))
                .isInstanceOf(Waiting.class);
    }

    @Test
    void whoDoesNotAnswerIsNotAskedAndWhyItIsNotFencedIsSaid() {
        var servers = new ServerView[] {silent(ALPHA, I2, false), silent(BETA, I1, true)};
        var state = created(Placement.ANYWHERE, servers);

        assertThat(state).isInstanceOf(Waiting.class);
        assertThat(Explanation.of(state, context(servers).view()))
                .contains("alpha: not responding;")
                .contains("beta: not responding, and fencing is suspended");
    }

    /** Or two that refuse would be asked in turn, without a pause. */
    @Test
    void whoRefusedIsNotAskedAgainBecauseTheNextOneRefusesToo() {
        var placing = new Placing(wanted(), BETA, List.of(new Refusal(ALPHA, "full", true)));

        assertThat(hear(placing, BOTH, new VmInput.ReservationRefused(BETA, E8, "full")))
                .isInstanceOfSatisfying(
                        Waiting.class,
                        waiting ->
                                assertThat(waiting.refusals())
                                        .extracting(Refusal::server)
                                        .containsExactly(ALPHA, BETA));
    }

    @ParameterizedTest
    @CsvSource({"0,2", "1,4", "4,32", "5,60", "40,60"})
    void theMoreOftenItFailedTheLaterItLooksAgain(int failures, int seconds) {
        assertThat(VmPending.pending(new Waiting(wanted().failed(failures), List.of())))
                .contains(new VmAction.WakeAfter(Duration.ofSeconds(seconds), E7));
    }

    /** Or the journal would get a new event at each look. */
    @Test
    void whyItWaitsIsTheSameInWhateverOrderServersAndClaimsAreSeen() {
        var alpha = down(ALPHA, I2);
        var beta = view(BETA, I1, 4096);
        var app = claim("app", 10, 4096);
        var db = claim("db", 10, 4096);
        var tick = new VmInput.Tick();
        var state =
                hear(
                        new Waiting(wanted(), List.of()),
                        seen(List.of(alpha, beta), List.of(app, db)),
                        tick);

        assertThat(VmLife.decide(state, seen(List.of(beta, alpha), List.of(db, app)), tick))
                .isInstanceOf(Ignored.class);
    }

    private static Context seen(List<ServerView> servers, List<Claim> claims) {
        return new Context(AT, "witness", new ClusterView(servers, Optional.empty(), claims));
    }
}
