package dev.belay.decision.capacity;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.status.ObservedClusterBuilder.sharedDiskVm;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Samples;
import dev.belay.decision.capacity.CapacityForecast.Shortfall;
import dev.belay.decision.status.ObservedClusterBuilder;
import dev.belay.decision.status.VmForecast;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Each of the three servers has 8192 MiB. */
class CapacityForecastTest {
    private static final List<ServerName> SERVERS = List.of(ALPHA, BETA, GAMMA);

    private static List<Shortfall> shortfalls(Present... vms) {
        return CapacityForecast.shortfalls(
                new ObservedClusterBuilder().build().view(), List.of(vms));
    }

    private static Present starting(String name, int memoryMiB, ProtectionLevel level) {
        return new VmState.Waiting(
                Vm.create(
                        Samples.spec(new VmName(name), DiskKind.MIRRORED)
                                .withMemoryMiB(memoryMiB)
                                .withLevel(level),
                        DesiredState.RUNNING,
                        Epoch.NONE),
                List.of());
    }

    @Test
    void namesTheSameVmsAsWhatIf() {
        var random = new Random(78);
        int total = 0;
        for (int run = 0; run < 100; run++) {
            var vms =
                    IntStream.range(0, 9)
                            .mapToObj(i ->
                                    sharedDiskVm(
                                            "vm" + i,
                                            SERVERS.get(i % 3),
                                            random.nextInt(800, 2700),
                                            random.nextInt(3)))
                            .toArray(Present[]::new);
            var shortfalls = shortfalls(vms);
            total += shortfalls.size();
            for (var server : SERVERS) {
                var down =
                        new ObservedClusterBuilder()
                                .withVms(vms).forecastLossOf(server).vmForecasts().stream()
                                        .filter(vm -> vm.outcome() == VmForecast.Outcome.STAYS_DOWN)
                                        .map(VmForecast::vm)
                                        .toList();
                assertThat(shortfalls)
                        .filteredOn(entry -> entry.failedServer().orElseThrow().equals(server))
                        .extracting(Shortfall::vm)
                        .containsExactlyElementsOf(down);
            }
        }
        assertThat(total).isBetween(20, 500);
    }

    @Test
    void countsVmsThatHaveNeitherServerNorMirrorYet() {
        var vms =
                Stream.of("a", "b", "c")
                        .map(name -> starting(name, 5000, ProtectionLevel.RESTART))
                        .toArray(Present[]::new);
        assertThat(shortfalls(vms[0], vms[1])).isEmpty();
        assertThat(shortfalls(vms))
                .extracting(Shortfall::missingMiB)
                .containsExactly(1808, 1808, 1808);
    }

    @Test
    void lockstepSecondaryCanTakeAnotherVmsRoom() {
        var db = sharedDiskVm("db", ALPHA, 6000, 0);
        assertThat(shortfalls(db, starting("twin", 3000, ProtectionLevel.RESTART))).isEmpty();
        assertThat(shortfalls(db, starting("twin", 3000, ProtectionLevel.SYSTEM)))
                .containsExactly(new Shortfall(db.name(), Optional.of(ALPHA), 2099));
    }

    @Test
    void overfullClusterAcceptsChangesThatMakeNothingWorse() {
        var small = List.of(new Shortfall(new VmName("a"), Optional.of(ALPHA), 100));
        var large = List.of(new Shortfall(new VmName("a"), Optional.of(ALPHA), 200));
        assertThat(CapacityForecast.worsening(large, large)).isEmpty();
        assertThat(CapacityForecast.worsening(large, small)).isEmpty();
        var other = new Shortfall(new VmName("b"), Optional.of(ALPHA), 1);
        assertThat(CapacityForecast.worsening(large, List.of(small.getFirst(), other)))
                .contains(other);
        assertThat(CapacityForecast.worsening(small, large)).contains(large.getFirst());
    }
}
