package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests anti-affinity, start order and rebalancing, and how failure forecasts reflect them. */
class PlacementRulesTest {
    private static final VmName DB = new VmName("db");
    private static final VmSpec APP_DEPENDING_ON_DB = spec("app").withStartAfter(List.of(DB));

    private static VmSpec spec(String name) {
        return Samples.spec(new VmName(name), DiskKind.SHARED);
    }

    private static VmSpec antiAffinitySpec(String name, ServerName... preferred) {
        return spec(name)
                .withPlacement(
                        new Placement(
                                List.of(), List.of(preferred), List.of(), Optional.of("dns")));
    }

    private static Vm vmRequestedToRun(VmSpec spec) {
        return Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_7);
    }

    private static VmState.Present runningOn(ServerName server, VmSpec spec) {
        return new VmState.Running(
                vmRequestedToRun(spec), new ReplicaId(spec.name(), EPOCH_7, server, INCARNATION_1));
    }

    private static VmState stateAfter(VmState state, ClusterView view, VmInput input) {
        return VmStateMachine.decide(state, new VmDecisionContext(NOW, "witness", view), input)
                        instanceof Decision.Accepted<VmEvent, VmAction> accepted
                ? Samples.applyEvents(state, accepted.events())
                : state;
    }

    private static ClusterView viewWithDbOnAlpha(
            Incarnation alphaIncarnation, boolean isDbBooting) {
        return StartOrder.withRelatedVms(
                new ClusterView(
                        List.of(
                                Samples.upServer(ALPHA, alphaIncarnation, 4096),
                                Samples.upServer(BETA, INCARNATION_1, 4096))),
                List.of(runningOn(ALPHA, spec("db"))),
                _ -> isDbBooting,
                Set.of(DB));
    }

    @Test
    void antiAffinityOverridesPreferredServerButNeverPreventsStart() {
        var cluster =
                new ObservedClusterBuilder()
                        .withVms(
                                runningOn(ALPHA, antiAffinitySpec("a", BETA)),
                                runningOn(BETA, antiAffinitySpec("b")));
        assertThat(cluster.forecastLossOf(ALPHA).vmForecasts().getFirst().server()).contains(GAMMA);

        var forecast =
                cluster.withVms(runningOn(GAMMA, antiAffinitySpec("c")))
                        .forecastLossOf(ALPHA)
                        .vmForecasts()
                        .getFirst();
        assertThat(forecast.server()).contains(BETA);
        assertThat(forecast.explanation()).contains("belay spread");
    }

    /** {@code PriorityWaitElapsed} also signals that the wait for a dependency has timed out. */
    @Test
    void vmWaitsUntilDependencyHasBootedOrWaitTimesOut() {
        var waiting = new VmState.Waiting(vmRequestedToRun(APP_DEPENDING_ON_DB), List.of());

        assertThat(stateAfter(waiting, viewWithDbOnAlpha(INCARNATION_1, true), new VmInput.Tick()))
                .isEqualTo(waiting);
        assertThat(stateAfter(waiting, viewWithDbOnAlpha(INCARNATION_2, false), new VmInput.Tick()))
                .as("the dependency's server has rebooted")
                .isEqualTo(waiting);
        assertThat(stateAfter(waiting, viewWithDbOnAlpha(INCARNATION_1, false), new VmInput.Tick()))
                .isInstanceOf(VmState.Placing.class);
        assertThat(
                        stateAfter(
                                waiting,
                                viewWithDbOnAlpha(INCARNATION_1, true),
                                new VmInput.PriorityWaitElapsed(EPOCH_7)))
                .isInstanceOf(VmState.Placing.class);
    }

    @Test
    void failedStartTriesNextServerWithoutWaitingAgain() {
        var replicaId = new ReplicaId(APP_DEPENDING_ON_DB.name(), EPOCH_7, ALPHA, INCARNATION_1);

        var next =
                stateAfter(
                        new VmState.Starting(vmRequestedToRun(APP_DEPENDING_ON_DB), replicaId),
                        viewWithDbOnAlpha(INCARNATION_1, true),
                        new VmInput.ReplicaStartFailed(replicaId, "broken", true, true));

        assertThat(next)
                .isInstanceOfSatisfying(
                        VmState.Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(BETA));
    }

    @Test
    void lowerPriorityVmCannotTakeMemoryNeededByWaitingVm() {
        var claim =
                VmPriority.memoryClaim(
                        new VmState.Waiting(
                                vmRequestedToRun(APP_DEPENDING_ON_DB.withPriority(9)), List.of()),
                        Optional.empty());
        var view =
                new ClusterView(
                        List.of(Samples.upServer(BETA, INCARNATION_1, Samples.MEMORY_MIB)),
                        Optional.empty(),
                        claim.stream().toList());

        assertThat(
                        stateAfter(
                                new VmState.Waiting(vmRequestedToRun(spec("test")), List.of()),
                                view,
                                new VmInput.PriorityWaitElapsed(EPOCH_7)))
                .isInstanceOf(VmState.Waiting.class);
    }

    @Test
    void forecastMentionsWaitForDependency() {
        var forecasts =
                new ObservedClusterBuilder()
                        .withVms(
                                runningOn(ALPHA, APP_DEPENDING_ON_DB), runningOn(ALPHA, spec("db")))
                        .forecastLossOf(ALPHA)
                        .vmForecasts();

        assertThat(forecasts)
                .allMatch(forecast -> forecast.server().isPresent())
                .filteredOn(forecast -> forecast.explanation().contains("first waits"))
                .singleElement()
                .matches(forecast -> forecast.vm().equals(APP_DEPENDING_ON_DB.name()));
    }

    @Test
    void findsDependencyCycle() {
        var web = spec("web").withStartAfter(List.of(APP_DEPENDING_ON_DB.name()));

        assertThat(StartOrder.findCycle(web, Stream.of(APP_DEPENDING_ON_DB, spec("db")))).isEmpty();
        assertThat(
                        StartOrder.findCycle(
                                spec("db").withStartAfter(List.of(web.name())),
                                Stream.of(APP_DEPENDING_ON_DB, web)))
                .contains(List.of(DB, web.name(), APP_DEPENDING_ON_DB.name(), DB));
    }

    @Test
    void rebalancingFixesAntiAffinityFirstAndConverges() {
        var before =
                new ObservedClusterBuilder()
                        .withVms(
                                runningOn(ALPHA, spec("db")),
                                runningOn(ALPHA, antiAffinitySpec("a", GAMMA)),
                                runningOn(ALPHA, antiAffinitySpec("b")))
                        .build();
        var after =
                new ObservedClusterBuilder()
                        .withVms(
                                runningOn(BETA, spec("db")),
                                runningOn(GAMMA, antiAffinitySpec("a", GAMMA)),
                                runningOn(ALPHA, antiAffinitySpec("b")))
                        .build();

        assertThat(RebalancePlanner.antiAffinityConcern(before)).isPresent();
        assertThat(RebalancePlanner.propose(before.vms(), before.view(), NOW))
                .map(migration -> migration.vm() + " to " + migration.to())
                .containsExactly("a to gamma", "db to beta");
        assertThat(RebalancePlanner.antiAffinityConcern(after)).isEmpty();
        assertThat(RebalancePlanner.propose(after.vms(), after.view(), NOW)).isEmpty();
    }
}
