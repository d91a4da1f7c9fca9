package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Shuts down three servers, of which charlie has no vote, and a witness. The VM web starts after
 * db, and idle is stopped.
 */
@Tag("failover")
class ClusterShutdownTest {
    private static final String SHUTDOWN = "/api/v1/cluster/shutdown";

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("power", 3, 1, options -> options);

    private static Lab lab;
    private static ClusterDriver cluster;
    private static GuestClient db;
    private static GuestClient web;

    @BeforeAll
    static void createVms() throws IOException {
        lab = LAB.lab();
        cluster = new ClusterDriver(lab);
        db = cluster.createVmWithShell("db", "{}");
        web = cluster.createVmWithShell("web", "{'after': ['db']}");
        var idle =
                "{\"name\": \"idle\", \"memoryMiB\": 64, \"disks\": [{\"name\": \"a\", \"kind\": \"mirrored\", \"sizeMiB\": 8}]}";
        assertThat(RawApi.call(lab, "POST", "/api/v1/vms?start=false", idle).status())
                .isEqualTo(201);
    }

    private static String shutdownCommand(String within) {
        return "%s cluster shutdown --within %s --api %s"
                .formatted(Path.of("../../belay").toAbsolutePath(), within, lab.apiUri("alpha"));
    }

    private static void awaitAllOff() {
        await().atMost(Duration.ofMinutes(2))
                .until(() -> lab.nodes().stream().noneMatch(lab::isPoweredOn));
    }

    private static void assertOnlyRunningVmsReturn() {
        cluster.awaitReachable(db);
        cluster.awaitReachable(web);
        cluster.awaitField("web", "state", "Running");
        cluster.awaitField("db", "state", "Running");
        assertThat(cluster.vm("idle").path("desired").asString()).isEqualTo("STOPPED");
        assertThat(lab.get(SHUTDOWN).orElseThrow().path("phase").asString()).isEqualTo("NONE");
    }

    @AfterEach
    void powerOn() {
        lab.nodes().forEach(lab::start);
        lab.awaitReady(ClusterDriver.TIMEOUT);
    }

    private static List<String> startsAndStops() throws IOException {
        return Pattern.compile("vm (db|web) +(StopBegan|ReplicaEnded|VmStarted) ")
                .matcher(cluster.belay("events"))
                .results()
                .map(event -> event.group(2) + " " + event.group(1))
                .toList();
    }

    private static FileTime markerTime(String node, String marker) throws IOException {
        return Files.getLastModifiedTime(lab.directory().resolve(node).resolve(marker));
    }

    /** Once NUT has begun a shutdown, it completes it even if mains power returns. */
    @Test
    void upsShutsDownInOrderAlthoughPowerReturnsMidway(@TempDir Path directory) throws IOException {
        cluster.belay("vm protect web --level system --wait");
        cluster.belay("vm change db --cpus 2");
        assertThat(db.runShell("echo unflushed >/data/note && echo ok")).isEqualTo("ok");
        try (var ups = new SimulatedUps(directory)) {
            ups.start(shutdownCommand("5m"));
            ups.setStatus("OB LB");
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(ups.monitorOutput()).contains("shuts down within 300 s"));
            ups.setStatus("OL");
            awaitAllOff();
            assertThat(ups.monitorOutput()).contains("All VMs have stopped");
        }
        for (var voter : List.of("alpha", "bravo", "witness")) {
            assertThat(markerTime(voter, "off"))
                    .as(voter)
                    .isGreaterThan(markerTime("charlie", "off"));
        }
        powerOn();
        lab.post("/api/v1/vms/web/protect?level=restart");
        assertOnlyRunningVmsReturn();
        assertThat(db.runShell("cat /data/note")).isEqualTo("unflushed");
        assertThat(db.runShell("grep -c ^processor /proc/cpuinfo")).isEqualTo("1");
        assertThat(cluster.vm("db").has("pending")).isTrue();
        cluster.belay("vm change db --discard-pending");
        assertThat(startsAndStops())
                .endsWith(
                        "StopBegan web",
                        "ReplicaEnded web",
                        "StopBegan db",
                        "ReplicaEnded db",
                        "VmStarted db",
                        "VmStarted web");
    }

    private static void ignorePowerButton(GuestClient guest) throws IOException {
        assertThat(
                        guest.runShell(
                                "kill -STOP $(ps | awk '/[p]ower-button/ {print $1}') && echo ok"))
                .isEqualTo("ok");
    }

    @Test
    void deadWitnessAndStubbornGuestDoNotBlockShutdown(@TempDir Path directory) throws IOException {
        ignorePowerButton(web);
        assertThat(db.runShell("echo clean >/data/note && echo ok")).isEqualTo("ok");
        try (var ups = new SimulatedUps(directory)) {
            ups.start(shutdownCommand("1m"));
            lab.cutPower("witness");
            ups.setStatus("OB LB");
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(ups.monitorOutput()).contains("shuts down within 60 s"));
            assertThat(cluster.belay("cluster shutdown"))
                    .as("a second call joins the first")
                    .contains("within 60 s");
            awaitAllOff();
        }
        lab.servers().forEach(lab::start);
        assertOnlyRunningVmsReturn();
        assertThat(db.runShell("cat /data/note")).isEqualTo("clean");
    }

    @Test
    void batteryRunsOutMidway() throws IOException {
        beginAndStallAtDb(300);
        lab.nodes().forEach(lab::cutPower);
        powerOn();
        assertOnlyRunningVmsReturn();
        assertThat(lab.nodes()).allMatch(lab::isPoweredOn);
    }

    @Test
    void nodesPowerOffWithoutQuorum() throws IOException {
        beginAndStallAtDb(60);
        lab.powerOffSwitch();
        try {
            lab.crashNodeProcess("witness");
            awaitAllOff();
        } finally {
            lab.powerOnSwitch();
        }
        powerOn();
        assertOnlyRunningVmsReturn();
    }

    private static void beginAndStallAtDb(int seconds) throws IOException {
        ignorePowerButton(db);
        lab.post(SHUTDOWN + "?withinSeconds=" + seconds);
        cluster.awaitField("db", "state", "Stopping");
    }

    @Test
    void canceledShutdownStartsVmsAndPowersNothingOff() throws IOException {
        beginAndStallAtDb(300);
        assertThat(RawApi.call(lab, "POST", "/api/v1/vms/idle/start", "").errorText())
                .contains("during a cluster shutdown");
        var qemu = lab.qemuProcesses("db");
        assertThat(RawApi.call(lab, "POST", "/api/v1/vms/db/reboot?kill=true", "").errorText())
                .contains("during a cluster shutdown");
        assertThat(lab.qemuProcesses("db")).isNotEmpty().isEqualTo(qemu);
        cluster.belay("cluster shutdown --cancel");
        cluster.belay("vm reboot db --kill --wait");
        assertOnlyRunningVmsReturn();
        assertThat(lab.nodes()).allMatch(lab::isPoweredOn);
    }
}
