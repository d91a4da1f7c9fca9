package dev.belay.system;

import static dev.belay.system.ClusterDriver.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.linesOf;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A VM that no other server can take over keeps running without a lease (safety rule 34). */
@Tag("failover")
class OnlyCopySystemTest {
    private static final Duration LONGER_THAN_LEASE = Duration.ofSeconds(4);

    @RegisterExtension static final LabExtension LAB = new LabExtension("onlycopy");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @AfterEach
    void repair() {
        lab.repairAll();
        lab.nodes().forEach(lab::start);
        lab.awaitReady(TIMEOUT);
    }

    @Test
    void localVmRunsUntilItsServerIsConfirmedOff() {
        var guest = cluster.createVm("pinned", TestVm.Disk.LOCAL);
        var server = cluster.serverOf("pinned");
        var bootId = guest.bootId().orElseThrow();
        var incarnation = cluster.node(server).path("incarnation");
        awaitExemption("pinned", server);

        lab.cutNetwork(server, Lab.Direction.BOTH);
        awaitServerState(server, "out-of-reach");
        assertKeepsWriting(guest);
        lab.pauseNodeProcess(server);
        assertKeepsWriting(guest);
        lab.crashNodeProcess(server);
        assertKeepsWriting(guest);
        lab.healNetwork(server);
        lab.awaitReady(TIMEOUT);
        awaitServerState(server, "up");
        assertThat(cluster.node(server).path("incarnation")).isEqualTo(incarnation);

        // The new node process has had a lease by now, which must not have restored a deadline.
        lab.cutNetwork(server, Lab.Direction.BOTH);
        awaitServerState(server, "out-of-reach");
        await().atMost(TIMEOUT)
                .until(() -> callWitness("DELETE", "vms/pinned?force=true", "") < 300);
        awaitServerState(server, "fenced");
        assertKeepsWriting(guest);
        assertThat(guest.bootId()).contains(bootId);
        assertThat(cluster.vm("pinned").path("state").asString()).isEqualTo("FailingOver");

        lab.cutPower(server);
        confirmOff(server);
        await().atMost(TIMEOUT).until(() -> callWitness("GET", "vms/pinned", "") == 404);
    }

    @Test
    void mirroredVmNeedsLeaseOnlyWhileItHasSecondCopy() throws IOException {
        var server = lab.servers().getFirst();
        var other = cluster.otherServer(server);
        lab.cutPower(other);
        awaitServerState(other, "fenced");
        var vm = createVmWithDataToSync("single");
        var bootId = vm.guest().bootId().orElseThrow();
        awaitExemption(vm.name(), server);

        lab.start(other);
        lab.limitBandwidth(server, 20);
        await().atMost(TIMEOUT)
                .until(() ->
                        cluster.vm(vm.name())
                                .path("explanation")
                                .asString()
                                .matches(".*disks: [1-9].*"));
        lab.powerOffSwitch();
        assertKeepsWriting(vm.guest());
        lab.repairAll();
        vm.awaitMirrored();
        assertThat(vm.guest().bootId()).contains(bootId);

        vm.assertFailsOver(() -> lab.cutNetwork(server, Lab.Direction.BOTH));
        assertThat(lab.unblockedTaps(server)).isEmpty();

        awaitExemption(vm.name(), other);
        vm.assertUninterrupted(() -> {
            assertThat(callWitness("POST", "vms/single/protect?level=system", "")).isLessThan(300);
            lab.healNetwork(server);
            lab.awaitLockstep(vm.name(), TIMEOUT);
            assertThat(isExempt(vm.name(), other)).isFalse();
            vm.setProtectionLevel("restart");
            vm.awaitMirrored();
        });
        cluster.deleteVm(vm.name());
    }

    @Test
    void secondConfirmationReleasesVmOfDeadServer() {
        lab.createVm(TestVm.of("stranded").withDisk(TestVm.Disk.LOCAL).withoutGuest());
        cluster.awaitRunning("stranded");
        var server = cluster.serverOf("stranded");
        lab.cutPower(server);
        confirmOff(server);
        cluster.deleteVm("stranded");
    }

    private MirroredVmDriver createVmWithDataToSync(String name) throws IOException {
        var data = new byte[24 << 20];
        new Random(1).nextBytes(data);
        var image =
                Files.write(
                        Files.createDirectories(lab.sharedDirectory()).resolve("random.img"), data);
        var created =
                lab.createVm(
                        name,
                        address -> {
                            var spec = TestVm.disklessSpec(name, address, "");
                            var disks = spec.putArray("disks");
                            disks.addObject()
                                    .put("name", "data")
                                    .put("kind", "mirrored")
                                    .put("sizeMiB", 64);
                            disks.addObject()
                                    .put("name", "random")
                                    .put("kind", "mirrored")
                                    .put("sizeMiB", 24)
                                    .put("image", image.toString());
                            return spec;
                        });
        var guest = new GuestClient(created.address());
        cluster.awaitReachable(guest);
        return new MirroredVmDriver(cluster, name, guest);
    }

    private static void assertKeepsWriting(GuestClient guest) {
        var leaseExpired = TimeMark.after(LONGER_THAN_LEASE);
        await().atMost(TIMEOUT)
                .until(() -> {
                    assertThat(guest.appendLineToDisk("line")).isPresent();
                    return leaseExpired.hasPassed();
                });
    }

    private void awaitExemption(String vm, String server) {
        await().atMost(TIMEOUT).until(() -> isExempt(vm, server));
    }

    private boolean isExempt(String vm, String server) {
        return linesOf(lab.logFile(server)).reversed().stream()
                .filter(line -> line.matches(".*" + vm + ".* needs (a|no) lease.*"))
                .findFirst()
                .filter(line -> line.contains("needs no lease"))
                .isPresent();
    }

    private void awaitServerState(String server, String state) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.node(server).path("state").asString(), state::equals);
    }

    /** The first confirmation fences the server, and the second one is the proof. */
    private void confirmOff(String server) {
        submitConfirmation(server);
        awaitServerState(server, "fenced");
        submitConfirmation(server);
    }

    /** The confirmation is refused until the witness has noticed that the server is gone. */
    private void submitConfirmation(String server) {
        var body = "{\"confirm\": \"%s\"}".formatted(server);
        await().atMost(TIMEOUT)
                .until(() ->
                        callWitness("POST", "servers/" + server + "/confirm-off", body) == 202);
    }

    private int callWitness(String method, String path, String body) {
        return RawApi.call(lab.apiUri("witness"), method, "/api/v1/" + path, body).status();
    }
}
