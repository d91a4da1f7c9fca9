package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.Lab;
import dev.belay.lab.PartFault;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.List;

/**
 * What the tests ask of a lab's cluster, and wait for. Waits are bounded generously: they catch a
 * hang, they measure nothing.
 */
record Cluster(Lab lab) {
    static final Duration PATIENCE = Duration.ofSeconds(240);

    Guest create(String name, TestVm.Disk disk) {
        var vm = lab.vm(TestVm.of(name).withDisk(disk).withAwait(PATIENCE));
        awaitRunning(name);
        return new Guest(vm.address());
    }

    /** On a shared disk, with one acknowledged line in its file. */
    Guest createWithALine(String name) {
        var guest = create(name, TestVm.Disk.SHARED);
        assertThat(guest.append("kept")).contains(1L);
        return guest;
    }

    /** It runs once, on the other server, with its line; the report tells the node's refusals. */
    void assertMovedForRefusals(String name, Guest guest, String before) {
        assertThat(server(name)).isEqualTo(other(before));
        assertOneCopy(name);
        assertThat(guest.lines()).isEqualTo(1);
        assertThat(steps(lastReport(name)))
                .anySatisfy(step -> assertThat(step).contains(before + " refused", "node process"));
    }

    /** Lets the cluster use what this build has new, without the usual wait. */
    void finishUpdate() {
        assertThat(Api.call(lab, "POST", "/api/v1/cluster/version/finish", "").status())
                .isEqualTo(200);
    }

    /** As the API shows it. */
    JsonNode node(String name) {
        return lab.get("/api/v1/servers/" + name).orElseThrow();
    }

    /** The process id of a node's JVM, which must run. */
    long process(String node) {
        return lab.status().nodes().stream()
                .filter(status -> status.name().equals(node))
                .findFirst()
                .orElseThrow()
                .jvm()
                .orElseThrow();
    }

    /**
     * What the cluster says would become of a VM if a server died now. A server that has just come
     * back may not be counted on at once.
     */
    JsonNode forecast(String server, String vm, String outcome) {
        return await().atMost(PATIENCE)
                .ignoreExceptions()
                .until(
                        () ->
                                lab.get("/api/v1/servers/" + server + "/what-if")
                                        .orElseThrow()
                                        .path("fates")
                                        .valueStream()
                                        .filter(fate -> fate.path("vm").asText().equals(vm))
                                        .findFirst()
                                        .orElseThrow(),
                        fate -> fate.path("outcome").asText().equals(outcome));
    }

    /**
     * @param what {@code /activate}, say
     */
    void tell(String server, String what) {
        assertThat(Api.call(lab, "POST", "/api/v1/servers/" + server + what, "").status())
                .isEqualTo(202);
    }

    /**
     * Repairs all that was broken of this server. Its node's process is replaced then: a new one
     * trusts a disk that is well, and an old one wants to see that for half a minute.
     */
    void repair(String server) {
        if (!lab.repair(server, PartFault.Part.values()).isEmpty()) {
            lab.crash(server);
            lab.awaitReady(server, PATIENCE);
        }
    }

    /** Every VM has left it. */
    void awaitEmpty(String server) {
        await().atMost(PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var left = node(server).path("maintenance");
                    assertThat(left.path("empty").asBoolean()).as("%s", left).isTrue();
                });
    }

    /** By the word of who decides about it, and not by what another node last knew of it. */
    JsonNode vm(String name) {
        return await().atMost(PATIENCE)
                .pollDelay(Duration.ZERO)
                .ignoreExceptions()
                .until(
                        () -> lab.get("/api/v1/vms/" + name).orElseThrow(),
                        vm -> vm.path("current").asBoolean());
    }

    String server(String name) {
        return vm(name).path("primary").asText();
    }

    long epoch(String name) {
        return vm(name).path("epoch").asLong();
    }

    void awaitRunning(String name) {
        await().atMost(PATIENCE)
                .ignoreExceptions()
                .untilAsserted(
                        () -> assertThat(vm(name).path("state").asText()).isEqualTo("Running"));
    }

    void awaitAnswer(Guest guest) {
        await().atMost(PATIENCE).until(guest::answers);
    }

    /** The VM runs with a newer epoch than this, and its guest answers. */
    void awaitNewer(String name, long epoch, Guest guest) {
        await().atMost(PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(epoch(name)).isGreaterThan(epoch);
                    assertThat(vm(name).path("state").asText()).isEqualTo("Running");
                });
        awaitAnswer(guest);
    }

    String other(String server) {
        return lab.servers().stream()
                .filter(name -> !name.equals(server))
                .findFirst()
                .orElseThrow();
    }

    /** Of the last failover. A node that is cut off, and answers first, may not know of it yet. */
    JsonNode lastReport(String name) {
        var reports =
                await().atMost(PATIENCE)
                        .ignoreExceptions()
                        .until(
                                () -> lab.get("/api/v1/vms/" + name + "/failovers").orElseThrow(),
                                told -> !told.isEmpty());
        return reports.get(reports.size() - 1);
    }

    List<String> steps(JsonNode report) {
        return report.path("steps").valueStream().map(step -> step.path("what").asText()).toList();
    }

    String journalLeader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asText();
    }

    /** A node that was fenced may end and start anew while it is asked. */
    void delete(String name) {
        lab.delete("/api/v1/vms/" + name + "?force=true");
        await().atMost(PATIENCE)
                .ignoreExceptions()
                .until(() -> lab.get("/api/v1/vms/" + name).isEmpty());
    }

    /**
     * The process table's word, not Belay's: on how many servers a QEMU of the VM runs. One that is
     * cut off may have another, which stands until it hears that it was fenced.
     */
    void assertOneCopy(String name) {
        assertThat(lab.runningQemus(name)).as("QEMUs of %s that run", name).hasSize(1);
    }

    /**
     * After a move or the end of a pair the copy that nobody hears any more ends in its own time.
     */
    void awaitOneCopy(String name) {
        await().atMost(PATIENCE).untilAsserted(() -> assertOneCopy(name));
    }
}
