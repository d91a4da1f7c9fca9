package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Injects faults into a lockstep VM. Whenever the output of its two replicas differs, a checkpoint
 * copies the primary's state to the secondary.
 *
 * <p>A client that keeps one TCP connection open must receive every reply exactly once, and no
 * acknowledged write may be lost. Each request to the guest's port 8 appends a line to its disk.
 * The last argument of {@code assertUninterrupted} is the expected primary after the fault, or ""
 * for either server.
 */
@Tag("lockstep")
class LockstepTest {
    private static final String VM = LockstepVmDriver.VM;

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    /**
     * This outage lasts longer than the timeout for declaring a server failed when it is reachable
     * but has dropped out of the Pekko cluster.
     */
    private static final Duration LINK_OUTAGE = Duration.ofSeconds(20);

    private static ClusterDriver cluster;
    private static LockstepVmDriver lockstepVm;

    @BeforeAll
    static void createVm() {
        cluster = new ClusterDriver(LAB.lab());
        lockstepVm = LockstepVmDriver.create(LAB.lab());
    }

    @AfterAll
    static void closeClient() {
        if (lockstepVm != null) {
            lockstepVm.close();
        }
    }

    @AfterEach
    void restoreHealth() {
        lockstepVm.restoreHealth();
    }

    /** Five of the six crashes hit the primary and cause a failover. */
    @Test
    void connectionSurvivesSixConsecutiveQemuCrashes() {
        for (int round = 1; round <= 6; round++) {
            var primary = lockstepVm.primary();
            var victim = round == 2 ? cluster.otherServer(primary) : primary;
            lockstepVm.assertUninterruptedWithWrites(
                    () -> lockstepVm.signalQemu(victim, "KILL"), cluster.otherServer(victim));
            lockstepVm.awaitLockstep();
        }
    }

    /** Checkpoints are almost continuous here, so most crashes interrupt a checkpoint. */
    @Test
    void survivesQemuCrashesDuringFrequentCheckpoints() {
        var lineCount = lockstepVm.appendLine();
        try (var writer = new ContinuousClient(lockstepVm.address(), 8);
                // Replies on port 9 differ between the replicas, so each reply forces a checkpoint.
                var divergentClient = new ContinuousClient(lockstepVm.address(), 9)) {
            for (int round = 1; round <= 3; round++) {
                var repliesBefore = divergentClient.replyCount();
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(() -> divergentClient.replyCount() > repliesBefore + 10);
                var primary = lockstepVm.primary();
                lockstepVm.assertUninterrupted(
                        () -> lockstepVm.signalQemu(primary, "KILL"), cluster.otherServer(primary));
                lockstepVm.awaitLockstep();
            }
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() ->
                            lockstepVm.vmJson().path("lockstep").path("diverged").asInt() > 10);
            divergentClient.finish();
            var lineNumbers = writer.finish();
            assertThat(lineNumbers)
                    .as("consecutive line numbers")
                    .isNotEmpty()
                    .isEqualTo(
                            LongStream.rangeClosed(lineCount + 1, lineCount + lineNumbers.size())
                                    .mapToObj(Long::toString)
                                    .toList());
            assertThat(lockstepVm.guest().diskLineCount())
                    .isEqualTo(lineCount + lineNumbers.size());
        }
    }

    /**
     * The guest must reboot, because a secondary cannot take over until the initial sync is
     * complete.
     */
    @Test
    void restartsAndResyncsWhenQemuCrashesDuringSync() {
        disableLockstep();
        var lineCount = lockstepVm.appendLine();
        var bootId = lockstepVm.guest().bootId().orElseThrow();
        // Look up the process now, because the sync may finish within a second.
        var qemu =
                ProcessHandle.of(lockstepVm.qemuProcessOn(lockstepVm.primary()).pid())
                        .orElseThrow();
        try (var splitBrainMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            postVmAction("/protect?level=system");
            await().atMost(ClusterDriver.TIMEOUT)
                    .pollInterval(Duration.ofMillis(10))
                    .ignoreExceptions()
                    .until(() -> lockstepVm.vmJson().path("progress").path("percent").asInt() > 0);
            qemu.destroyForcibly();
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(lockstepVm.qemuProcesses())
                                    .hasSize(2)
                                    .noneMatch(replica -> replica.pid() == qemu.pid()));
            lockstepVm.awaitLockstep();
            splitBrainMonitor.assertNoViolation();
        }
        finishBootAndResync();
        assertThat(lockstepVm.guest().bootId().orElseThrow()).isNotEqualTo(bootId);
        assertThat(lockstepVm.appendLine()).as("number of the next line").isEqualTo(lineCount + 1);
    }

    @Test
    void guestThatBootsInLockstepBecomesReachable() {
        var lineCount = lockstepVm.appendLine();

        bootIntoLockstep();

        await().atMost(ClusterDriver.TIMEOUT.multipliedBy(3))
                .until(lockstepVm.guest()::isReachable);
        finishBootAndResync();
        assertThat(lockstepVm.appendLine()).as("number of the next line").isEqualTo(lineCount + 1);
    }

    /** Without TCP_NODELAY, each checkpoint waits 40 ms for a delayed TCP acknowledgment. */
    @Test
    void allQemuConnectionsUseTcpNoDelay() {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lockstepVm.qemuProcesses())
                                .hasSize(2)
                                .allSatisfy(qemu ->
                                        assertThat(TcpConnections.noDelayFlags(qemu.pid()))
                                                .as("TCP_NODELAY on %s", qemu.node())
                                                .containsOnly(true)));
    }

    @Test
    void guestContinuesWhenRelayDiesOrHangs() {
        for (var signal : List.of("KILL", "STOP")) {
            var relay = lockstepVm.qemuProcessOn(lockstepVm.primary()).relay().orElseThrow();
            long failovers = lockstepVm.vmJson().path("failovers").asLong();
            lockstepVm.assertUninterruptedWithWrites(
                    () -> LockstepVmDriver.signal(relay.pid(), signal), "");
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            !relay.isAlive()
                                    && lockstepVm.vmJson().path("failovers").asLong() > failovers);
            lockstepVm.awaitLockstep();
        }
    }

    /** A QEMU that exits in an orderly way first reports that it has lost its peer. */
    @Test
    void otherReplicaContinuesWhenQemuIsTerminated() {
        for (var server : List.of(lockstepVm.secondary(), lockstepVm.primary())) {
            var qemu = lockstepVm.qemuProcessOn(server);
            lockstepVm.assertUninterruptedWithWrites(
                    () -> {
                        LockstepVmDriver.signal(qemu.pid(), "TERM");
                        LockstepVmDriver.awaitKilled(qemu);
                    },
                    cluster.otherServer(server));
            lockstepVm.awaitLockstep();
        }
    }

    @Test
    void otherReplicaContinuesWhenQemuHangs() {
        var primary = lockstepVm.primary();
        lockstepVm.assertUninterruptedWithWrites(
                () -> lockstepVm.signalQemu(cluster.otherServer(primary), "STOP"), primary);
        lockstepVm.awaitLockstep();
        lockstepVm.assertUninterruptedWithWrites(
                () -> lockstepVm.signalQemu(primary, "STOP"), cluster.otherServer(primary));
    }

    /**
     * The disk fault also breaks the connection between the replicas. The secondary must not take
     * over, even if it is the first to report the broken connection.
     */
    @Test
    void dropsSecondaryWhoseDiskFails() {
        for (var fault : List.of(ComponentFault.DISK_ERROR, ComponentFault.DISK_READ_ONLY)) {
            var primary = lockstepVm.primary();
            var secondary = lockstepVm.secondary();
            lockstepVm.assertUninterruptedWithWrites(
                    () -> LAB.lab().injectFault(secondary, fault), primary);
            cluster.repair(secondary);
            lockstepVm.awaitLockstep();
        }
    }

    /**
     * QEMU acknowledges a write even if the secondary's disk is full. Belay must mark that disk as
     * outdated, or a failover would lose the write.
     */
    @Test
    void leavesLockstepWhenWriteFailsOnSecondaryDisk() {
        var primary = lockstepVm.primary();
        var secondary = lockstepVm.secondary();
        var lineCount = lockstepVm.appendLine();
        LAB.lab().injectFault(secondary, ComponentFault.DISK_FULL);
        try (var writer = new ContinuousClient(lockstepVm.address(), 8)) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> !lockstepVm.vmJson().path("state").asString().equals("Lockstep"));
            assertThat(lockstepVm.primary()).isEqualTo(primary);
            cluster.repair(secondary);
            lockstepVm.awaitLockstep();
            lineCount += writer.finish().size();
        }
        // Fail over and reboot, so that the lines are read from the former secondary's disk and not
        // from the guest's cache.
        lockstepVm.assertUninterrupted(() -> lockstepVm.signalQemu(primary, "KILL"), secondary);
        bootIntoLockstep();
        finishBootAndResync();
        assertThat(lockstepVm.guest().diskLineCount()).isEqualTo(lineCount);
    }

    @Test
    @Tag("smoke")
    void onlySecondarySurvivesWhenPrimaryIsPartitioned() {
        var primary = lockstepVm.primary();
        var secondary = lockstepVm.secondary();
        var loser = lockstepVm.qemuProcessOn(primary);
        var winner = lockstepVm.qemuProcessOn(secondary);
        try (var splitBrainMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            lockstepVm.assertUninterruptedWithWrites(
                    () -> cluster.lab().cutNetwork(primary, Lab.Direction.BOTH), secondary);
            // The old primary is cut off and cannot be told to stop. Its watchdog pauses it when
            // the lease expires.
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().unpausedQemuProcesses(VM))
                                    .containsExactly(winner));
            cluster.lab().healNetwork(primary);
            LockstepVmDriver.awaitKilled(loser);
            assertThat(lockstepVm.qemuProcesses()).contains(winner);
            assertThat(splitBrainMonitor.sampleCount()).isPositive();
            splitBrainMonitor.assertNoViolation();
        }
    }

    /** Both replicas are running, can reach the quorum, and ask to continue alone. */
    @Test
    void onlyOneReplicaSurvivesWhenLinkBetweenServersIsCut() {
        awaitLeaderAmong(List.of("witness"));
        var primary = lockstepVm.primary();
        var failoversBefore = lockstepVm.vmJson().path("failovers").asInt();
        var initialPidsAndIncarnations = pidsAndIncarnations();
        var replicas = lockstepVm.qemuProcesses();
        try (var splitBrainMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            lockstepVm.assertUninterruptedWithWrites(
                    () -> {
                        cluster.lab()
                                .cutNetwork(
                                        primary, cluster.otherServer(primary), Lab.Direction.BOTH);
                        await().atMost(ClusterDriver.TIMEOUT)
                                .ignoreExceptions()
                                .until(() ->
                                        lockstepVm.vmJson().path("failovers").asInt()
                                                > failoversBefore);
                    },
                    "");
            var winner = lockstepVm.primary();
            replicas.stream()
                    .filter(replica -> !replica.node().equals(winner))
                    .forEach(LockstepVmDriver::awaitKilled);
            assertThat(lockstepVm.qemuProcessOn(winner)).isIn(replicas);
            // The witness still reaches both servers, so neither is fenced, however long the outage
            // lasts.
            await().during(LINK_OUTAGE)
                    .atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(pidsAndIncarnations())
                                    .isEqualTo(initialPidsAndIncarnations));
            assertThat(splitBrainMonitor.sampleCount()).isPositive();
            splitBrainMonitor.assertNoViolation();
        }
        lockstepVm.assertNoClientErrors();
        cluster.lab().healNetwork(primary);
    }

    /**
     * Returns each node's process ID and incarnation, a counter that increases when the node
     * reboots or is fenced.
     */
    private static List<Object> pidsAndIncarnations() {
        return cluster.lab().status().nodes().stream()
                .<Object>map(node ->
                        List.of(
                                node.name(),
                                node.jvmPid(),
                                LAB.lab()
                                        .get("/api/v1/servers/" + node.name())
                                        .orElseThrow()
                                        .path("incarnation")
                                        .asString()))
                .toList();
    }

    @Test
    void connectionSurvivesLevelChangesAndSwitchover() {
        var primary = lockstepVm.primary();
        lockstepVm.assertUninterruptedWithWrites(LockstepTest::disableLockstep, primary);
        postVmAction("/protect?level=system");
        lockstepVm.awaitLockstep();
        lockstepVm.assertUninterruptedWithWrites(
                lockstepVm::switchOver, cluster.otherServer(primary));
    }

    @Test
    void primaryIsSilentBeforeTakeoverWhenItsNodeProcessHangs() {
        var primary = lockstepVm.primary();
        lockstepVm.assertUninterruptedWithWrites(
                () -> hangNodeProcessUntilTakeover(primary), cluster.otherServer(primary));
    }

    private static void hangNodeProcessUntilTakeover(String primary) {
        try (var splitBrainMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            await().atMost(ClusterDriver.TIMEOUT).until(() -> splitBrainMonitor.sampleCount() > 0);
            LAB.lab().pauseNodeProcess(primary);
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            LAB.lab().unblockedTaps(primary).isEmpty()
                                    && !LAB.lab()
                                            .unblockedTaps(cluster.otherServer(primary))
                                            .isEmpty());
            splitBrainMonitor.assertNoViolation();
        } finally {
            LAB.lab().resume(primary);
        }
    }

    /** Opens the secondary's packet filter manually, to simulate both replicas continuing alone. */
    @Test
    void monitorDetectsWhenBothPacketFiltersAreOpen() {
        var secondary = lockstepVm.secondary();
        var table = nft(secondary, "list tables netdev").strip().split(" ")[2];
        var tap =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(
                                () -> LAB.lab().unblockedTaps(lockstepVm.primary()),
                                taps -> !taps.isEmpty())
                        .getFirst();
        try (var splitBrainMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            await().atMost(ClusterDriver.TIMEOUT).until(() -> splitBrainMonitor.sampleCount() > 0);
            splitBrainMonitor.assertNoViolation();
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> {
                        nft(
                                secondary,
                                "add element netdev " + table + " open { " + tap + " timeout 2s }");
                        assertThatThrownBy(splitBrainMonitor::assertNoViolation)
                                .hasMessageContaining("servers that forwarded the packets of");
                    });
        }
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> LAB.lab().unblockedTaps(secondary).isEmpty());
    }

    private static String nft(String server, String command) {
        try {
            var nft =
                    new ProcessBuilder(
                                    "ip",
                                    "netns",
                                    "exec",
                                    LAB.lab().namespace(server),
                                    "nft",
                                    command)
                            .redirectErrorStream(true)
                            .start();
            return new String(nft.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        } catch (java.io.IOException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void connectionSurvivesEvacuationOfPrimaryServer() {
        var evacuatedServer = lockstepVm.primary();
        lockstepVm.assertUninterruptedWithWrites(
                () -> cluster.postServerAction(evacuatedServer, "/maintenance"),
                cluster.otherServer(evacuatedServer));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var maintenance = cluster.node(evacuatedServer).path("maintenance");
                    assertThat(maintenance.path("empty").asBoolean())
                            .as("%s", maintenance)
                            .isTrue();
                    assertThat(maintenance.path("unprotected").path(0).asString()).isEqualTo(VM);
                });
        cluster.awaitSingleQemu(VM);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var vm = lockstepVm.vmJson();
                    assertThat(vm.path("protection").asString()).isEqualTo("DEGRADED");
                    assertThat(vm.path("explanation").asString())
                            .contains("belay server activate " + evacuatedServer);
                });

        lockstepVm.assertUninterruptedWithWrites(
                () -> {
                    LAB.lab().cutPower(evacuatedServer);
                    LAB.lab().start(evacuatedServer);
                    LAB.lab().awaitReady(evacuatedServer, ClusterDriver.TIMEOUT);
                },
                cluster.otherServer(evacuatedServer));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        cluster.node(evacuatedServer)
                                .path("state")
                                .asString()
                                .equals("maintenance"));

        lockstepVm.assertUninterruptedWithWrites(
                () -> {
                    cluster.postServerAction(evacuatedServer, "/activate");
                    lockstepVm.awaitLockstep();
                },
                cluster.otherServer(evacuatedServer));
    }

    /**
     * The witness is the preferred Raft leader, so that a server failure requires no election. The
     * witness also hosts the VM's supervisor actor.
     */
    @Test
    void lockstepSurvivesWitnessLossAndWitnessBecomesLeaderAgain() {
        var initialFingerprint = pairFingerprint();
        // Force one of the servers to become the leader.
        LAB.lab().cutPower("witness");
        try {
            awaitLeaderAmong(LAB.lab().servers());
            // The supervisor restarts on another node, and must report the same state for the VM.
            lockstepVm.assertUninterruptedWithWrites(
                    () ->
                            await().atMost(ClusterDriver.TIMEOUT)
                                    .ignoreExceptions()
                                    .until(() -> lockstepVm.vmJson().path("current").asBoolean()),
                    "");
            assertThat(pairFingerprint()).isEqualTo(initialFingerprint);
        } finally {
            LAB.lab().start("witness");
        }
        LAB.lab().awaitReady(ClusterDriver.TIMEOUT);
        awaitLeaderAmong(List.of("witness"));
        lockstepVm.assertNoClientErrors();
    }

    /** Returns values that would change if either replica failed or restarted. */
    private static List<Object> pairFingerprint() {
        var vm = lockstepVm.vmJson();
        return List.of(
                vm.path("state").asString(),
                vm.path("primary").asString(),
                vm.path("secondary").asString(),
                vm.path("epoch").asLong(),
                vm.path("failovers").asInt(),
                lockstepVm.qemuProcesses());
    }

    /**
     * Uses a long timeout, because a leader that recently transferred leadership waits before the
     * next transfer.
     */
    private static void awaitLeaderAmong(List<String> nodes) {
        await().atMost(ClusterDriver.TIMEOUT.multipliedBy(2))
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(cluster.raftLeader()).isIn(nodes));
    }

    /** Reboots the VM, and returns once it is in lockstep. Its guest may still be booting then. */
    private static void bootIntoLockstep() {
        postVmAction("/stop?kill=true");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> lockstepVm.vmJson().path("state").asString().equals("Stopped"));
        postVmAction("/start");
        lockstepVm.awaitLockstep();
    }

    /**
     * Lets the guest finish booting on one server, and then restores lockstep. In lockstep, an
     * emulated guest may take minutes to boot on a busy machine.
     */
    private static void finishBootAndResync() {
        disableLockstep();
        cluster.awaitReachable(lockstepVm.guest());
        postVmAction("/protect?level=system");
        lockstepVm.awaitLockstep();
        lockstepVm.reconnect();
    }

    private static void disableLockstep() {
        postVmAction("/protect?level=restart");
        cluster.awaitSingleQemu(VM);
        cluster.awaitRunning(VM);
    }

    private static void postVmAction(String actionPath) {
        assertThat(RawApi.call(LAB.lab(), "POST", "/api/v1/vms/" + VM + actionPath, "").status())
                .isEqualTo(202);
    }
}
