package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.node.ObjectNode;

/** Hangs real guests, with each type of health check at another protection level. */
@Tag("failover")
class GuestHealthTest {
    /** Well above the checks' timeout plus the probe interval. */
    private static final Duration LONG_OUTAGE = Duration.ofSeconds(30);

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @AfterEach
    void deleteVms() {
        lab.repairAll();
        lab.get("/api/v1/vms")
                .orElseThrow()
                .forEach(vm -> cluster.deleteVm(vm.path("name").asString()));
    }

    /** Without its pvpanic driver, the guest cannot tell QEMU that it has crashed. */
    private static void hang(GuestClient guest) throws IOException {
        assertThat(guest.runShell("echo 0 >/proc/sys/kernel/panic && rmmod pvpanic_pci && echo ok"))
                .isEqualTo("ok");
        guest.panic();
    }

    private void assertRestartsAfterHang(String name, GuestClient guest, String target)
            throws IOException {
        cluster.awaitField(name, "protection", "^PROTECTED");
        var bootId = guest.bootId().orElseThrow();
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        assertThat(cluster.belay("events " + name)).doesNotContain("the health check");
        hang(guest);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        guest.withShortTimeout()
                                .bootId()
                                .filter(id -> !id.equals(bootId))
                                .isPresent());
        assertThat(cluster.lastFailoverReport(name).path("cause").asString())
                .contains("health check (" + target + ") failed");
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(cluster.overview())
                .contains(name + " was restarted after a failed health check");
        cluster.awaitField(name, "protection", "^PROTECTED");
    }

    @Test
    void agentCheckRestartsHungGuestInLockstep() throws IOException {
        var guest =
                cluster.createVmWithShell(
                        "agent",
                        "{'guestAgent': true, 'healthCheck': {'type': 'agent', 'timeoutSeconds': 15, 'bootSeconds': 90, 'restart': true}}");
        lab.post("/api/v1/vms/agent/protect?level=system");
        lab.awaitLockstep("agent", ClusterDriver.TIMEOUT);
        assertRestartsAfterHang("agent", guest, "guest agent");
    }

    @Test
    void watchdogDeviceSurvivesSwitchoverAndRestartsHungGuest() throws IOException {
        var guest = createWithWatchdog("dog", 15);
        lab.post("/api/v1/vms/dog/protect?level=system");
        lab.awaitLockstep("dog", ClusterDriver.TIMEOUT);
        cluster.belay("vm switchover dog --wait");
        cluster.belay("vm protect dog --level component --wait");
        await().during(Duration.ofSeconds(15))
                .pollInterval(Duration.ofSeconds(1))
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm("dog").path("protection").asString().equals("PROTECTED"));
        assertRestartsAfterHang("dog", guest, "watchdog device");
    }

    private GuestClient createWithWatchdog(String name, int timeoutSeconds) throws IOException {
        var guest =
                cluster.createVmWithShell(
                        name,
                        "{'healthCheck': {'type': 'watchdog', 'timeoutSeconds': %d, 'restart': true}}"
                                .formatted(timeoutSeconds));
        assertThat(guest.runShell("guestd watchdog && echo ok")).isEqualTo("ok");
        return guest;
    }

    @Test
    void pauseAndLostUplinkAreNoHangButACrashIs() throws IOException {
        var guest =
                cluster.createVmWithShell(
                        "tcp",
                        "{'healthCheck': {'type': 'tcp', 'port': 7, 'timeoutSeconds': 15, 'bootSeconds': 90, 'restart': true}}");
        createWithWatchdog("bystander", 120);
        var vms = List.of("tcp", "bystander");
        vms.forEach(vm -> cluster.awaitField(vm, "protection", "^PROTECTED"));
        lab.powerOffSwitch();
        await().during(LONG_OUTAGE)
                .pollInterval(Duration.ofSeconds(1))
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> lab.unpausedQemuProcesses("tcp").isEmpty());
        lab.powerOnSwitch();
        lab.awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitField("tcp", "protection", "^PROTECTED");
        var server = cluster.serverOf("tcp");
        lab.injectFault(server, ComponentFault.UPLINK_CARRIER);
        cluster.awaitField("tcp", "primary", cluster.otherServer(server));
        lab.repairAll();
        awaitPassedProbe(guest);

        assertRestartsAfterHang("tcp", guest, "TCP port 7");
        assertThat(cluster.belay("events bystander"))
                .contains("VmStarted")
                .doesNotContain("the health check");
    }

    /**
     * After a migration, only a check that has passed on the new server restarts the VM. The first
     * probe has been judged once a second one connects.
     */
    private static void awaitPassedProbe(GuestClient guest) throws IOException {
        var expected = new AtomicLong(acceptedConnections(guest) + 2);
        // Each poll is a connection too.
        await().pollInterval(Duration.ofSeconds(1))
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> acceptedConnections(guest) >= expected.incrementAndGet());
    }

    private static long acceptedConnections(GuestClient guest) throws IOException {
        var counters = guest.runShell("grep ^Tcp: /proc/net/snmp").split(" ");
        return Long.parseLong(
                counters[counters.length / 2 + List.of(counters).indexOf("PassiveOpens")]);
    }

    @Test
    void guestWithoutBootDeviceIsRestartedUpToTheLimitAndMistypedCheckNever() throws IOException {
        var spec =
                """
                {"name": "blank", "memoryMiB": 64, "guestAgent": true, "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 8}],
                 "healthCheck": {"type": "agent", "timeoutSeconds": 15, "bootSeconds": 15, "restart": true, "maxRestarts": 1}}
                """;
        assertThat(RawApi.call(lab, "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
        cluster.createVmWithShell("typo", "{}");
        checkPort("typo", 77);
        cluster.awaitField("typo", "explanation", "correct the check");
        cluster.awaitField("blank", "explanation", "reached maxRestarts");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(
                        () -> assertThat(cluster.overview()).contains("blank is possibly down"));
        checkPort("typo", 7);
        cluster.awaitField("typo", "protection", "^PROTECTED");

        assertThat(cluster.vm("blank").path("failovers").asInt()).isEqualTo(1);
        assertThat(cluster.lastFailoverReport("blank").path("guest").asString())
                .isEqualTo("FAILING");
        // Released clients would otherwise show it as in progress for ever.
        assertThat(cluster.lastFailoverReport("blank").hasNonNull("totalMs")).isTrue();
        assertThat(lab.get("/api/v1/concerns").orElseThrow().path("concerns"))
                .anyMatch(concern ->
                        concern.path("id").asString().equals("vm/blank")
                                && concern.path("urgency").asString().equals("NOW"));
        assertThat(cluster.vm("typo").path("failovers").asInt()).isZero();
    }

    private void checkPort(String name, int port) {
        var spec = (ObjectNode) cluster.vm(name);
        spec.putObject("healthCheck")
                .put("type", "tcp")
                .put("port", port)
                .put("timeoutSeconds", 15)
                .put("restart", true);
        var response = RawApi.call(lab, "PUT", "/api/v1/vms/" + name, spec.toString());
        assertThat(response.status()).as(response.errorText()).isEqualTo(202);
    }
}
