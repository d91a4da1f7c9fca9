package dev.belay.decision.drill;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.DISARM_PERIOD;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.status.ObservedClusterBuilder.lockstepVm;
import static dev.belay.decision.status.ObservedClusterBuilder.mirroredVm;
import static dev.belay.decision.status.ObservedClusterBuilder.sharedDiskVm;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.drill.Drill.Stage;
import dev.belay.decision.status.ObservedClusterBuilder;
import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.HealthVerdict;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests failover drills. A drill isolates a server, waits for it to rejoin and then ends. It
 * compares what happened to each VM with a forecast made before the drill.
 *
 * <p>The two flags of {@link Drill#update} are {@code isReconnected} and {@code isTimedOut}.
 */
class DrillTest {
    private static final Present LOCKSTEP_VM = lockstepVm("twin", ALPHA, GAMMA);
    private static final ObservedClusterBuilder HEALTHY_CLUSTER =
            new ObservedClusterBuilder()
                    .withVms(
                            sharedDiskVm("web", ALPHA, 1024, 0),
                            mirroredVm("shop", BETA, ALPHA),
                            LOCKSTEP_VM,
                            sharedDiskVm("db", BETA, 1024, 0));

    private static final Present LOCKSTEP_VM_AFTER_TAKEOVER =
            new Running(
                    LOCKSTEP_VM.vm(),
                    new ReplicaId(LOCKSTEP_VM.vm().spec().name(), EPOCH_8, GAMMA, INCARNATION_1));

    private static final ObservedClusterBuilder FAILED_OVER_CLUSTER =
            new ObservedClusterBuilder()
                    .withVms(
                            sharedDiskVm("web", BETA, 1024, 0),
                            sharedDiskVm("shop", BETA, 1024, 0),
                            LOCKSTEP_VM_AFTER_TAKEOVER,
                            sharedDiskVm("db", BETA, 1024, 0))
                    .withFencedServer(ALPHA);

    private static Optional<String> refusalReason(ObservedClusterBuilder cluster) {
        return Drill.refusalReason(
                cluster.node(ALPHA), cluster.build(), cluster.forecastLossOf(ALPHA));
    }

    private static Drill startDrill() {
        assertThat(refusalReason(HEALTHY_CLUSTER)).isEmpty();
        return Drill.start(
                HEALTHY_CLUSTER.forecastLossOf(ALPHA), HEALTHY_CLUSTER.build().vms(), NOW);
    }

    @Test
    void recordsOutcomeOfEachAffectedVm() {
        var drill =
                startDrill()
                        .update(HEALTHY_CLUSTER.build(), false, false)
                        .update(FAILED_OVER_CLUSTER.build(), false, false);

        assertThat(drill.vmResults())
                .extracting(
                        result -> result.forecast().vm().value(),
                        result -> result.measurement().orElseThrow().outcome(),
                        result -> result.measurement().orElseThrow().server().orElse(ALPHA))
                .containsExactly(
                        tuple("shop", Outcome.KEEPS_RUNNING, BETA),
                        tuple("twin", Outcome.TAKEN_OVER, GAMMA),
                        tuple("web", Outcome.RESTARTS, BETA));
        assertThat(drill.matchesForecast()).isTrue();
        assertThat(drill.stage()).isEqualTo(Stage.ISOLATED);
    }

    @Test
    void endsWhenServerRejoins() {
        var awaitingRejoin =
                startDrill()
                        .update(FAILED_OVER_CLUSTER.build(), false, false)
                        .update(FAILED_OVER_CLUSTER.build(), true, false);
        assertThat(awaitingRejoin.stage()).isEqualTo(Stage.REJOINING);

        assertThat(awaitingRejoin.update(HEALTHY_CLUSTER.build(), true, false).stage())
                .isEqualTo(Stage.REJOINED);
        assertThat(awaitingRejoin.update(HEALTHY_CLUSTER.build(), true, false).summary())
                .contains("went as predicted");
        assertThat(awaitingRejoin.update(FAILED_OVER_CLUSTER.build(), true, true).summary())
                .contains("alpha has not rejoined");
        assertThat(awaitingRejoin.update(FAILED_OVER_CLUSTER.build(), true, true).matchesForecast())
                .isFalse();
    }

    @Test
    void deviatesFromForecastWhenVmStaysDown() {
        var waitingVm = new Waiting(sharedDiskVm("web", ALPHA, 1024, 0).vm(), List.of());
        var cluster =
                new ObservedClusterBuilder()
                        .withVms(waitingVm, LOCKSTEP_VM_AFTER_TAKEOVER)
                        .withFencedServer(ALPHA);

        var drill = startDrill().update(cluster.build(), false, false);
        assertThat(drill.vmResults().getLast().measurement())
                .as("the VM may still start")
                .isEmpty();
        drill = drill.update(cluster.build(), true, true);

        assertThat(drill.matchesForecast()).isFalse();
        assertThat(drill.summary())
                .contains("not go as predicted for web.", "alpha has not rejoined");
    }

    @Test
    void drillIsInconclusiveWhenClusterNeverDetectsIsolation() {
        var drill =
                startDrill()
                        .update(HEALTHY_CLUSTER.build(), false, false)
                        .update(HEALTHY_CLUSTER.build(), true, false);

        assertThat(drill.stage()).isEqualTo(Stage.REJOINED);
        assertThat(drill.matchesForecast()).isFalse();
        assertThat(drill.summary()).contains("alpha", "not tested");
    }

    @Test
    void refusesWhenVmWouldStayDown() {
        var fullCluster =
                new ObservedClusterBuilder()
                        .withVms(
                                sharedDiskVm("web", ALPHA, 8000, 0),
                                sharedDiskVm("db", BETA, 8000, 0));
        assertThat(refusalReason(fullCluster.withVms(sharedDiskVm("shop", GAMMA, 8000, 0))))
                .hasValueSatisfying(
                        reason -> assertThat(reason).contains("web stays down", "VM web:"));
    }

    /**
     * A drill is refused while automatic recovery is suspended (disarmed), because the cluster
     * would not restore the redundancy that the drill removes. This applies even to a server that
     * runs no VM.
     */
    @Test
    void refusesWhileDisarmed() {
        assertThat(
                        refusalReason(
                                new ObservedClusterBuilder()
                                        .withVms(sharedDiskVm("db", BETA, 1024, 0))
                                        .withDisarmPeriod(DISARM_PERIOD)))
                .hasValueSatisfying(reason -> assertThat(reason).contains("disarmed", "belay arm"));
    }

    @Test
    void refusesWhileAnyServerIsOffline() {
        assertThat(refusalReason(new ObservedClusterBuilder().withFencedServer(GAMMA)))
                .hasValueSatisfying(reason -> assertThat(reason).contains("gamma offline"));
        assertThat(refusalReason(new ObservedClusterBuilder().withFencedServer(ALPHA)))
                .hasValueSatisfying(reason -> assertThat(reason).contains("a server that is up"));
    }

    @Test
    void waitsForBootingGuestAndJudgesItByItsHealthCheck() {
        var check =
                new HealthCheck(
                        HealthCheck.Type.AGENT,
                        Optional.empty(),
                        Optional.empty(),
                        20,
                        600,
                        false,
                        1);
        var spec = sharedDiskVm("web", BETA, 1024, 0).spec().withHealthCheck(Optional.of(check));
        var booting =
                Vm.create(spec, DesiredState.RUNNING, EPOCH_8).withBootingSince(Optional.of(NOW));
        var verdict =
                new HealthVerdict(
                        HealthVerdict.Kind.FAILED_BOOT,
                        check.type(),
                        Optional.empty(),
                        Optional.empty(),
                        600);
        var failing =
                booting.withProblem(
                        Optional.of(new Vm.Problem(NOW, "no answer", Optional.of(verdict))));

        var waiting =
                startDrill()
                        .update(
                                clusterWithWeb(booting).withFencedServer(ALPHA).build(),
                                false,
                                false)
                        .update(clusterWithWeb(booting).build(), true, false);

        assertThat(waiting.stage()).isEqualTo(Stage.REJOINING);
        assertThat(waiting.bootAllowance(clusterWithWeb(booting).build())).hasSeconds(600);
        assertThat(
                        waiting.update(
                                        clusterWithWeb(booting.withPassedCheck(Optional.of(check)))
                                                .build(),
                                        true,
                                        false)
                                .summary())
                .contains("went as predicted");
        assertThat(waiting.update(clusterWithWeb(failing).build(), true, false).summary())
                .contains("not go as predicted for web");
    }

    private static ObservedClusterBuilder clusterWithWeb(Vm web) {
        var replica = ((Running) sharedDiskVm("web", BETA, 1024, 0)).replicaId();
        return new ObservedClusterBuilder()
                .withVms(
                        new Running(web, replica),
                        sharedDiskVm("shop", BETA, 1024, 0),
                        LOCKSTEP_VM_AFTER_TAKEOVER,
                        sharedDiskVm("db", BETA, 1024, 0));
    }
}
