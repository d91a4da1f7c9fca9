package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that a node's problems never split the cluster or disturb its VMs. The tests cover
 * restarts, duplicate node names, and lost or full data directories.
 *
 * <p>The journal is the cluster's Raft log.
 */
@Tag("join")
class NodeIdentityTest {
    /** The short cool-down prevents servers from being quarantined for repeated failures. */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "identity", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @TempDir Path directory;

    @AfterEach
    void awaitSingleCluster() {
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        for (var node : cluster.lab().nodes()) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() ->
                            assertThat(
                                            RawApi.call(
                                                            cluster.lab().apiUri(node),
                                                            "GET",
                                                            "/api/v1/servers",
                                                            "")
                                                    .body()
                                                    .findValuesAsString("state"))
                                    .as("node states reported by %s", node)
                                    .containsOnly("up"));
        }
    }

    /**
     * The first node in the configuration is the most likely to form a new cluster by mistake. Each
     * new cluster gets a higher generation number.
     */
    @Test
    void restartOfFirstListedNodeFormsNoSecondCluster() {
        var firstNode = cluster.lab().nodes().getFirst();
        for (int crash = 1; crash <= 2; crash++) {
            cluster.lab().crashNodeProcess(firstNode);
            int expectedStarts = 1 + crash;
            // Poll the log, because the node reports ready shortly before it logs that it has
            // joined.
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().lastLogLines(firstNode, 10_000))
                                    .filteredOn(
                                            line -> line.contains("joined the cluster, generation"))
                                    .hasSize(expectedStarts)
                                    .allMatch(line -> line.endsWith("generation 1")));
            cluster.lab().awaitReady(firstNode, ClusterDriver.TIMEOUT);
        }
    }

    @Test
    void duplicateNodeFailsToStartWithoutDisturbingOriginal() throws Exception {
        cluster.createVm("web", TestVm.Disk.NONE);
        var server = cluster.serverOf("web");
        var epoch = cluster.epoch("web");

        assertThat(
                        startDuplicateExpectingFailure(
                                server, server, Files.readString(cluster.lab().configFile(server))))
                .as("with the same directory")
                .contains("Data directory", "in use by another process");
        assertThat(
                        startDuplicateExpectingFailure(
                                server, server, configWithTempDirectories(server)))
                .as("on the same machine, with a separate directory")
                .contains("Address already in use");
        assertThat(
                        startDuplicateExpectingFailure(
                                server,
                                cluster.otherServer(server),
                                configWithTempDirectories(server)))
                .as("on another machine")
                .contains("Cannot assign requested address");

        assertThat(cluster.serverOf("web")).isEqualTo(server);
        assertThat(cluster.epoch("web"))
                .as("epoch of the VM (a restart would increase it)")
                .isEqualTo(epoch);
        cluster.assertSingleQemu("web");
        cluster.deleteVm("web");
    }

    @Test
    void rejectsDuplicateNameFromAnotherAddress() throws Exception {
        var initialQemus = startVmAndListQemus("alone");
        var server = cluster.otherServer(cluster.serverOf("alone"));
        try (var alternateAddress = new AlternateAddress(cluster.lab(), server, "witness")) {
            assertThat(
                            startDuplicateExpectingFailure(
                                    server,
                                    "witness",
                                    alternateAddress.applyTo(configWithTempDirectories(server))))
                    .as("as a voter")
                    .contains("voter " + server + " is missing", "unique name");
            var readmitPath = "/api/v1/servers/" + server + "/readmit";
            assertThat(RawApi.call(cluster.lab(), "POST", readmitPath, "").status())
                    .as("readmitting a server that still has its data")
                    .isEqualTo(409);

            var duplicateNode = startNode("witness", nonVoterConfig(alternateAddress, server));
            try {
                await().atMost(ClusterDriver.TIMEOUT)
                        .untilAsserted(() ->
                                assertThat(cluster.lab().nodes())
                                        .anySatisfy(node ->
                                                assertLogged(node, "uses the name " + server)));
            } finally {
                duplicateNode.destroyForcibly().waitFor();
            }
        }
        assertVmNotRestarted("alone", initialQemus);
        cluster.deleteVm("alone");
    }

    /** The marker file "begins-anew" exists until the readmitted voter has caught up. */
    @Test
    void serverThatLostDataDoesNotVoteUntilReadmitted() throws Exception {
        var initialQemus = startVmAndListQemus("kept");
        var server = cluster.otherServer(cluster.serverOf("kept"));
        var lab = cluster.lab();

        lab.cutPower(server);
        Files.move(lab.dataDirectory(server), lab.dataDirectory(server).resolveSibling("lost"));
        lab.start(server);
        awaitLogged(server, "voter " + server + " is missing");
        awaitLogged(server, "code 4; not restarting");
        assertLogged(server, "belay server readmit " + server);
        createVmViaOtherServer("meanwhile", server);
        assertVmNotRestarted("kept", initialQemus);

        lab.post("/api/v1/servers/" + server + "/readmit");
        // Retry, because the node's parent process, which logged "not restarting", may not have
        // exited yet.
        await().atMost(ClusterDriver.TIMEOUT).until(() -> lab.start(server));
        lab.awaitReady(server, ClusterDriver.TIMEOUT);
        await("server votes again")
                .atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        Files.notExists(lab.dataDirectory(server).resolve("journal/begins-anew")));
        awaitVmsVisible(server, "kept", "meanwhile");
        assertVmNotRestarted("kept", initialQemus);
        List.of("kept", "meanwhile").forEach(cluster::deleteVm);
    }

    @Test
    void serverReportsFullJournalDiskAndRecoversWhenSpaceIsFreed() throws Exception {
        var initialQemus = startVmAndListQemus("db");
        var server = cluster.otherServer(cluster.serverOf("db"));
        try (var disk = SmallJournalDisk.mount(cluster.lab(), server)) {
            cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);

            disk.fill();
            var largeVms = createLargeVmsUntilLogged(server, "exiting: The disk");
            awaitLogged(server, "code 3; restarting");
            awaitLogged(server, "Voter cannot start because the disk");
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() ->
                            assertThat(
                                            RawApi.call(
                                                            cluster.lab().apiUri(server),
                                                            "GET",
                                                            "/api/v1/health/ready",
                                                            "")
                                                    .body()
                                                    .path("why")
                                                    .asString())
                                    .contains("is full"));
            createVmViaOtherServer("meanwhile", server);
            assertVmNotRestarted("db", initialQemus);

            disk.freeUpSpace();
            cluster.lab().awaitReady(server, ClusterDriver.TIMEOUT);
            awaitVmsVisible(server, "db", "meanwhile", largeVms.getFirst(), largeVms.getLast());
            assertVmNotRestarted("db", initialQemus);
            assertThat(cluster.lab().lastLogLines(server, 10_000))
                    .as("node stays in the same cluster generation")
                    .noneMatch(line -> line.contains("superseded this node's generation"));
            for (var vm : largeVms) {
                RawApi.call(cluster.lab(), "DELETE", "/api/v1/vms/" + vm + "?force=true", "");
            }
        }
        List.of("db", "meanwhile").forEach(cluster::deleteVm);
    }

    /**
     * Before a failover, the other nodes wait for the lease duration stored in the journal. A
     * server with a longer lease could still be running its VMs after that wait.
     */
    @Test
    void serverRefusesToStartWithChangedLeaseSettings() throws Exception {
        var server = cluster.lab().servers().getLast();
        var config = cluster.lab().configFile(server);
        var originalConfig = Files.readString(config);
        try {
            Files.writeString(config, originalConfig + "\nbelay.lease.duration = 5s\n");
            cluster.lab().crashNodeProcess(server);
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().lastLogLines(server, 200))
                                    .anyMatch(
                                            line -> line.contains("changed from 3000/500/250ms")));
        } finally {
            Files.writeString(config, originalConfig);
            cluster.lab().cutPower(server);
            cluster.lab().start(server);
        }
    }

    private List<Lab.Qemu> startVmAndListQemus(String vm) {
        cluster.lab().createVm(TestVm.of(vm).withoutGuest());
        cluster.awaitRunning(vm);
        return cluster.lab().qemuProcesses(vm);
    }

    private void assertVmNotRestarted(String vm, List<Lab.Qemu> initialQemus) {
        assertThat(initialQemus).hasSize(1);
        assertThat(cluster.lab().qemuProcesses(vm)).isEqualTo(initialQemus);
        assertThat(cluster.epoch(vm)).isEqualTo(1);
    }

    /** Creates a stopped VM, which shows that the remaining nodes have a quorum. */
    private void createVmViaOtherServer(String vm, String failedServer) {
        var api = cluster.lab().apiUri(cluster.otherServer(failedServer));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        RawApi.call(
                                                api,
                                                "POST",
                                                "/api/v1/vms?start=false",
                                                ControlPlaneLossTest.minimalVmSpec(vm))
                                        .status()
                                == 201);
    }

    /**
     * Creates VMs with large specs until {@code failedServer} logs {@code message}. One VM is not
     * enough, because writes to a full disk succeed until the journal has used up its preallocated
     * space.
     */
    private List<String> createLargeVmsUntilLogged(String failedServer, String message) {
        var disks =
                IntStream.range(0, 16)
                        .mapToObj(
                                "{\"name\": \"disk%d\", \"kind\": \"ephemeral\", \"sizeMiB\": 8}"
                                        ::formatted)
                        .collect(Collectors.joining(", "));
        var vmNames = new ArrayList<String>();
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofMillis(10))
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var name = "large" + vmNames.size();
                    var spec =
                            "{\"name\": \"%s\", \"memoryMiB\": 64, \"disks\": [%s]}"
                                    .formatted(name, disks);
                    var api = cluster.lab().apiUri(cluster.otherServer(failedServer));
                    // 409 means that an earlier attempt created the VM but its response was lost.
                    assertThat(RawApi.call(api, "POST", "/api/v1/vms?start=false", spec).status())
                            .isIn(201, 409);
                    vmNames.add(name);
                    assertLogged(failedServer, message);
                });
        return vmNames;
    }

    private void awaitVmsVisible(String node, String... vms) {
        for (var vm : vms) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() ->
                            assertThat(
                                            RawApi.call(
                                                            cluster.lab().apiUri(node),
                                                            "GET",
                                                            "/api/v1/vms/" + vm,
                                                            "")
                                                    .status())
                                    .as("response of %s for VM %s", node, vm)
                                    .isEqualTo(200));
        }
    }

    private void awaitLogged(String node, String message) {
        await().atMost(ClusterDriver.TIMEOUT).untilAsserted(() -> assertLogged(node, message));
    }

    private void assertLogged(String node, String message) {
        assertThat(cluster.lab().lastLogLines(node, 10_000))
                .as("log of %s", node)
                .anyMatch(line -> line.contains(message));
    }

    /**
     * Starts a second node with the same name, asserts that it exits with an error, and returns its
     * output.
     */
    private String startDuplicateExpectingFailure(String name, String machine, String config)
            throws IOException, InterruptedException {
        var process = startNode(machine, config);
        try {
            assertThat(process.waitFor(ClusterDriver.TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .as("a second node named %s has exited: %s", name, duplicateLogFile())
                    .isTrue();
            assertThat(process.exitValue()).isNotZero();
            return Files.readString(duplicateLogFile());
        } finally {
            process.destroyForcibly();
        }
    }

    private Process startNode(String machine, String config) throws IOException {
        var file = Files.writeString(directory.resolve("belay.conf"), config);
        var command =
                new ArrayList<>(List.of("ip", "netns", "exec", cluster.lab().namespace(machine)));
        command.addAll(cluster.lab().nodeCommand());
        command.add(file.toString());
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(duplicateLogFile().toFile())
                .start();
    }

    private Path duplicateLogFile() {
        return directory.resolve("node.log");
    }

    /**
     * Returns the configuration for a non-voting node that reuses the server's name. The
     * configuration lists the real server as "charlie".
     */
    private String nonVoterConfig(AlternateAddress alternateAddress, String server)
            throws IOException {
        var config = configWithTempDirectories(server);
        var originalEntry =
                config.lines()
                        .filter(line -> line.contains("{ name = \"%s\",".formatted(server)))
                        .findFirst()
                        .orElseThrow();
        var duplicateEntry = alternateAddress.applyTo(originalEntry);
        return alternateAddress
                .applyTo(config)
                .replace(
                        duplicateEntry,
                        duplicateEntry.replace("voter = true", "voter = false")
                                + "\n"
                                + originalEntry.replace('"' + server + '"', "\"charlie\""));
    }

    private String configWithTempDirectories(String server) throws IOException {
        return Files.readString(cluster.lab().configFile(server))
                .replace(
                        cluster.lab().dataDirectory(server).toString(),
                        directory.resolve("data").toString())
                .replace(
                        cluster.lab().dataDirectory(server).resolveSibling("run").toString(),
                        directory.resolve("run").toString());
    }
}
