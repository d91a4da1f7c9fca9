package dev.belay.feature.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpeedMonitorTest {
    private static final Node SELF = node("bravo", Role.SERVER);

    private final NodeDirectory directory =
            new NodeDirectory(
                    SELF.name(),
                    List.of(node("alpha", Role.SERVER), SELF, node("witness", Role.WITNESS)));
    private long roundTripMillis = 1;
    private long bandwidth = 125_000_000;
    private long traffic;
    private LongSupplier fsyncMillis = () -> 1;
    private int fsyncCount;
    private SpeedMonitor monitor = monitorWith(Duration.ofMillis(200));

    private static Node node(String name, Role role) {
        return new Node(new ServerName(name), role, name, 1, true, "");
    }

    private SpeedMonitor monitorWith(Duration electionTimeout) {
        var meter =
                new LinkMeter() {
                    @Override
                    public Optional<Duration> roundTrip(String host, Duration timeout) {
                        return Optional.of(
                                Duration.ofMillis(Math.min(roundTripMillis, timeout.toMillis())));
                    }

                    @Override
                    public Optional<Long> bandwidth(String host, long sufficient) {
                        return Optional.of(bandwidth);
                    }
                };
        return new SpeedMonitor(
                directory,
                electionTimeout,
                meter,
                () -> Optional.of(Duration.ofMillis(fsyncMillis.getAsLong())),
                () -> traffic);
    }

    private List<String> concernsAfter(int rounds) {
        for (int i = 0; i < rounds; i++) {
            monitor.measure();
        }
        return monitor.concerns().stream().map(Concern::id).toList();
    }

    @Test
    void reportsEachUnmetRequirementUntilThePeerIsRemoved() {
        assertThat(concernsAfter(10)).isEmpty();
        roundTripMillis = 500;
        bandwidth = 12_000_000;
        fsyncMillis = () -> 100;

        assertThat(concernsAfter(6))
                .containsExactlyInAnyOrder(
                        "latency/witness",
                        "latency/alpha/bravo",
                        "bandwidth/alpha/bravo",
                        "log-disk/bravo");

        directory.update(List.of(SELF));
        assertThat(concernsAfter(1)).containsExactly("log-disk/bravo");
    }

    @Test
    void doesNotFlapAroundTheLimit() {
        bandwidth = 24_000_000;
        assertThat(concernsAfter(5)).isEmpty();
        bandwidth = 26_000_000;
        assertThat(concernsAfter(1)).isEmpty();
        bandwidth = 24_000_000;
        assertThat(concernsAfter(5)).isEmpty();
        assertThat(concernsAfter(1)).hasSize(1);
        bandwidth = 26_000_000;
        assertThat(concernsAfter(20)).hasSize(1);
        bandwidth = 100_000_000;
        assertThat(concernsAfter(5)).hasSize(1);
        assertThat(concernsAfter(1)).isEmpty();
    }

    @Test
    void ignoresDeadNodesOwnTrafficAndOutliers() {
        roundTripMillis = Long.MAX_VALUE;
        bandwidth = 10_000_000;
        traffic = 110_000_000;
        fsyncMillis = () -> ++fsyncCount % 3 == 0 ? 1 : 300;

        assertThat(concernsAfter(7)).isEmpty();
    }

    @Test
    void longerElectionTimeoutAllowsDistantWitnessButNotDistantServer() {
        monitor = monitorWith(Duration.ofSeconds(1));
        roundTripMillis = 200;
        fsyncMillis = () -> 50;

        assertThat(concernsAfter(6)).containsExactly("latency/alpha/bravo");
    }

    @Test
    void fsyncProbeNeedsExistingDirectory(@TempDir Path journal) {
        assertThat(new FsyncProbe(journal).measure()).isPresent();
        assertThat(new FsyncProbe(journal.resolve("missing")).measure()).isEmpty();
    }

    @Test
    void addsReceivedAndSentBytesOfOneInterface() {
        var lines =
                List.of(
                        "Inter-|   Receive   |  Transmit",
                        "  eth0: 100 1 0 0 0 0 0 0 20 1 0 0 0 0 0 0",
                        "eth0.5:7000 1 0 0 0 0 0 0 900 1 0 0 0 0 0 0");

        assertThat(InterfaceTraffic.totalBytes(lines, "eth0")).isEqualTo(120);
    }
}
