package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.DISARM_PERIOD;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.status.ObservedClusterBuilder.lockstepVm;
import static dev.belay.decision.status.ObservedClusterBuilder.mirroredVm;
import static dev.belay.decision.status.ObservedClusterBuilder.sharedDiskVm;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.decision.vm.state.VmState;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/**
 * Tests the forecast of what would happen to each VM if a server failed. A VM may keep running
 * where it is, continue on its secondary, restart elsewhere, be paused or stay down.
 */
class FailureForecasterTest {
    private static final ObservedClusterBuilder CLUSTER =
            new ObservedClusterBuilder()
                    .withVms(
                            sharedDiskVm("db", BETA, 1024, 0),
                            mirroredVm("web", ALPHA, BETA),
                            mirroredVm("shop", BETA, ALPHA),
                            lockstepVm("twin", ALPHA, GAMMA));

    @Test
    void outcomeDependsOnProtectionLevel() {
        var forecast = CLUSTER.forecastLossOf(ALPHA);

        assertThat(forecast.summary()).contains("alpha", "all VMs keep running or recover");
        assertThat(forecast.shortSummary()).isEqualTo("1 VM would restart");
        assertThat(forecast.vmForecasts())
                .extracting(
                        vmForecast -> vmForecast.vm().value(),
                        VmForecast::outcome,
                        vmForecast -> vmForecast.server().orElse(ALPHA))
                .containsExactly(
                        tuple("shop", Outcome.KEEPS_RUNNING, BETA),
                        tuple("twin", Outcome.TAKEN_OVER, GAMMA),
                        tuple("web", Outcome.RESTARTS, BETA));
    }

    @Test
    void predictsWhereRedundancyIsRestoredAfterFailover() {
        assertThat(CLUSTER.forecastLossOf(ALPHA).vmForecasts())
                .filteredOn(vmForecast -> vmForecast.outcome() != Outcome.KEEPS_RUNNING)
                .allSatisfy(vmForecast -> assertThat(vmForecast.secondCopyServer()).isPresent());
    }

    @Test
    void includesLockLeaseAndWaitForPowerOff() {
        var running = (VmState.Running) sharedDiskVm("web", ALPHA, 1024, 0);
        Function<Optional<String>, VmForecast> forecast =
                hazard ->
                        new ObservedClusterBuilder()
                                .withVms(
                                        new VmState.Running(
                                                running.vm()
                                                        .withSharedDisks(
                                                                new SharedDiskStatus(
                                                                        hazard,
                                                                        List.of(),
                                                                        Duration.ofSeconds(90))),
                                                running.replicaId()))
                                .forecastLossOf(ALPHA)
                                .vmForecasts()
                                .getFirst();

        assertThat(forecast.apply(Optional.empty()).recoveryMs()).contains(95_000L);
        assertThat(forecast.apply(Optional.empty()).explanation()).contains("waits about 90 s");
        assertThat(forecast.apply(Optional.of("nolock")).outcome()).isEqualTo(Outcome.STAYS_DOWN);
    }

    /** Only one of alpha's two VMs fits elsewhere, so the VM with the higher priority is placed. */
    @Test
    void doesNotAssignSameCapacityTwice() {
        var forecast =
                new ObservedClusterBuilder()
                        .withVms(
                                sharedDiskVm("a", ALPHA, 4000, 0),
                                sharedDiskVm("z", ALPHA, 4000, 9),
                                sharedDiskVm("b", BETA, 4000, 0),
                                sharedDiskVm("c", GAMMA, 8000, 0))
                        .forecastLossOf(ALPHA);

        assertThat(forecast.summary()).contains("alpha", ", a stays down");
        assertThat(forecast.vmForecasts().getFirst().server()).contains(BETA);
        assertThat(forecast.vmForecasts().getLast().explanation()).contains("No server can host");
    }

    @Test
    void allVmsPauseWhenQuorumWouldBeLost() {
        var forecast =
                new ObservedClusterBuilder()
                        .withVms(sharedDiskVm("web", BETA, 1024, 0))
                        .withFencedServer(GAMMA)
                        .forecastLossOf(ALPHA);

        assertThat(forecast.summary()).contains("alpha", "all VMs pause");
        assertThat(forecast.explanation()).contains("gamma is not responding");
        assertThat(forecast.vmForecasts())
                .singleElement()
                .satisfies(
                        vmForecast -> assertThat(vmForecast.outcome()).isEqualTo(Outcome.PAUSES));
    }

    /**
     * Disarming the cluster suspends automatic restarts. A lockstep VM needs no restart, because it
     * is already running on a second server.
     */
    @Test
    void onlyLockstepVmsRecoverWhileDisarmed() {
        var forecast =
                new ObservedClusterBuilder()
                        .withVms(
                                sharedDiskVm("web", ALPHA, 1024, 0),
                                lockstepVm("twin", ALPHA, GAMMA))
                        .withDisarmPeriod(DISARM_PERIOD)
                        .forecastLossOf(ALPHA);

        assertThat(forecast.vmForecasts())
                .extracting(VmForecast::outcome)
                .containsExactly(Outcome.TAKEN_OVER, Outcome.STAYS_DOWN);
        assertThat(forecast.vmForecasts().getLast().explanation()).contains("disarmed");
    }

    @Test
    void reportsThatFencedServerIsAlreadyDown() {
        assertThat(
                        new ObservedClusterBuilder()
                                .withFencedServer(ALPHA)
                                .forecastLossOf(ALPHA)
                                .summary())
                .contains("alpha", "already down");
    }

    @Test
    void vmsOfTheFailingServerStayDownWhenQuorumWouldBeLost() {
        var forecast =
                new ObservedClusterBuilder()
                        .withVms(sharedDiskVm("web", ALPHA, 1024, 0))
                        .withFencedServer(GAMMA)
                        .forecastLossOf(ALPHA);

        assertThat(forecast.summary()).contains("all VMs stay down").doesNotContain("pause");
        assertThat(forecast.vmForecasts())
                .extracting(VmForecast::outcome)
                .containsExactly(Outcome.STAYS_DOWN);
    }
}
