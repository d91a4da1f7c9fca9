package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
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
import dev.belay.model.RunRight;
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
    private static final VmSpec APP = spec("app").withAfter(List.of(DB));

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
        return Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).with(E7);
    }

    private static VmState.Present runningOn(ServerName server, VmSpec spec) {
        return new VmState.Running(
                vmRequestedToRun(spec), new RunRight(spec.name(), E7, server, I1));
    }

    private static VmState decide(VmState state, ClusterView view, VmInput input) {
        return VmStateMachine.decide(state, new VmDecisionContext(AT, "witness", view), input)
                        instanceof Decision.Accepted<VmEvent, VmAction> accepted
                ? Samples.applyEvents(state, accepted.events())
                : state;
    }

    private static ClusterView viewWithDb(Incarnation alphaIncarnation, boolean isBooting) {
        return StartOrder.withRelatedVms(
                new ClusterView(
                        List.of(
                                Samples.upServer(ALPHA, alphaIncarnation, 4096),
                                Samples.upServer(BETA, I1, 4096))),
                List.of(runningOn(ALPHA, spec("db"))),
                _ -> isBooting,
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

    @Test
    void vmWaitsUntilDependencyHasBootedOrWaitTimesOut() {
        var waiting = new VmState.Waiting(vmRequestedToRun(APP), List.of());

        assertThat(decide(waiting, viewWithDb(I1, true), new VmInput.Tick())).isEqualTo(waiting);
        assertThat(decide(waiting, viewWithDb(I2, false), new VmInput.Tick()))
                .as("the dependency's server has rebooted")
                .isEqualTo(waiting);
        assertThat(decide(waiting, viewWithDb(I1, false), new VmInput.Tick()))
                .isInstanceOf(VmState.Placing.class);
        assertThat(decide(waiting, viewWithDb(I1, true), new VmInput.PriorityWaitElapsed(E7)))
                .isInstanceOf(VmState.Placing.class);
    }

    @Test
    void failedStartTriesNextServerWithoutWaitingAgain() {
        var runRight = new RunRight(APP.name(), E7, ALPHA, I1);

        var next =
                decide(
                        new VmState.Starting(vmRequestedToRun(APP), runRight),
                        viewWithDb(I1, true),
                        new VmInput.ReplicaStartFailed(runRight, "broken", true, true));

        assertThat(next)
                .isInstanceOfSatisfying(
                        VmState.Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(BETA));
    }

    @Test
    void lowerPriorityVmCannotTakeMemoryNeededByWaitingVm() {
        var claim =
                VmPriority.memoryClaim(
                        new VmState.Waiting(vmRequestedToRun(APP.withPriority(9)), List.of()),
                        Optional.empty());
        var view =
                new ClusterView(
                        List.of(Samples.upServer(BETA, I1, Samples.MEMORY_MIB)),
                        Optional.empty(),
                        claim.stream().toList());

        assertThat(
                        decide(
                                new VmState.Waiting(vmRequestedToRun(spec("test")), List.of()),
                                view,
                                new VmInput.PriorityWaitElapsed(E7)))
                .isInstanceOf(VmState.Waiting.class);
    }

    @Test
    void forecastMentionsWaitForDependency() {
        var forecasts =
                new ObservedClusterBuilder()
                        .withVms(runningOn(ALPHA, APP), runningOn(ALPHA, spec("db")))
                        .forecastLossOf(ALPHA)
                        .vmForecasts();

        assertThat(forecasts)
                .allMatch(forecast -> forecast.server().isPresent())
                .filteredOn(forecast -> forecast.explanation().contains("first waits"))
                .singleElement()
                .matches(forecast -> forecast.vm().equals(APP.name()));
    }

    @Test
    void findsDependencyCycle() {
        var web = spec("web").withAfter(List.of(APP.name()));

        assertThat(StartOrder.findCycle(web, Stream.of(APP, spec("db")))).isEmpty();
        assertThat(
                        StartOrder.findCycle(
                                spec("db").withAfter(List.of(web.name())), Stream.of(APP, web)))
                .contains(List.of(DB, web.name(), APP.name(), DB));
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
        assertThat(RebalancePlanner.propose(before.vms(), before.view(), AT))
                .map(migration -> migration.vm() + " to " + migration.to())
                .containsExactly("a to gamma", "db to beta");
        assertThat(RebalancePlanner.antiAffinityConcern(after)).isEmpty();
        assertThat(RebalancePlanner.propose(after.vms(), after.view(), AT)).isEmpty();
    }
}
