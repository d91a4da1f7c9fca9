package dev.belay.decision.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.ServerName;
import dev.belay.model.spec.NicSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DegradedHealthTest {
    private static final VmState.Lockstep LOCKSTEP_STATE =
            (VmState.Lockstep)
                    ObservedClusterBuilder.lockstepVm(
                            "web", new ServerName("alpha"), new ServerName("beta"));

    @Test
    void guestShutdownDegradesHealthButNeedsNoAttention() {
        var vm = LOCKSTEP_STATE.vm().withDesiredState(DesiredState.STOPPED, false);
        var status =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(
                                        new VmState.Stopping(
                                                vm, LOCKSTEP_STATE.primary(), false, true))
                                .build());
        assertThat(status.summary()).isEqualTo("web is shutting down");
        assertThat(status.health()).isEqualTo(Health.DEGRADED);
        assertThat(status.needsAttention()).isFalse();
        assertThat(
                        HealthSummary.of(
                                        new ObservedClusterBuilder()
                                                .withVms(new VmState.Stopped(vm))
                                                .build())
                                .health())
                .isEqualTo(Health.HEALTHY);
    }

    @Test
    void ipv6OnlyGuestInLockstepIsHealthy() {
        assertThat(healthWithGuestAddresses("fd00::7").concerns()).isEmpty();
    }

    private static HealthSummary healthWithGuestAddresses(String... addresses) {
        var spec =
                LOCKSTEP_STATE
                        .vm()
                        .spec()
                        .withNics(
                                Stream.of(addresses)
                                        .map(address ->
                                                new NicSpec("br0", "", Optional.of(address)))
                                        .toList());
        return HealthSummary.of(
                new ObservedClusterBuilder()
                        .withVms(
                                new VmState.Lockstep(
                                        LOCKSTEP_STATE
                                                .vm()
                                                .withIntent(
                                                        LOCKSTEP_STATE
                                                                .vm()
                                                                .intent()
                                                                .withSpec(spec)),
                                        LOCKSTEP_STATE.primary(),
                                        LOCKSTEP_STATE.secondary()))
                        .build());
    }

    @Test
    void clusterIsNotHealthyWhileGuestReboots() {
        var status =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(
                                        new VmState.Stopping(
                                                LOCKSTEP_STATE.vm(),
                                                LOCKSTEP_STATE.primary(),
                                                false,
                                                true))
                                .build());
        assertThat(status.summary()).isEqualTo("web is rebooting");
        assertThat(status.health()).isNotEqualTo(Health.HEALTHY);
        assertThat(status.needsAttention()).isFalse();
    }

    @Test
    void failoverDrillDegradesHealthAsSoonAsItStarts() {
        var cluster = new ObservedClusterBuilder().withVms(LOCKSTEP_STATE).build();
        var drillConcern = Concern.drillInProgress(LOCKSTEP_STATE.primary().server());
        var status =
                HealthSummary.of(
                        new ObservedCluster(
                                cluster.view(),
                                cluster.vms(),
                                cluster.nodes(),
                                true,
                                List.of(),
                                List.of(drillConcern)));
        assertThat(status.summary()).contains("drill", "alpha");
        assertThat(status.health()).isEqualTo(Health.DEGRADED);
        assertThat(status.needsAttention()).isFalse();
    }
}
