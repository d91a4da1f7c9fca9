package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.Lab;
import dev.belay.lab.ComponentFault;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.List;

/**
 * What the tests ask of a lab's cluster, and wait for. Waits are bounded generously: they catch a
 * hang, they measure nothing.
 */
record ClusterDriver(Lab lab) {
    static final Duration TIMEOUT = Duration.ofSeconds(240);

    GuestClient createVm(String name, TestVm.Disk disk) {
        var vm = lab.createVm(TestVm.of(name).withDisk(disk).withBootTimeout(TIMEOUT));
        awaitRunning(name);
        return new GuestClient(vm.address());
    }

    /** On a shared disk, with one acknowledged line in its file. */
    GuestClient createVmWithOneLine(String name) {
        var guest = createVm(name, TestVm.Disk.SHARED);
        assertThat(guest.append("kept")).contains(1L);
        return guest;
    }

    /** It runs once, on the other server, with its line; the report tells the node's refusals. */
    void assertFailedOverAfterRefusedConnections(String name, GuestClient guest, String previousServer) {
        assertThat(serverOf(name)).isEqualTo(otherServer(previousServer));
        assertSingleQemu(name);
        assertThat(guest.lineCount()).isEqualTo(1);
        assertThat(stepDescriptions(lastFailoverReport(name)))
                .anySatisfy(step -> assertThat(step).contains(previousServer + " refused", "node process"));
    }

    /** Lets the cluster use what this build has new, without the usual wait. */
    void finishUpdate() {
        assertThat(RawApi.call(lab, "POST", "/api/v1/cluster/version/finish", "").status())
                .isEqualTo(200);
    }

    /** As the API shows it. */
    JsonNode node(String name) {
        return lab.get("/api/v1/servers/" + name).orElseThrow();
    }

    /** The process id of a node's JVM, which must run. */
    long nodePid(String node) {
        return lab.status().nodes().stream()
                .filter(status -> status.name().equals(node))
                .findFirst()
                .orElseThrow()
                .jvmPid()
                .orElseThrow();
    }

    /**
     * What the cluster says would become of a VM if a server died now. A server that has just come
     * back may not be counted on at once.
     */
    JsonNode awaitForecast(String server, String vm, String outcome) {
        return await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(
                        () ->
                                lab.get("/api/v1/servers/" + server + "/what-if")
                                        .orElseThrow()
                                        .path("fates")
                                        .valueStream()
                                        .filter(prediction -> prediction.path("vm").asText().equals(vm))
                                        .findFirst()
                                        .orElseThrow(),
                        prediction -> prediction.path("outcome").asText().equals(outcome));
    }

    /**
     * @param actionPath {@code /activate}, say
     */
    void postServerAction(String server, String actionPath) {
        assertThat(RawApi.call(lab, "POST", "/api/v1/servers/" + server + actionPath, "").status())
                .isEqualTo(202);
    }

    /**
     * Repairs all that was broken of this server. Its node's process is replaced then: a new one
     * trusts a disk that is well, and an old one wants to see that for half a minute.
     */
    void repair(String server) {
        if (!lab.repair(server, ComponentFault.Component.values()).isEmpty()) {
            lab.crash(server);
            lab.awaitReady(server, TIMEOUT);
        }
    }

    /** Every VM has left it. */
    void awaitEvacuated(String server) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var maintenance = node(server).path("maintenance");
                    assertThat(maintenance.path("empty").asBoolean()).as("%s", maintenance).isTrue();
                });
    }

    /** By the word of who decides about it, and not by what another node last knew of it. */
    JsonNode vm(String name) {
        return await().atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .ignoreExceptions()
                .until(
                        () -> lab.get("/api/v1/vms/" + name).orElseThrow(),
                        vm -> vm.path("current").asBoolean());
    }

    String serverOf(String name) {
        return vm(name).path("primary").asText();
    }

    long epoch(String name) {
        return vm(name).path("epoch").asLong();
    }

    void awaitRunning(String name) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(
                        () -> assertThat(vm(name).path("state").asText()).isEqualTo("Running"));
    }

    void awaitReachable(GuestClient guest) {
        await().atMost(TIMEOUT).until(guest::isReachable);
    }

    /** The VM runs with a newer epoch than this, and its guest answers. */
    void awaitNewerEpoch(String name, long epoch, GuestClient guest) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(epoch(name)).isGreaterThan(epoch);
                    assertThat(vm(name).path("state").asText()).isEqualTo("Running");
                });
        awaitReachable(guest);
    }

    String otherServer(String server) {
        return lab.servers().stream()
                .filter(name -> !name.equals(server))
                .findFirst()
                .orElseThrow();
    }

    /** Of the last failover. A node that is cut off, and answers first, may not know of it yet. */
    JsonNode lastFailoverReport(String name) {
        var reports =
                await().atMost(TIMEOUT)
                        .ignoreExceptions()
                        .until(
                                () -> lab.get("/api/v1/vms/" + name + "/failovers").orElseThrow(),
                                failovers -> !failovers.isEmpty());
        return reports.get(reports.size() - 1);
    }

    List<String> stepDescriptions(JsonNode report) {
        return report.path("steps").valueStream().map(step -> step.path("what").asText()).toList();
    }

    String journalLeader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asText();
    }

    /** A node that was fenced may end and start anew while it is asked. */
    void deleteVm(String name) {
        lab.delete("/api/v1/vms/" + name + "?force=true");
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> lab.get("/api/v1/vms/" + name).isEmpty());
    }

    /**
     * The process table's word, not Belay's: on how many servers a QEMU of the VM runs. One that is
     * cut off may have another, which stands until it hears that it was fenced.
     */
    void assertSingleQemu(String name) {
        assertThat(lab.runningQemus(name)).as("running QEMUs of %s", name).hasSize(1);
    }

    /**
     * After a move or the end of a pair the copy that nobody hears any more ends in its own time.
     */
    void awaitSingleQemu(String name) {
        await().atMost(TIMEOUT).untilAsserted(() -> assertSingleQemu(name));
    }
}
