package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Injects network faults that make a running server indistinguishable from a failed server. All
 * tests share one VM. That VM must never have two active instances or lose an acknowledged write.
 */
@Tag("network")
class LinkFaultTest {
    private static final String VM = "watched";

    private static final Duration FLAP_DURATION =
            DeepMode.select(Duration.ofSeconds(20), Duration.ofMinutes(1));

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static ClusterDriver cluster;
    private static GuestClient guest;
    private static VmHistoryChecker historyChecker;

    @BeforeAll
    static void createAndObserveVm() {
        cluster = new ClusterDriver(LAB.lab());
        guest = cluster.createVm(VM, TestVm.Disk.SHARED);
        historyChecker = VmHistoryChecker.start(LAB.lab(), VM, guest, TestVm.Disk.SHARED);
    }

    @AfterEach
    void healAndCheckHistory() {
        cluster.lab().servers().forEach(cluster.lab()::healNetwork);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitRunning(VM);
        cluster.awaitReachable(guest);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.lab().serversRunning(VM))
                                .containsExactly(cluster.serverOf(VM)));
        historyChecker.check();
    }

    @AfterAll
    static void close() {
        historyChecker.close();
    }

    @ParameterizedTest
    @EnumSource(Lab.Direction.class)
    void vmFailsOverFromPartitionedServer(Lab.Direction direction) {
        var originalServer = cluster.serverOf(VM);
        var originalEpoch = cluster.epoch(VM);

        cluster.lab().cutNetwork(originalServer, direction);
        cluster.awaitNewerEpoch(VM, originalEpoch, guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(originalServer));
        assertThat(cluster.lab().serversRunning(VM))
                .containsExactly(cluster.otherServer(originalServer));

        cluster.lab().healNetwork(originalServer);
        cluster.lab().awaitReady(originalServer, ClusterDriver.TIMEOUT);
        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(originalServer));
    }

    @Test
    void clusterStabilizesAfterLinksFlap() {
        var flapTasks =
                cluster.lab().servers().stream()
                        .map(server ->
                                CompletableFuture.runAsync(
                                        () ->
                                                cluster.lab()
                                                        .flapNetwork(
                                                                server,
                                                                Duration.ofSeconds(1),
                                                                FLAP_DURATION),
                                        Thread::startVirtualThread))
                        .toList();
        CompletableFuture.allOf(flapTasks.toArray(CompletableFuture[]::new)).join();

        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitRunning(VM);
        cluster.awaitReachable(guest);
        await("VM is not restarted again")
                .during(Duration.ofSeconds(8))
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> List.of(cluster.epoch(VM), guest.bootId()), new Unchanged<>());
    }
}
