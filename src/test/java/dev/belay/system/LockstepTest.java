package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.ComponentFault;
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
 * A VM on two servers. Whatever is lost, somebody who holds one TCP connection through all of it
 * gets every reply, once, and no acknowledged line is lost.
 */
@Tag("lockstep")
class LockstepTest {
    private static final String VM = LockstepVmDriver.VM;

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    /** More than a server that answers without joining is given until it counts as lost. */
    private static final Duration LINK_OUTAGE = Duration.ofSeconds(20);

    /** What lockstep does not compare, IPv6 say. */
    private static final String UNCOMPARED_TRAFFIC_RULE = "ether type != ";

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

    /** All but one of them are the primary's: five failovers. */
    @Test
    void connectionSurvivesSixConsecutiveQemuCrashes() {
        for (int round = 1; round <= 6; round++) {
            var primary = lockstepVm.primary();
            var victim = round == 2 ? cluster.otherServer(primary) : primary;
            lockstepVm.assertUninterruptedWithWrites(() -> lockstepVm.signal(victim, "KILL"), cluster.otherServer(victim));
            lockstepVm.awaitLockstep();
        }
    }

    /** Most deaths come in the middle of a checkpoint, as there is hardly anything else. */
    @Test
    void survivesQemuCrashesDuringFrequentCheckpoints() {
        var lines = lockstepVm.append();
        try (var writer = new ContinuousClient(lockstepVm.address(), 8);
                // What port 9 replies differs between the copies, so each reply is a checkpoint.
                var divergentClient = new ContinuousClient(lockstepVm.address(), 9)) {
            for (int round = 1; round <= 3; round++) {
                var repliesBefore = divergentClient.replyCount();
                await().atMost(ClusterDriver.TIMEOUT).until(() -> divergentClient.replyCount() > repliesBefore + 10);
                var primary = lockstepVm.primary();
                lockstepVm.assertUninterrupted(() -> lockstepVm.signal(primary, "KILL"), cluster.otherServer(primary));
                lockstepVm.awaitLockstep();
            }
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> lockstepVm.vmJson().path("lockstep").path("diverged").asInt() > 10);
            divergentClient.finish();
            var lineNumbers = writer.finish();
            assertThat(lineNumbers)
                    .as("consecutive line numbers")
                    .isNotEmpty()
                    .isEqualTo(
                            LongStream.rangeClosed(lines + 1, lines + lineNumbers.size())
                                    .mapToObj(Long::toString)
                                    .toList());
            assertThat(lockstepVm.guest().lineCount()).isEqualTo(lines + lineNumbers.size());
        }
    }

    /** Until lockstep is reached the second copy is worth nothing: the guest boots anew. */
    @Test
    void restartsAndResyncsWhenQemuCrashesDuringSync() {
        disableLockstep();
        var lines = lockstepVm.append();
        var bootId = lockstepVm.guest().bootId().orElseThrow();
        // The process is looked up now, as the raise may be over within a second.
        var qemu = ProcessHandle.of(lockstepVm.qemu(lockstepVm.primary()).pid()).orElseThrow();
        try (var filterMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            postVmAction("/protect?level=system");
            await().atMost(ClusterDriver.TIMEOUT)
                    .pollInterval(Duration.ofMillis(10))
                    .ignoreExceptions()
                    .until(() -> lockstepVm.vmJson().path("progress").path("percent").asInt() > 0);
            qemu.destroyForcibly();
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(lockstepVm.qemus())
                                    .hasSize(2)
                                    .noneMatch(replica -> replica.pid() == qemu.pid()));
            lockstepVm.awaitLockstep();
            filterMonitor.check();
        }
        finishBootAndResync();
        assertThat(lockstepVm.guest().bootId().orElseThrow()).isNotEqualTo(bootId);
        assertThat(lockstepVm.append()).as("number of the next line").isEqualTo(lines + 1);
    }

    @Test
    void guestThatBootsInLockstepBecomesReachable() {
        var lines = lockstepVm.append();

        bootIntoLockstep();

        await().atMost(ClusterDriver.TIMEOUT.multipliedBy(3)).until(lockstepVm.guest()::isReachable);
        finishBootAndResync();
        assertThat(lockstepVm.append()).as("number of the next line").isEqualTo(lines + 1);
    }

    /** Otherwise each checkpoint waits 40 ms for an acknowledgement of TCP. */
    @Test
    void allQemuConnectionsUseTcpNoDelay() {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lockstepVm.qemus())
                                .hasSize(2)
                                .allSatisfy(qemu ->
                                        assertThat(TcpConnections.noDelayFlags(qemu.pid()))
                                                .as("TCP_NODELAY on %s", qemu.node())
                                                .containsOnly(true)));
    }

    @Test
    void otherReplicaContinuesWhenQemuHangs() {
        var primary = lockstepVm.primary();
        lockstepVm.assertUninterruptedWithWrites(() -> lockstepVm.signal(cluster.otherServer(primary), "STOP"), primary);
        lockstepVm.awaitLockstep();
        lockstepVm.assertUninterruptedWithWrites(() -> lockstepVm.signal(primary, "STOP"), cluster.otherServer(primary));
    }

    /** It loses the first one, too, and must not be chosen for being quicker to say so. */
    @Test
    void dropsSecondaryWhoseDiskFails() {
        for (var fault : List.of(ComponentFault.DISK_ERROR, ComponentFault.DISK_READ_ONLY)) {
            var primary = lockstepVm.primary();
            var secondary = lockstepVm.secondary();
            lockstepVm.assertUninterruptedWithWrites(() -> LAB.lab().fail(secondary, fault), primary);
            cluster.repair(secondary);
            lockstepVm.awaitLockstep();
        }
    }

    /** QEMU acknowledges what did not fit there: were that copy kept, a failover would lose it. */
    @Test
    void leavesLockstepWhenWriteFailsOnSecondaryDisk() {
        var primary = lockstepVm.primary();
        var secondary = lockstepVm.secondary();
        var lines = lockstepVm.append();
        LAB.lab().fail(secondary, ComponentFault.DISK_FULL);
        try (var writer = new ContinuousClient(lockstepVm.address(), 8)) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> !lockstepVm.vmJson().path("state").asText().equals("Lockstep"));
            assertThat(lockstepVm.primary()).isEqualTo(primary);
            cluster.repair(secondary);
            lockstepVm.awaitLockstep();
            lines += writer.finish().size();
        }
        // It goes on there, and what it only remembers does not count.
        lockstepVm.assertUninterrupted(() -> lockstepVm.signal(primary, "KILL"), secondary);
        bootIntoLockstep();
        finishBootAndResync();
        assertThat(lockstepVm.guest().lineCount()).isEqualTo(lines);
    }

    @Test
    @Tag("smoke")
    void onlySecondarySurvivesWhenPrimaryIsPartitioned() {
        var primary = lockstepVm.primary();
        var secondary = lockstepVm.secondary();
        var loser = lockstepVm.qemu(primary);
        var winner = lockstepVm.qemu(secondary);
        try (var filterMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            lockstepVm.assertUninterruptedWithWrites(() -> cluster.lab().cut(primary, Lab.Direction.BOTH), secondary);
            // Nobody can tell it: it stands still by itself.
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().runningQemus(VM)).containsExactly(winner));
            cluster.lab().heal(primary);
            LockstepVmDriver.awaitKilled(loser);
            assertThat(lockstepVm.qemus()).contains(winner);
            assertThat(filterMonitor.sampleCount()).isPositive();
            filterMonitor.check();
        }
    }

    /** Both live, both hear the quorum and both ask to go on. */
    @Test
    void onlyOneReplicaSurvivesWhenLinkBetweenServersIsCut() {
        awaitLeaderAmong(List.of("witness"));
        var primary = lockstepVm.primary();
        var failoversBefore = lockstepVm.vmJson().path("failovers").asInt();
        var initialNodeState = pidsAndIncarnations();
        var replicas = lockstepVm.qemus();
        try (var filterMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            lockstepVm.assertUninterruptedWithWrites(
                    () -> {
                        cluster.lab().cut(primary, cluster.otherServer(primary), Lab.Direction.BOTH);
                        await().atMost(ClusterDriver.TIMEOUT)
                                .ignoreExceptions()
                                .until(() -> lockstepVm.vmJson().path("failovers").asInt() > failoversBefore);
                    },
                    "");
            var winner = lockstepVm.primary();
            replicas.stream().filter(replica -> !replica.node().equals(winner)).forEach(LockstepVmDriver::awaitKilled);
            assertThat(lockstepVm.qemu(winner)).isIn(replicas);
            // Each is heard by the witness, so nobody is lost, however long it takes.
            await().during(LINK_OUTAGE)
                    .atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> assertThat(pidsAndIncarnations()).isEqualTo(initialNodeState));
            assertThat(filterMonitor.sampleCount()).isPositive();
            filterMonitor.check();
        }
        lockstepVm.assertNoClientErrors();
        cluster.lab().heal(primary);
    }

    /** The process of each node, and the life of each server. */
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
                                        .asText()))
                .toList();
    }

    @Test
    void connectionSurvivesLevelChangesAndSwitchover() {
        var primary = lockstepVm.primary();
        assertThat(packetFilterRules(primary)).contains(UNCOMPARED_TRAFFIC_RULE);
        lockstepVm.assertUninterruptedWithWrites(LockstepTest::disableLockstep, primary);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(packetFilterRules(primary))
                                .contains("iifname @open accept")
                                .doesNotContain(UNCOMPARED_TRAFFIC_RULE));
        postVmAction("/protect?level=system");
        lockstepVm.awaitLockstep();
        lockstepVm.assertUninterruptedWithWrites(lockstepVm::switchOver, cluster.otherServer(primary));
    }

    /** Opened by hand, as it would be if both copies were told to go on. */
    @Test
    void monitorDetectsSecondOpenPacketFilter() {
        var secondary = lockstepVm.secondary();
        var table = nft(secondary, "list tables netdev").strip().split(" ")[2];
        var tap =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(() -> LAB.lab().openTaps(lockstepVm.primary()), taps -> !taps.isEmpty())
                        .getFirst();
        try (var filterMonitor = new PacketFilterMonitor(LAB.lab(), VM)) {
            await().atMost(ClusterDriver.TIMEOUT).until(() -> filterMonitor.sampleCount() > 0);
            filterMonitor.check();
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> {
                        nft(
                                secondary,
                                "add element netdev " + table + " open { " + tap + " timeout 2s }");
                        assertThatThrownBy(filterMonitor::check)
                                .hasMessageContaining("servers that forwarded the packets of");
                    });
        }
        await().atMost(ClusterDriver.TIMEOUT).until(() -> LAB.lab().openTaps(secondary).isEmpty());
    }

    /** The rules for what guests send there. */
    private static String packetFilterRules(String server) {
        return nft(server, "list ruleset");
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
        lockstepVm.assertUninterruptedWithWrites(() -> cluster.postServerAction(evacuatedServer, "/maintenance"), cluster.otherServer(evacuatedServer));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var maintenance = cluster.node(evacuatedServer).path("maintenance");
                    assertThat(maintenance.path("empty").asBoolean())
                            .as("%s", maintenance)
                            .isTrue();
                    assertThat(maintenance.path("unprotected").path(0).asText()).isEqualTo(VM);
                });
        cluster.awaitSingleQemu(VM);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var vm = lockstepVm.vmJson();
                    assertThat(vm.path("protection").asText()).isEqualTo("DEGRADED");
                    assertThat(vm.path("explanation").asText())
                            .contains("belay server activate " + evacuatedServer);
                });

        lockstepVm.assertUninterruptedWithWrites(
                () -> {
                    LAB.lab().kill(evacuatedServer);
                    LAB.lab().start(evacuatedServer);
                    LAB.lab().awaitReady(evacuatedServer, ClusterDriver.TIMEOUT);
                },
                cluster.otherServer(evacuatedServer));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.node(evacuatedServer).path("state").asText().equals("maintenance"));

        lockstepVm.assertUninterruptedWithWrites(
                () -> {
                    cluster.postServerAction(evacuatedServer, "/activate");
                    lockstepVm.awaitLockstep();
                },
                cluster.otherServer(evacuatedServer));
    }

    /**
     * Then the loss of either needs no election before the other one goes on. The witness is also
     * what decides for the VM, until it dies.
     */
    @Test
    void lockstepSurvivesWitnessLossAndWitnessBecomesLeaderAgain() {
        var initialState = lockstepState();
        // So that one of them leads first, and keeps that when the witness is back.
        LAB.lab().kill("witness");
        try {
            awaitLeaderAmong(LAB.lab().servers());
            // Somebody else decides for it by now, and knows it as it was.
            lockstepVm.assertUninterruptedWithWrites(
                    () ->
                            await().atMost(ClusterDriver.TIMEOUT)
                                    .ignoreExceptions()
                                    .until(() -> lockstepVm.vmJson().path("current").asBoolean()),
                    "");
            assertThat(lockstepState()).isEqualTo(initialState);
        } finally {
            LAB.lab().start("witness");
        }
        LAB.lab().awaitReady(ClusterDriver.TIMEOUT);
        awaitLeaderAmong(List.of("witness"));
        lockstepVm.assertNoClientErrors();
    }

    /** Who runs it, by which rights and in which processes, and how often it went elsewhere. */
    private static List<Object> lockstepState() {
        var vm = lockstepVm.vmJson();
        return List.of(
                vm.path("state").asText(),
                vm.path("primary").asText(),
                vm.path("secondary").asText(),
                vm.path("epoch").asLong(),
                vm.path("failovers").asInt(),
                lockstepVm.qemus());
    }

    /** For long: one that handed over before rests first. */
    private static void awaitLeaderAmong(List<String> nodes) {
        await().atMost(ClusterDriver.TIMEOUT.multipliedBy(2))
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(cluster.journalLeader()).isIn(nodes));
    }

    /** Reboots the VM, and returns once it is in lockstep. Its guest may still be booting then. */
    private static void bootIntoLockstep() {
        postVmAction("/stop?kill=true");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> lockstepVm.vmJson().path("state").asText().equals("Stopped"));
        postVmAction("/start");
        lockstepVm.awaitLockstep();
    }

    /**
     * Lets the guest end its boot on one server. In lockstep an emulated guest boots slower, for
     * minutes on a busy machine, and its second copy may not survive that.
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
