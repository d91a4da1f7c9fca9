package dev.belay.system;

import static dev.belay.system.ClusterDriver.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;

/** Tests that VMs with shared disks pause without a lease, and still fail over without delay. */
@Tag("failover")
class SharedDiskPauseTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static final String PLAIN = "plain-disk";
    private static final String FAST = "fast-disk";
    private static final Map<String, GuestClient> guests = new TreeMap<>();

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    /** Puts both VMs on one server. One of them gets there by live migration. */
    @BeforeAll
    static void createVms() {
        var driver = new ClusterDriver(LAB.lab());
        driver.finishUpdate();
        for (var name : List.of(PLAIN, FAST)) {
            var vm = TestVm.of(name).withDisk(TestVm.Disk.SHARED).withFastPath(name.equals(FAST));
            var guest = new GuestClient(LAB.lab().createVm(vm.withBootTimeout(TIMEOUT)).address());
            assertThat(guest.appendLineToDisk("kept")).contains(1L);
            guests.put(name, guest);
        }
        var evacuated = driver.serverOf(FAST);
        driver.postServerAction(evacuated, "/maintenance");
        driver.awaitEvacuated(evacuated);
        driver.postServerAction(evacuated, "/activate");
    }

    @BeforeEach
    void awaitProtected() {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> lab.nodes().stream().allMatch(node -> protectedVms(node).size() == 2));
    }

    @AfterEach
    void repairAndCheckDisks() {
        lab.nodes().forEach(lab::start);
        lab.repairAll();
        lab.awaitReady(TIMEOUT);
        guests.values().forEach(guest -> assertThat(guest.diskLineCount()).isEqualTo(1));
    }

    @Test
    void switchOutageRebootsNothing() {
        var server = cluster.serverOf(PLAIN);
        var bootIds = bootIds();

        lab.powerOffSwitch();
        await().during(Duration.ofSeconds(40)).atMost(TIMEOUT).until(this::areAllPaused);
        lab.nodes().forEach(node -> assertThat(protectedVms(node)).isEmpty());
        // The port of the VMs' server comes up last.
        lab.cutNetwork(server, Lab.Direction.BOTH);
        lab.powerOnSwitch();
        await().during(Duration.ofSeconds(7)).atMost(TIMEOUT).until(this::areAllPaused);
        lab.healNetwork(server);

        awaitProtected();
        assertThat(bootIds()).isEqualTo(bootIds);
    }

    @Test
    void firstStartSucceedsAlthoughIsolatedNodeHangs() {
        var server = cluster.serverOf(PLAIN);
        var epochs = new TreeMap<String, Long>();
        guests.keySet().forEach(vm -> epochs.put(vm, cluster.epoch(vm)));

        lab.cutNetwork(server, Lab.Direction.BOTH);
        lab.pauseNodeProcess(server);
        var expected = List.of(cluster.otherServer(server));
        await().atMost(TIMEOUT)
                .until(() ->
                        guests.keySet().stream()
                                .map(lab::serversRunning)
                                .allMatch(expected::equals));
        lab.repairAll();

        guests.forEach((vm, guest) -> {
            long epoch = epochs.getOrDefault(vm, 0L);
            cluster.awaitNewerEpoch(vm, epoch, guest);
            assertThat(cluster.epoch(vm)).as("no start failed").isEqualTo(epoch + 1);
        });
    }

    @Test
    void survivorResumesPausedVmAndReportsKilledOne() throws IOException {
        var server = cluster.serverOf(PLAIN);
        var others = lab.nodes().stream().filter(node -> !node.equals(server)).toList();
        var survivingQemus = lab.qemuProcesses(FAST);
        long killedEpoch = cluster.epoch(PLAIN);
        int oldLogLines = Files.readAllLines(lab.logFile(server)).size();

        others.forEach(lab::cutPower);
        await().atMost(TIMEOUT).until(() -> areAllPaused() && protectedVms(server).isEmpty());
        ProcessHandle.of(lab.qemuProcesses(PLAIN).getFirst().pid()).orElseThrow().destroyForcibly();
        others.forEach(lab::start);

        var firstProtected =
                await().atMost(TIMEOUT)
                        .ignoreExceptions()
                        .until(
                                () ->
                                        protectedVms(server).stream()
                                                .filter(vm ->
                                                        vm.path("name").asString().equals(PLAIN))
                                                .toList(),
                                vms -> !vms.isEmpty());
        assertThat(firstProtected.getFirst().path("epoch").asLong()).isGreaterThan(killedEpoch);
        guests.values().forEach(cluster::awaitReachable);
        assertThat(lab.unpausedQemuProcesses(FAST)).isEqualTo(survivingQemus);
        assertThat(Files.readAllLines(lab.logFile(server)).stream().skip(oldLogLines))
                .filteredOn(line -> line.contains("resumed after being paused"))
                .isNotEmpty()
                .noneMatch(line -> line.contains(PLAIN + " e" + killedEpoch + " "));
    }

    private boolean areAllPaused() {
        return guests.keySet().stream().allMatch(vm -> lab.unpausedQemuProcesses(vm).isEmpty());
    }

    private List<String> bootIds() {
        guests.values().forEach(cluster::awaitReachable);
        return guests.values().stream().map(guest -> guest.bootId().orElseThrow()).toList();
    }

    private List<JsonNode> protectedVms(String node) {
        return RawApi.call(lab.apiUri(node), "GET", "/api/v1/vms", "")
                .body()
                .valueStream()
                .filter(vm -> vm.path("protection").asString().equals("PROTECTED"))
                .toList();
    }
}
