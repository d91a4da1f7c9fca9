package dev.belay.decision.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Desired;
import dev.belay.model.NicSpec;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NotGreenTest {
    private static final VmState.Lockstep PAIR =
            (VmState.Lockstep) Sights.pair("web", new ServerName("alpha"), new ServerName("beta"));

    @Test
    void aGuestThatIsShuttingDownIsNeitherOffNorAnAlarm() {
        var vm = PAIR.vm().desiring(Desired.STOPPED, false);
        var status =
                Status.of(
                        new Sights()
                                .with(new VmState.Stopping(vm, PAIR.primary(), false, true))
                                .seen());
        assertThat(status.sentence()).isEqualTo("web is shutting down");
        assertThat(status.health()).isEqualTo(Health.DEGRADED);
        assertThat(status.act()).isFalse();
        assertThat(Status.of(new Sights().with(new VmState.Stopped(vm)).seen()).health())
                .isEqualTo(Health.HEALTHY);
    }

    @Test
    void anIpv6OnlyGuestInLockstepNeedsAttention() {
        assertThat(withAddresses("fd00::7").concerns())
                .singleElement()
                .satisfies(
                        concern -> assertThat(concern.why()).contains("IPv6", "--level component"));
        assertThat(withAddresses("fd00::7", "192.0.2.7").concerns()).isEmpty();
    }

    private static Status withAddresses(String... addresses) {
        var spec =
                PAIR.vm()
                        .spec()
                        .withNics(
                                Stream.of(addresses)
                                        .map(address ->
                                                new NicSpec("br0", "", Optional.of(address)))
                                        .toList());
        return Status.of(
                new Sights()
                        .with(
                                new VmState.Lockstep(
                                        PAIR.vm().withWish(PAIR.vm().wish().withSpec(spec)),
                                        PAIR.primary(),
                                        PAIR.secondary()))
                        .seen());
    }

    @Test
    void aRebootIsNamedAndNotGreen() {
        var status =
                Status.of(
                        new Sights()
                                .with(new VmState.Stopping(PAIR.vm(), PAIR.primary(), false, true))
                                .seen());
        assertThat(status.sentence()).isEqualTo("web is rebooting");
        assertThat(status.health()).isNotEqualTo(Health.HEALTHY);
        assertThat(status.act()).isFalse();
    }

    @Test
    void aDrillIsNotGreenBeforeItsServerIsMissed() {
        var seen = new Sights().with(PAIR).seen();
        var drill = Concern.drillInProgress(PAIR.primary().server());
        var status =
                Status.of(
                        new ObservedCluster(
                                seen.view(),
                                seen.vms(),
                                seen.nodes(),
                                true,
                                List.of(),
                                List.of(drill)));
        assertThat(status.sentence()).contains("drill", "alpha");
        assertThat(status.health()).isEqualTo(Health.DEGRADED);
        assertThat(status.act()).isFalse();
    }
}
