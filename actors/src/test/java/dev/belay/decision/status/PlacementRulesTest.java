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
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.fit.VmPriority;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.Placement;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Anti-affinity, start order and spreading, and how what-if predicts them. */
class PlacementRulesTest {
    private static final VmName DB = new VmName("db");
    private static final VmSpec APP = spec("app").withAfter(List.of(DB));

    private static VmSpec spec(String name) {
        return Samples.spec(new VmName(name), DiskKind.SHARED);
    }

    private static VmSpec dns(String name, ServerName... prefer) {
        return spec(name)
                .withPlacement(
                        new Placement(List.of(), List.of(prefer), List.of(), Optional.of("dns")));
    }

    private static Vm wanted(VmSpec spec) {
        return Vm.created(spec, Desired.RUNNING, Epoch.NONE).at(E7);
    }

    private static VmState.Present on(ServerName server, VmSpec spec) {
        return new VmState.Running(wanted(spec), new RunRight(spec.name(), E7, server, I1));
    }

    private static VmState decide(VmState state, ClusterView view, VmInput input) {
        return VmLife.decide(state, new Context(AT, "witness", view), input)
                        instanceof Decision.Accepted<VmEvent, VmAction> accepted
                ? Samples.after(state, accepted.events())
                : state;
    }

    private static ClusterView withDb(Incarnation ofAlpha, boolean isBooting) {
        return StartOrder.withRelated(
                new ClusterView(
                        List.of(Samples.view(ALPHA, ofAlpha, 4096), Samples.view(BETA, I1, 4096))),
                List.of(on(ALPHA, spec("db"))),
                _ -> isBooting,
                Set.of(DB));
    }

    @Test
    void stayingApartOutranksAPreferenceButNeverKeepsAVmDown() {
        var two = new Sights().with(on(ALPHA, dns("a", BETA)), on(BETA, dns("b")));
        assertThat(two.ifDies(ALPHA).fates().getFirst().server()).contains(GAMMA);

        var crowded = two.with(on(GAMMA, dns("c"))).ifDies(ALPHA).fates().getFirst();
        assertThat(crowded.server()).contains(BETA);
        assertThat(crowded.explanation()).contains("belay spread");
    }

    @Test
    void aVmWaitsUntilItsDependencyHasBootedOrTheTimeIsUp() {
        var waiting = new VmState.Waiting(wanted(APP), List.of());

        assertThat(decide(waiting, withDb(I1, true), new VmInput.Tick())).isEqualTo(waiting);
        assertThat(decide(waiting, withDb(I2, false), new VmInput.Tick()))
                .as("its server has rebooted")
                .isEqualTo(waiting);
        assertThat(decide(waiting, withDb(I1, false), new VmInput.Tick()))
                .isInstanceOf(VmState.Placing.class);
        assertThat(decide(waiting, withDb(I1, true), new VmInput.Insist(E7)))
                .isInstanceOf(VmState.Placing.class);
    }

    @Test
    void aFailedStartTriesTheNextServerWithoutWaitingAgain() {
        var right = new RunRight(APP.name(), E7, ALPHA, I1);

        var next =
                decide(
                        new VmState.Starting(wanted(APP), right),
                        withDb(I1, true),
                        new VmInput.ReplicaStartFailed(right, "broken", true, true));

        assertThat(next)
                .isInstanceOfSatisfying(
                        VmState.Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(BETA));
    }

    @Test
    void aVmThatWaitsForItsTurnKeepsItsPriority() {
        var claim =
                VmPriority.claim(
                        new VmState.Waiting(wanted(APP.withPriority(9)), List.of()),
                        Optional.empty());
        var view =
                new ClusterView(
                        List.of(Samples.view(BETA, I1, Samples.MEMORY)),
                        Optional.empty(),
                        claim.stream().toList());

        assertThat(
                        decide(
                                new VmState.Waiting(wanted(spec("test")), List.of()),
                                view,
                                new VmInput.Insist(E7)))
                .isInstanceOf(VmState.Waiting.class);
    }

    @Test
    void whatIfTellsOfTheWait() {
        var fates = new Sights().with(on(ALPHA, APP), on(ALPHA, spec("db"))).ifDies(ALPHA).fates();

        assertThat(fates)
                .allMatch(fate -> fate.server().isPresent())
                .filteredOn(fate -> fate.explanation().contains("first waits"))
                .singleElement()
                .matches(fate -> fate.vm().equals(APP.name()));
    }

    @Test
    void aCycleIsNamed() {
        var web = spec("web").withAfter(List.of(APP.name()));

        assertThat(StartOrder.cycle(web, Stream.of(APP, spec("db")))).isEmpty();
        assertThat(StartOrder.cycle(spec("db").withAfter(List.of(web.name())), Stream.of(APP, web)))
                .contains(List.of(DB, web.name(), APP.name(), DB));
    }

    @Test
    void spreadingSeparatesFirstAndThenHasNothingLeftToDo() {
        var seen =
                new Sights()
                        .with(
                                on(ALPHA, spec("db")),
                                on(ALPHA, dns("a", GAMMA)),
                                on(ALPHA, dns("b")))
                        .seen();
        var after =
                new Sights()
                        .with(on(BETA, spec("db")), on(GAMMA, dns("a", GAMMA)), on(ALPHA, dns("b")))
                        .seen();

        assertThat(Spread.concern(seen)).isPresent();
        assertThat(Spread.propose(seen.vms(), seen.view(), AT))
                .map(move -> move.vm() + " to " + move.to())
                .containsExactly("a to gamma", "db to beta");
        assertThat(Spread.concern(after)).isEmpty();
        assertThat(Spread.propose(after.vms(), after.view(), AT)).isEmpty();
    }
}
