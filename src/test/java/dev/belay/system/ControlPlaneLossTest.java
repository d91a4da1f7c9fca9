package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Injects failures into the control plane, which consists of the journal (the cluster's Raft log)
 * and the nodes that vote on it.
 */
@Tag("failover")
class ControlPlaneLossTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    /** Long enough to cause a failover if a server could not renew its lease. */
    private static final Duration LINK_OUTAGE_DURATION = Duration.ofSeconds(6);

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    /** The witness is the coordinator: the node that hosts the supervisor of every VM. */
    @Test
    void vmKeepsRunningWhenCoordinatingWitnessFails() {
        var guest = cluster.createVm("web", TestVm.Disk.EPHEMERAL);
        var epoch = cluster.epoch("web");
        var bootId = guest.bootId();

        cluster.lab().cutPower("witness");
        awaitJournalWritable("journal is writable without the witness");
        assertThat(guest.bootId()).isEqualTo(bootId);
        assertThat(cluster.epoch("web")).isEqualTo(epoch);

        // Check that the new coordinator restarts the VM when QEMU exits.
        ProcessHandle.of(cluster.lab().qemuProcesses("web").getFirst().pid())
                .orElseThrow()
                .destroyForcibly();
        cluster.awaitNewerEpoch("web", epoch, guest);
        cluster.lab().start("witness");
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.deleteVm("web");
    }

    @Test
    void vmSurvivesLossOfJournalLeader() {
        var guest = cluster.createVm("db", TestVm.Disk.EPHEMERAL);
        var epoch = cluster.epoch("db");
        var bootId = guest.bootId();
        var leader = cluster.raftLeader();
        boolean runsOnLeader = leader.equals(cluster.serverOf("db"));

        cluster.lab().cutPower(leader);
        if (runsOnLeader) {
            cluster.awaitNewerEpoch("db", epoch, guest);
        } else {
            awaitJournalWritable("journal is writable without its former leader");
            assertThat(guest.bootId())
                    .as("boot ID of a VM that did not run on the leader")
                    .isEqualTo(bootId);
        }
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> !cluster.raftLeader().equals(leader));
        cluster.assertSingleQemu("db");
        cluster.lab().start(leader);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.deleteVm("db");
    }

    /**
     * One server is the leader. The other server can no longer reach it directly, and must renew
     * its lease through the witness.
     */
    @Test
    void vmsKeepRunningWhenLinkToJournalLeaderIsCut() {
        var vms = List.of("vm1", "vm2");
        for (var vm : vms) {
            cluster.lab().createVm(TestVm.of(vm).withoutGuest());
            cluster.awaitRunning(vm);
        }
        assertThat(cluster.serverOf("vm1")).isNotEqualTo(cluster.serverOf("vm2"));
        electServerAsLeader();
        var initialQemus = qemusByVm(vms);

        cluster.lab().cutNetwork("alpha", "bravo", Lab.Direction.BOTH);
        await().during(LINK_OUTAGE_DURATION)
                .atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> assertThat(qemusByVm(vms)).isEqualTo(initialQemus));
        cluster.lab().healNetwork("alpha");
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        assertThat(qemusByVm(vms)).isEqualTo(initialQemus);
        vms.forEach(cluster::deleteVm);
    }

    /**
     * Restarts the witness until a server is the journal leader. One restart may not be enough: on
     * a busy machine, the witness can regain leadership as soon as it rejoins.
     */
    private void electServerAsLeader() {
        await().atMost(ClusterDriver.TIMEOUT.multipliedBy(3))
                .until(() -> {
                    cluster.lab().cutPower("witness");
                    await().atMost(ClusterDriver.TIMEOUT)
                            .ignoreExceptions()
                            .until(() -> cluster.lab().servers().contains(cluster.raftLeader()));
                    cluster.lab().start("witness");
                    cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
                    return cluster.lab().servers().contains(cluster.raftLeader());
                });
    }

    private Map<String, List<Lab.Qemu>> qemusByVm(List<String> vms) {
        return vms.stream().collect(Collectors.toMap(vm -> vm, cluster.lab()::qemuProcesses));
    }

    @Test
    void vmsRestartAfterClusterWidePowerCut() {
        var guest = cluster.createVm("phoenix", TestVm.Disk.SHARED);
        assertThat(guest.appendLineToDisk("before the power cut")).contains(1L);
        var epoch = cluster.epoch("phoenix");

        cluster.lab().nodes().forEach(cluster.lab()::cutPower);
        assertThat(cluster.lab().serversRunning("phoenix")).isEmpty();
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);

        cluster.awaitNewerEpoch("phoenix", epoch, guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        cluster.assertSingleQemu("phoenix");
        cluster.deleteVm("phoenix");
    }

    /**
     * Simulates a shutdown triggered by a UPS. If the other voters exited before the last guest had
     * stopped, that guest's server would lose its lease and pause the guest.
     */
    @Test
    void simultaneousShutdownKeepsQuorumUntilLastGuestStops() {
        var guest = cluster.createVm("last", TestVm.Disk.SHARED);
        var server = cluster.serverOf("last");
        long shutdownsBefore = gracefulShutdownCount(server);

        CompletableFuture.allOf(
                        cluster.lab().nodes().stream()
                                .map(node ->
                                        CompletableFuture.runAsync(
                                                () -> cluster.lab().shutDown(node),
                                                Thread::startVirtualThread))
                                .toArray(CompletableFuture[]::new))
                .join();

        assertThat(gracefulShutdownCount(server))
                .as("graceful shutdowns")
                .isEqualTo(shutdownsBefore + 1);
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitReachable(guest);
        cluster.deleteVm("last");
    }

    /**
     * Counts the shutdowns in which the node exited only after the journal had recorded all of its
     * VMs as stopped.
     */
    private long gracefulShutdownCount(String server) {
        try (var lines = Files.lines(cluster.lab().logFile(server))) {
            return lines.filter(line -> line.contains("no VMs are left")).count();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void awaitJournalWritable(String description) {
        await(description)
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        RawApi.call(
                                                cluster.lab(),
                                                "POST",
                                                "/api/v1/vms?start=false",
                                                minimalVmSpec("probe"))
                                        .status()
                                == 201);
        RawApi.call(cluster.lab(), "DELETE", "/api/v1/vms/probe", "");
    }

    static String minimalVmSpec(String name) {
        return """
        {"name": "%s", "cpus": 1, "memoryMiB": 64, "disks": [{"name": "root", "kind": "ephemeral", "sizeMiB": 8}]}
        """
                .formatted(name);
    }

    static String minimalVmSpecPinnedTo(String name, String server) {
        return minimalVmSpec(name)
                .replace("\"cpus\"", "\"placement\": {\"only\": [\"" + server + "\"]}, \"cpus\"");
    }
}
