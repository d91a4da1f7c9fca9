package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.downServer;
import static dev.belay.decision.Samples.memoryClaim;
import static dev.belay.decision.Samples.unreachableServer;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.FencingProof;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.MemoryClaim;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which server a VM starts on, and when placement is retried if no server is eligible. */
class VmPlacementTest {
    /** A {@link Placement} takes three lists: the allowed, preferred and avoided servers. */
    private static final List<ServerName> NO_SERVERS = List.of();

    private static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        var decision = VmStateMachine.decide(state, context, input);
        assertThat(decision).isInstanceOf(Accepted.class);
        return applyEvents(state, ((Accepted<VmEvent, VmAction>) decision).events());
    }

    private static VmState createVm(Placement placement, ServerView... servers) {
        var spec = VmSpec.of(WEB, MEMORY_MIB).withPlacement(placement).withPriority(0);
        return stateAfter(
                VmEventHandler.INITIAL_STATE, context(servers), new VmInput.Create(spec, true));
    }

    /**
     * The VM's disk is a local file, which no other server can access.
     *
     * @param locationRecorded false to simulate an earlier Belay release, which did not record the
     *     disk's server
     */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void waitsForServerWithLocalDisk(boolean locationRecorded) {
        var vm =
                Vm.create(Samples.spec(WEB, DiskKind.LOCAL), DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(EPOCH_7);
        var started =
                locationRecorded
                        ? stateAfter(
                                new Starting(vm, ALPHA_REPLICA),
                                BOTH_SERVERS_UP,
                                new VmInput.ReplicaStarted(ALPHA_REPLICA, "pid 1", List.of()))
                        : new VmState.Running(vm, ALPHA_REPLICA);
        var failingOver =
                stateAfter(
                        started,
                        ONLY_BETA_UP,
                        new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()));
        var fenced =
                stateAfter(
                        failingOver,
                        ONLY_BETA_UP,
                        new VmInput.FenceProved(
                                ALPHA,
                                INCARNATION_2,
                                new FencingProof(FencingProof.Kind.AGENT, "powered off", NOW)));

        assertThat(fenced).isInstanceOf(Waiting.class);
        assertThat(VmExplanation.of(fenced, ONLY_BETA_UP.view()))
                .contains("beta: the VM's local disk is on alpha");
        assertPlacingOn(ALPHA, stateAfter(fenced, BOTH_SERVERS_UP, new VmInput.Tick()));
    }

    private static void assertPlacingOn(ServerName server, VmState state) {
        assertThat(state)
                .isInstanceOfSatisfying(
                        Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(server));
    }

    @Test
    void choosesPreferredServerEvenIfAnotherHasMoreCapacity() {
        var placement = new Placement(NO_SERVERS, List.of(BETA), NO_SERVERS);

        assertPlacingOn(
                BETA,
                createVm(
                        placement,
                        upServer(ALPHA, INCARNATION_2, 8192),
                        upServer(BETA, INCARNATION_1, 4096)));
    }

    @Test
    void choosesAvoidedServerOnlyAsLastResort() {
        var placement = new Placement(NO_SERVERS, NO_SERVERS, List.of(ALPHA));

        assertPlacingOn(
                BETA,
                createVm(
                        placement,
                        upServer(ALPHA, INCARNATION_2, 8192),
                        upServer(BETA, INCARNATION_1, 4096)));
        assertPlacingOn(
                ALPHA,
                createVm(
                        placement,
                        upServer(ALPHA, INCARNATION_2, 8192),
                        upServer(BETA, INCARNATION_1, MEMORY_MIB - 1)));
    }

    @Test
    void choosesMostFreeMemoryAndBreaksTiesByName() {
        assertPlacingOn(
                BETA,
                createVm(
                        Placement.ANYWHERE,
                        upServer(ALPHA, INCARNATION_2, 4096),
                        upServer(BETA, INCARNATION_1, 8192)));
        assertPlacingOn(
                ALPHA,
                createVm(
                        Placement.ANYWHERE,
                        upServer(BETA, INCARNATION_1, 4096),
                        upServer(ALPHA, INCARNATION_2, 4096)));
    }

    @Test
    void waitsWhileOnlyAllowedServerIsDown() {
        var placement = new Placement(List.of(BETA), NO_SERVERS, NO_SERVERS);

        assertThat(
                        createVm(
                                placement,
                                upServer(ALPHA, INCARNATION_2, 8192),
                                downServer(BETA, INCARNATION_1)))
                .isInstanceOf(Waiting.class);
    }

    @Test
    void skipsUnreachableServersAndExplainsWhy() {
        var servers =
                new ServerView[] {
                    unreachableServer(ALPHA, INCARNATION_2, false),
                    unreachableServer(BETA, INCARNATION_1, true)
                };
        var state = createVm(Placement.ANYWHERE, servers);

        assertThat(state).isInstanceOf(Waiting.class);
        assertThat(VmExplanation.of(state, context(servers).view()))
                .contains("alpha: not responding;")
                .contains("beta: not responding, and fencing is suspended");
    }

    /** If the VM retried immediately, it would ask the two full servers in a busy loop. */
    @Test
    void waitsAfterAllServersHaveRefused() {
        var placing =
                new Placing(
                        vmThatShouldRun(),
                        BETA,
                        List.of(new PlacementRefusal(ALPHA, "full", true)));

        assertThat(
                        stateAfter(
                                placing,
                                BOTH_SERVERS_UP,
                                new VmInput.ReservationRefused(
                                        BETA, EPOCH_8, RefusalReason.other("full"))))
                .isInstanceOfSatisfying(
                        Waiting.class,
                        waiting ->
                                assertThat(waiting.refusals())
                                        .extracting(PlacementRefusal::server)
                                        .containsExactly(ALPHA, BETA));
    }

    @ParameterizedTest
    @CsvSource({"0,2", "1,4", "4,32", "5,60", "40,60"})
    void retryDelayGrowsWithFailures(int failures, int seconds) {
        assertThat(
                        VmPendingActions.pendingActions(
                                new Waiting(
                                        vmThatShouldRun().withConsecutiveFailures(failures),
                                        List.of())))
                .contains(new VmAction.ScheduleBackOffEnd(Duration.ofSeconds(seconds), EPOCH_7));
    }

    /**
     * The list of refusals is written to the journal whenever it changes. A different order counts
     * as a change, so an unstable order would add an event on every retry.
     */
    @Test
    void refusalsDoNotDependOnOrderOfServersOrMemoryClaims() {
        var alpha = downServer(ALPHA, INCARNATION_2);
        var beta = upServer(BETA, INCARNATION_1, 4096);
        var app = memoryClaim("app", 10, 4096);
        var db = memoryClaim("db", 10, 4096);
        var tick = new VmInput.Tick();
        var state =
                stateAfter(
                        new Waiting(vmThatShouldRun(), List.of()),
                        contextOf(List.of(alpha, beta), List.of(app, db)),
                        tick);

        assertThat(
                        VmStateMachine.decide(
                                state, contextOf(List.of(beta, alpha), List.of(db, app)), tick))
                .isInstanceOf(Ignored.class);
    }

    private static VmDecisionContext contextOf(List<ServerView> servers, List<MemoryClaim> claims) {
        return new VmDecisionContext(
                NOW, "witness", new ClusterView(servers, Optional.empty(), claims));
    }
}
