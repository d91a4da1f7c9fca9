package dev.belay.system;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.FenceBehavior;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests that no guest reboots when node processes restart, crash or hang. The lease has its default
 * duration, and fence agents power off any server that is silent for a second.
 */
@Tag("failover")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class NodeProcessOutageTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "nodeoutage",
                    options ->
                            options.withFenceAgents(FenceBehavior.WORKS)
                                    .withSettings("belay.fencing.after-silence = 1s"));

    private static final String MIRRORED = "mirrored";
    private static final String SHARED = "shared";
    private static final String LOCKSTEP = "lockstep";

    /** About twice as long as it takes to fence a dead server. */
    private static final Duration OUTAGE = Duration.ofSeconds(8);

    /** Longer than the cluster waits for a single node process. */
    private static final Duration LONG_OUTAGE = Duration.ofSeconds(20);

    private static final Map<String, GuestClient> GUESTS = new LinkedHashMap<>();

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @BeforeAll
    static void createVms() {
        var cluster = new ClusterDriver(LAB.lab());
        GUESTS.put(MIRRORED, cluster.createVm(MIRRORED, TestVm.Disk.MIRRORED));
        GUESTS.put(SHARED, cluster.createVm(SHARED, TestVm.Disk.SHARED));
        GUESTS.put(LOCKSTEP, cluster.createVm(LOCKSTEP, TestVm.Disk.MIRRORED));
    }

    /** Runs first, because leadership returns to the witness once a VM is in lockstep. */
    @Test
    @Order(1)
    void raftLeaderHangs() {
        var leader = cluster.raftLeader();
        assertGuestsSurvive(() -> hangUntilEvicted(leader));
        if (!lab.servers().contains(leader)) {
            assertGuestsSurvive(() -> hangUntilEvicted(cluster.raftLeader()));
        }
    }

    @Test
    void processOfLockstepPrimaryHangs() {
        enterLockstep();
        assertGuestsSurvive(() -> hangUntilEvicted(cluster.serverOf(LOCKSTEP)));
    }

    @Test
    void allProcessesHang() {
        enterLockstep();
        assertGuestsSurvive(() -> hang(lab.nodes()));
    }

    @Test
    void processRestarts() {
        enterLockstep();
        var process = ProcessHandle.of(cluster.nodePid(cluster.serverOf(SHARED))).orElseThrow();
        assertGuestsSurvive(() -> {
            process.destroy();
            await().atMost(ClusterDriver.TIMEOUT).until(() -> !process.isAlive());
        });
    }

    @Test
    void processIsDownForSeveralLeases() {
        enterLockstep();
        assertGuestsSurvive(() -> crash(List.of(cluster.serverOf(SHARED)), OUTAGE));
    }

    @Test
    void allProcessesCrash() {
        enterLockstep();
        assertGuestsSurvive(() -> crash(lab.nodes(), LONG_OUTAGE));
    }

    @Test
    @Order(Integer.MAX_VALUE)
    void vmFailsOverWhenProcessHangsForGood() {
        var vm = new MirroredVmDriver(cluster, MIRRORED, requireNonNull(GUESTS.get(MIRRORED)));
        vm.awaitMirrored();

        vm.assertFailsOver(() -> lab.pauseNodeProcess(cluster.serverOf(MIRRORED)));

        assertThat(cluster.stepDescriptions(cluster.lastFailoverReport(MIRRORED)))
                .anyMatch(step -> step.contains("watchdogs accept connections"));
    }

    private void enterLockstep() {
        if (!cluster.vm(LOCKSTEP).path("level").asString().equals("SYSTEM")) {
            lab.post("/api/v1/vms/" + LOCKSTEP + "/protect?level=system");
        }
        lab.awaitLockstep(LOCKSTEP, ClusterDriver.TIMEOUT);
    }

    /** The other nodes evict a hung node, whose process therefore restarts after it resumes. */
    private void hangUntilEvicted(String node) {
        var process = ProcessHandle.of(cluster.nodePid(node)).orElseThrow();
        hang(List.of(node));
        await().atMost(ClusterDriver.TIMEOUT).until(() -> !process.isAlive());
    }

    private void hang(List<String> nodes) {
        nodes.forEach(lab::pauseNodeProcess);
        assertNoVmIsKilledFor(OUTAGE);
        nodes.forEach(lab::resume);
    }

    private void crash(List<String> nodes, Duration downtime) {
        nodes.forEach(lab::crashWithoutRestart);
        assertNoVmIsKilledFor(downtime);
        nodes.forEach(lab::start);
    }

    private void assertNoVmIsKilledFor(Duration duration) {
        await().during(duration)
                .atMost(duration.multipliedBy(2))
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() ->
                        assertThat(GUESTS.keySet())
                                .noneMatch(vm -> lab.qemuProcesses(vm).isEmpty()));
    }

    /** Asserts that every guest keeps its boot ID and its data, and can write again. */
    private void assertGuestsSurvive(Runnable outage) {
        awaitProtected();
        var bootIds = bootIds();
        var expectedLines = appendLines().stream().map(number -> number + 1).toList();

        outage.run();
        lab.awaitReady(ClusterDriver.TIMEOUT);
        awaitProtected();

        assertThat(bootIds()).as("boot IDs of %s", GUESTS.keySet()).isEqualTo(bootIds);
        assertThat(appendLines()).isEqualTo(expectedLines);
    }

    private void awaitProtected() {
        for (var vm : GUESTS.keySet()) {
            await(vm + " is protected")
                    .atMost(ClusterDriver.TIMEOUT)
                    .until(() -> cluster.vm(vm).path("protection").asString().equals("PROTECTED"));
        }
    }

    private static List<String> bootIds() {
        return GUESTS.values().stream()
                .map(guest ->
                        await().atMost(ClusterDriver.TIMEOUT)
                                .until(guest::bootId, Optional::isPresent)
                                .orElseThrow())
                .toList();
    }

    private static List<Long> appendLines() {
        return GUESTS.values().stream()
                .map(guest ->
                        new GuestClient(guest.address(), (int) ClusterDriver.TIMEOUT.toMillis()))
                .map(guest -> guest.appendLineToDisk("line").orElseThrow())
                .toList();
    }
}
