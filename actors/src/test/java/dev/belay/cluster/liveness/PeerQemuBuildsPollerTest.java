package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.version.QemuBuilds;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PeerQemuBuildsPollerTest {
    private static final Node ALPHA =
            new Node(new ServerName("alpha"), Role.SERVER, "127.0.0.1", 1, true, "");
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 1, true, "");
    private static final ReplicaId WEB_ON_BRAVO =
            new ReplicaId(new VmName("web"), new Epoch(7), BRAVO.name(), new Incarnation(1));

    private record FakeQemuBuilds(List<String> usableBuilds, Set<String> runningBuilds)
            implements QemuBuilds {
        @Override
        public boolean isNeeded(String build) {
            return runningBuilds.contains(build);
        }

        @Override
        public Optional<String> buildOf(VmName vm, Epoch epoch) {
            return runningBuilds.stream()
                    .filter(_ -> epoch.equals(WEB_ON_BRAVO.epoch()))
                    .findFirst();
        }

        @Override
        public Optional<String> machineType(VmName vm, Epoch epoch) {
            return buildOf(vm, epoch).map(_ -> "pc-q35-11.1");
        }
    }

    @Test
    void peerReportsUsableBuildsAndBuildOfEachVm() throws IOException {
        try (var bravoLivenessPort =
                LivenessPort.open(
                        "127.0.0.1",
                        0,
                        () ->
                                new LivenessPort.StatusReply(
                                        BRAVO.name(), "run", new Incarnation(1), 0),
                        new DisarmCountdown())) {
            var nodeDirectory = new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO));
            var poller = new PeerQemuBuildsPoller(nodeDirectory, bravoLivenessPort.port());

            poller.poll(BRAVO);
            assertThat(poller.isUsableOnAllPeers("11.2.0-c"))
                    .as("no peer has reported its builds yet")
                    .isTrue();
            assertThat(poller.buildOf(WEB_ON_BRAVO))
                    .as("bravo does not report builds yet")
                    .isEmpty();

            bravoLivenessPort.setQemuBuilds(
                    new FakeQemuBuilds(List.of("11.1.4-b", "11.1.3-a"), Set.of("11.1.3-a")));
            // Poll repeatedly, because a single poll may time out on a busy machine.
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        poller.poll(BRAVO);
                        return poller.isRunningOnAnyPeer("11.1.3-a");
                    });
            assertThat(poller.isUsableOnAllPeers("11.1.4-b")).isTrue();
            assertThat(poller.isUsableOnAllPeers("11.2.0-c")).isFalse();
            assertThat(poller.isRunningOnAnyPeer("11.1.3-a")).isTrue();
            assertThat(poller.isRunningOnAnyPeer("11.1.4-b")).isFalse();
            assertThat(poller.buildOf(WEB_ON_BRAVO)).contains("11.1.3-a");
            assertThat(poller.machineType(WEB_ON_BRAVO)).contains("pc-q35-11.1");
            assertThat(
                            poller.buildOf(
                                    new ReplicaId(
                                            WEB_ON_BRAVO.vm(),
                                            new Epoch(8),
                                            BRAVO.name(),
                                            new Incarnation(1))))
                    .isEmpty();

            bravoLivenessPort.close();
            poller.poll(BRAVO);
            assertThat(poller.isUsableOnAllPeers("11.2.0-c"))
                    .as("the last report is kept")
                    .isFalse();
            nodeDirectory.update(List.of(ALPHA));
            assertThat(poller.isUsableOnAllPeers("11.2.0-c")).as("bravo was removed").isTrue();
        }
    }

    @Test
    void peerWithoutBundledQemuReportsNoBuilds() throws IOException {
        try (var bravoLivenessPort =
                LivenessPort.open(
                        "127.0.0.1",
                        0,
                        () ->
                                new LivenessPort.StatusReply(
                                        BRAVO.name(), "run", new Incarnation(1), 0),
                        new DisarmCountdown())) {
            var poller =
                    new PeerQemuBuildsPoller(
                            new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO)),
                            bravoLivenessPort.port());
            bravoLivenessPort.setQemuBuilds(QemuBuilds.NONE);
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        poller.poll(BRAVO);
                        return !poller.isUsableOnAllPeers("11.2.0-c");
                    });
            assertThat(poller.buildOf(WEB_ON_BRAVO)).isEmpty();
        }
    }
}
