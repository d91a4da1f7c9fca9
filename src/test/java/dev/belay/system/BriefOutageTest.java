package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks that VMs survive brief outages without rebooting. A server pauses its VMs while it cannot
 * renew its lease. {@link DampingSystemTest} covers a server that fails repeatedly.
 */
@Tag("failover")
class BriefOutageTest {
    /**
     * The long {@code confirm-refused} timeout gives a node process enough time to restart on a
     * busy machine without being declared failed.
     */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "shortloss",
                    options -> options.withSettings("belay.membership.confirm-refused = 60s"));

    private static ClusterDriver cluster;

    private static GuestClient mirroredGuest;

    private static GuestClient ephemeralGuest;
    private static List<String> initialBootIds;

    @BeforeAll
    static void createVms() {
        cluster = new ClusterDriver(LAB.lab());
        mirroredGuest = cluster.createVm("mirrored", TestVm.Disk.MIRRORED);
        ephemeralGuest = cluster.createVm("ephemeral", TestVm.Disk.EPHEMERAL);
        initialBootIds = bootIds();
    }

    private static List<String> bootIds() {
        return List.of(mirroredGuest.bootId().orElseThrow(), ephemeralGuest.bootId().orElseThrow());
    }

    @AfterEach
    void assertNoGuestRebooted() {
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitReachable(mirroredGuest);
        cluster.awaitReachable(ephemeralGuest);
        assertThat(bootIds()).isEqualTo(initialBootIds);
        cluster.awaitSingleQemu("mirrored");
        cluster.awaitSingleQemu("ephemeral");
    }

    /** An unchanged incarnation number shows that the server was never declared failed. */
    @Test
    void twoSecondLinkOutageCausesNoFailover() {
        awaitMirror();
        var server = cluster.serverOf("mirrored");
        var initialIncarnation = cluster.node(server).path("incarnation").asLong();
        var before = serverAndFailoverCount("mirrored");

        disconnectOnce(server, Duration.ofSeconds(2));

        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.node(server).path("state").asString().equals("up"));
        assertThat(cluster.node(server).path("incarnation").asLong()).isEqualTo(initialIncarnation);
        assertNoFailover("mirrored", before);
    }

    @Test
    void vmsPauseDuringNetworkOutage() {
        assertVmsSurviveNetworkOutage();
    }

    /**
     * All VMs run on one server. The other nodes restart during the outage, and may form a new
     * Pekko cluster without that server.
     */
    @Test
    void colocatedVmsPauseDuringNetworkOutage() {
        var evacuatedServer = cluster.serverOf("mirrored");
        cluster.postServerAction(evacuatedServer, "/maintenance");
        cluster.awaitEvacuated(evacuatedServer);
        cluster.postServerAction(evacuatedServer, "/activate");

        assertVmsSurviveNetworkOutage();
    }

    /** Without its mirror, the VM would neither pause nor fail over (safety rule 34). */
    private static void awaitMirror() {
        await().atMost(ClusterDriver.TIMEOUT)
                .until(
                        () -> cluster.vm("mirrored"),
                        vm ->
                                vm.path("state").asString().equals("Running")
                                        && vm.hasNonNull("secondary"));
    }

    private static void assertVmsSurviveNetworkOutage() {
        awaitMirror();
        var before =
                List.of(serverAndFailoverCount("mirrored"), serverAndFailoverCount("ephemeral"));
        var outage =
                CompletableFuture.allOf(
                        cluster.lab().nodes().stream()
                                .map(node ->
                                        CompletableFuture.runAsync(
                                                () -> disconnectOnce(node, Duration.ofSeconds(20)),
                                                Thread::startVirtualThread))
                                .toArray(CompletableFuture[]::new));
        awaitPaused("mirrored");
        awaitPaused("ephemeral");
        outage.join();

        awaitResumed("mirrored");
        awaitResumed("ephemeral");
        assertNoFailover("mirrored", before.getFirst());
        assertNoFailover("ephemeral", before.getLast());
    }

    @Test
    void vmPausesWhileNodeProcessIsDownLongerThanLease() {
        var server = cluster.serverOf("ephemeral");
        var before = serverAndFailoverCount("ephemeral");

        cluster.lab().crashWithoutRestart(server);
        awaitPaused("ephemeral");
        cluster.lab().start(server);

        awaitResumed("ephemeral");
        assertNoFailover("ephemeral", before);
    }

    @Test
    void gracefulRebootEvacuatesVms() {
        var server = cluster.serverOf("mirrored");
        var initialEpoch = cluster.epoch("mirrored");

        cluster.lab().shutDown(server);

        assertThat(cluster.epoch("mirrored")).isGreaterThan(initialEpoch);
        assertThat(cluster.serverOf("mirrored")).isEqualTo(cluster.otherServer(server));
        assertThat(cluster.serverOf("ephemeral")).isEqualTo(cluster.otherServer(server));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.node(server).path("explanation").asString())
                                .contains("terminated all its VMs")
                                .doesNotContain("maintenance"));
        cluster.lab().start(server);
        await("server accepts VMs again")
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.node(server).path("state").asString().equals("up"));
    }

    private static List<String> serverAndFailoverCount(String vm) {
        var vmJson = cluster.vm(vm);
        return List.of(vmJson.path("primary").asString(), vmJson.path("failovers").asString());
    }

    private static void assertNoFailover(String vm, List<String> before) {
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitRunning(vm);
        assertThat(serverAndFailoverCount(vm)).isEqualTo(before);
    }

    private static void disconnectOnce(String node, Duration duration) {
        cluster.lab().flapNetwork(node, duration, duration);
    }

    private static void awaitPaused(String vm) {
        await(vm + " pauses")
                .atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        cluster.lab().unpausedQemuProcesses(vm).isEmpty()
                                && !cluster.lab().qemuProcesses(vm).isEmpty());
    }

    private static void awaitResumed(String vm) {
        await(vm + " resumes")
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> !cluster.lab().unpausedQemuProcesses(vm).isEmpty());
    }
}
