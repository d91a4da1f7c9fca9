package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Queries and controls a lab (a cluster simulated on this machine) for system tests. Timeouts are
 * generous, because they detect hangs and do not measure performance.
 */
record ClusterDriver(Lab lab) {
    static final Duration TIMEOUT = Duration.ofSeconds(240);

    GuestClient createVm(String vmName, TestVm.Disk disk) {
        var vm = lab.createVm(TestVm.of(vmName).withDisk(disk).withBootTimeout(TIMEOUT));
        awaitRunning(vmName);
        return new GuestClient(vm.address());
    }

    /** Creates a VM on a shared disk, and writes one line of test data through its guest. */
    GuestClient createVmWithDiskData(String vmName) {
        var guest = createVm(vmName, TestVm.Disk.SHARED);
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        return guest;
    }

    /**
     * Asserts that the VM has left {@code previousServer}, has a single QEMU, and still has its one
     * line of test data. The failover report must also mention that the failed node refused
     * connections.
     */
    void assertFailedOverAfterNodeCrash(String vmName, GuestClient guest, String previousServer) {
        assertThat(serverOf(vmName)).isEqualTo(otherServer(previousServer));
        assertSingleQemu(vmName);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(stepDescriptions(lastFailoverReport(vmName)))
                .anySatisfy(step ->
                        assertThat(step).contains(previousServer + " refused", "node process"));
    }

    /**
     * Finalizes a Belay update, which enables this build's new features without the default delay.
     */
    void finishUpdate() {
        assertThat(RawApi.call(lab, "POST", "/api/v1/cluster/version/finish", "").status())
                .isEqualTo(200);
    }

    JsonNode node(String nodeName) {
        return lab.get("/api/v1/servers/" + nodeName).orElseThrow();
    }

    long nodePid(String node) {
        return lab.status().nodes().stream()
                .filter(status -> status.name().equals(node))
                .findFirst()
                .orElseThrow()
                .jvmPid()
                .orElseThrow();
    }

    /**
     * Waits until the cluster forecasts that a failure of {@code server} would have the given
     * outcome for the VM. The API calls these forecasts "fates". The wait is needed because a
     * server that has just rejoined is not immediately eligible as a failover target.
     */
    JsonNode awaitFailoverForecast(String server, String vm, String outcome) {
        return await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(
                        () ->
                                lab.get("/api/v1/servers/" + server + "/what-if")
                                        .orElseThrow()
                                        .path("fates")
                                        .valueStream()
                                        .filter(forecast ->
                                                forecast.path("vm").asString().equals(vm))
                                        .findFirst()
                                        .orElseThrow(),
                        forecast -> forecast.path("outcome").asString().equals(outcome));
    }

    /** Requests an action on a server, such as {@code /activate}. */
    void postServerAction(String server, String actionPath) {
        assertThat(RawApi.call(lab, "POST", "/api/v1/servers/" + server + actionPath, "").status())
                .isEqualTo(202);
    }

    /**
     * Repairs the server's failed components and, if there were any, restarts its node process. The
     * restart saves time: a new process trusts a healthy disk immediately, whereas the old process
     * would wait 30 seconds.
     */
    void repair(String server) {
        if (!lab.repair(server, ComponentFault.Component.values()).isEmpty()) {
            lab.crashNodeProcess(server);
            lab.awaitReady(server, TIMEOUT);
        }
    }

    void awaitEvacuated(String server) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var maintenance = node(server).path("maintenance");
                    assertThat(maintenance.path("empty").asBoolean())
                            .as("%s", maintenance)
                            .isTrue();
                });
    }

    /**
     * Returns the VM's current state. This method retries for as long as the API replies with a
     * cached copy.
     */
    JsonNode vm(String vmName) {
        return await().atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .ignoreExceptions()
                .until(
                        () -> lab.get("/api/v1/vms/" + vmName).orElseThrow(),
                        vm -> vm.path("current").asBoolean());
    }

    String serverOf(String vmName) {
        return vm(vmName).path("primary").asString();
    }

    long epoch(String vmName) {
        return vm(vmName).path("epoch").asLong();
    }

    void awaitRunning(String vmName) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(
                        () -> assertThat(vm(vmName).path("state").asString()).isEqualTo("Running"));
    }

    void awaitReachable(GuestClient guest) {
        await().atMost(TIMEOUT).until(guest::isReachable);
    }

    /**
     * Waits until the VM runs with a newer epoch and its guest responds. Each start of a VM
     * increases its epoch.
     */
    void awaitNewerEpoch(String vmName, long previousEpoch, GuestClient guest) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(epoch(vmName)).isGreaterThan(previousEpoch);
                    assertThat(vm(vmName).path("state").asString()).isEqualTo("Running");
                });
        awaitReachable(guest);
    }

    String otherServer(String server) {
        return lab.servers().stream()
                .filter(candidate -> !candidate.equals(server))
                .findFirst()
                .orElseThrow();
    }

    /**
     * Returns the latest failover report. This method retries, because a request may reach a node
     * that is partitioned from the cluster and lacks the report.
     */
    JsonNode lastFailoverReport(String vmName) {
        var reports =
                await().atMost(TIMEOUT)
                        .ignoreExceptions()
                        .until(
                                () -> lab.get("/api/v1/vms/" + vmName + "/failovers").orElseThrow(),
                                failovers -> !failovers.isEmpty());
        return reports.get(reports.size() - 1);
    }

    List<String> stepDescriptions(JsonNode report) {
        return report.path("steps")
                .valueStream()
                .map(step -> step.path("what").asString())
                .toList();
    }

    String raftLeader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asString();
    }

    /**
     * Deletes the VM and waits for its removal. Polling errors are ignored, because a request may
     * reach a node that is restarting after it was fenced.
     */
    void deleteVm(String vmName) {
        lab.delete("/api/v1/vms/" + vmName + "?force=true");
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> lab.get("/api/v1/vms/" + vmName).isEmpty());
    }

    /**
     * Asserts that the process table shows exactly one running QEMU for the VM. Paused QEMUs are
     * ignored, because a partitioned server keeps its paused QEMU until the fencing decision
     * reaches it.
     */
    void assertSingleQemu(String vmName) {
        assertThat(lab.unpausedQemuProcesses(vmName)).as("running QEMUs of %s", vmName).hasSize(1);
    }

    /**
     * Waits until only one QEMU runs the VM. After a migration, or when replication ends, the
     * obsolete QEMU exits asynchronously.
     */
    void awaitSingleQemu(String vmName) {
        await().atMost(TIMEOUT).untilAsserted(() -> assertSingleQemu(vmName));
    }

    /** Creates a test guest with a mirrored disk and a shell, and waits until it has booted. */
    GuestClient createVmWithShell(String name, String extraFieldsJson) throws IOException {
        var spec = (ObjectNode) Mappers.PLAIN.readTree(extraFieldsJson.replace('\'', '"'));
        spec.withObject("/disks/0").put("name", "data").put("kind", "mirrored").put("sizeMiB", 32);
        var vm =
                lab.createVm(
                        name,
                        address ->
                                TestVm.disklessSpec(name, address, "belay.shell=10").setAll(spec));
        var guest = new GuestClient(vm.address());
        awaitReachable(guest);
        return guest;
    }

    void awaitField(String vmName, String field, String pattern) {
        await().atMost(TIMEOUT)
                .untilAsserted(() -> {
                    var vm = vm(vmName);
                    // Some fields are omitted until their value is known.
                    assertThat(vm.propertyNames()).as(vmName).contains(field);
                    assertThat(vm.get(field).asString("null")).as(vmName).containsPattern(pattern);
                });
    }

    /** Runs a command that must succeed, and returns its output. */
    String belay(String arguments) throws IOException {
        return Script.run(("../../belay " + arguments + " --lab " + lab.name()).split(" "));
    }

    String overview() {
        return lab.get("/api/v1/overview").orElseThrow().toString();
    }

    record Result(int exitCode, String output) {}

    /** Runs a command that may fail. */
    Result tryBelay(String arguments) throws IOException {
        var process =
                Script.processBuilder(
                                ("../../belay " + arguments + " --lab " + lab.name()).split(" "))
                        .start();
        var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        System.out.println(output);
        return new Result(process.onExit().join().exitValue(), output);
    }
}
