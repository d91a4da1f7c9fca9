package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.util.List;
import tools.jackson.databind.JsonNode;

/**
 * Controls a lockstep VM, which runs on a primary and a secondary server at once. The driver keeps
 * one TCP connection to the guest open, to verify that the connection survives every fault.
 */
final class LockstepVmDriver implements AutoCloseable {
    static final String VM = "twin";

    private final ClusterDriver cluster;
    private final String address;
    private final GuestClient guest;
    private SteadyClient client;

    private LockstepVmDriver(ClusterDriver cluster, String address) {
        this.cluster = cluster;
        this.address = address;
        this.guest = new GuestClient(address, (int) ClusterDriver.TIMEOUT.toMillis());
        awaitLockstep();
        this.client = connectClient(address);
    }

    static LockstepVmDriver create(Lab lab) {
        var vm =
                lab.createVm(
                        TestVm.of(VM)
                                .withLevel("SYSTEM")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withBootTimeout(ClusterDriver.TIMEOUT));
        return new LockstepVmDriver(new ClusterDriver(lab), vm.address());
    }

    /** Connects and waits for replies. */
    static SteadyClient connectClient(String address) {
        var client = new SteadyClient(address);
        assertNoClientErrors(client.awaitMoreReplies());
        return client;
    }

    String address() {
        return address;
    }

    GuestClient guest() {
        return guest;
    }

    JsonNode vmJson() {
        return cluster.vm(VM);
    }

    String primary() {
        return vmJson().path("primary").asString();
    }

    String secondary() {
        return vmJson().path("secondary").asString();
    }

    void awaitLockstep() {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(vmJson().path("state").asString()).isEqualTo("Lockstep");
                    assertThat(vmJson().path("protection").asString()).isEqualTo("PROTECTED");
                });
    }

    /**
     * Removes all injected faults, and restores the protection level and the connection for later
     * tests. Then fails if the current test left the level lowered or the connection broken.
     */
    void restoreHealth() {
        var lab = cluster.lab();
        for (var node : lab.nodes()) {
            lab.start(node);
            lab.resume(node);
            lab.healNetwork(node);
        }
        lab.awaitReady(ClusterDriver.TIMEOUT);
        var level = vmJson().path("level").asString();
        if (!level.equals("SYSTEM")) {
            lab.post("/api/v1/vms/" + VM + "/protect?level=system");
        }
        awaitLockstep();
        assertThat(guest.appendLineToDisk("after")).isPresent();
        var stats = client.stats();
        if (!stats.isErrorFree()) {
            reconnect();
        }
        assertNoClientErrors(stats);
        assertThat(level).as("protection level of %s after the test", VM).isEqualTo("SYSTEM");
    }

    /**
     * Asserts that no reply and no acknowledged write is lost during the disruption.
     *
     * @param expectedServer the server that must run the VM afterward, or an empty string for any
     *     server
     */
    void assertUninterruptedWithWrites(Runnable disruption, String expectedServer) {
        long lastLineNumber = appendLine();
        assertUninterrupted(disruption, expectedServer);
        assertThat(appendLine()).as("number of the next line").isEqualTo(lastLineNumber + 1);
    }

    /**
     * Asserts that the client receives every reply during the disruption. The VM may end up in
     * state {@code Raising}, in which it syncs a new secondary.
     */
    void assertUninterrupted(Runnable disruption, String expectedServer) {
        var initialStats = client.stats();
        disruption.run();
        await().atMost(ClusterDriver.TIMEOUT)
                .failFast(() -> assertNoClientErrors())
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = vmJson();
                    assertThat(vm.path("state").asString()).isIn("Running", "Raising", "Lockstep");
                    assertThat(vm.path("primary").asString())
                            .matches(primary ->
                                    expectedServer.isEmpty() || primary.equals(expectedServer));
                    assertThat(client.stats().replyCount())
                            .isGreaterThan(initialStats.replyCount() + 20);
                });
        assertNoClientErrors();
    }

    /** Waits for more replies. This method works even while the API is unavailable. */
    void awaitReplies() {
        var initialStats = client.stats();
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> {
                    // Fail fast, because no replies arrive once the connection is broken.
                    assertNoClientErrors();
                    return client.stats().replyCount() > initialStats.replyCount() + 20;
                });
    }

    void assertNoClientErrors() {
        assertNoClientErrors(client.stats());
    }

    private static void assertNoClientErrors(SteadyClient.Stats stats) {
        assertThat(stats)
                .as("client statistics of %s", VM)
                .matches(SteadyClient.Stats::isErrorFree);
    }

    void reconnect() {
        client.close();
        client = connectClient(address);
    }

    /** Durably appends a line to the guest's disk, and returns the line number. */
    long appendLine() {
        return guest.appendLineToDisk("line").orElseThrow();
    }

    void switchOver() {
        var response = RawApi.call(cluster.lab(), "POST", "/api/v1/vms/" + VM + "/switchover", "");
        assertThat(response.status()).isEqualTo(202);
    }

    List<Lab.Qemu> qemuProcesses() {
        return cluster.lab().qemuProcesses(VM);
    }

    Lab.Qemu qemuProcessOn(String server) {
        return qemuProcesses().stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow();
    }

    void signalQemu(String server, String signal) {
        signal(qemuProcessOn(server).pid(), signal);
    }

    static void signal(long pid, String signal) {
        try {
            assertThat(
                            new ProcessBuilder("kill", "-" + signal, Long.toString(pid))
                                    .start()
                                    .waitFor())
                    .isZero();
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    static void awaitKilled(Lab.Qemu qemu) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(ProcessHandle.of(qemu.pid()).filter(ProcessHandle::isAlive))
                                .as("obsolete QEMU process on %s", qemu.node())
                                .isEmpty());
    }

    @Override
    public void close() {
        client.close();
    }
}
