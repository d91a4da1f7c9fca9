package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import dev.belay.qemu.disk.ChangeMap;
import java.io.IOException;

/**
 * Controls a VM whose disk is mirrored to a second server. The assertions run a disruption, such as
 * a power cut or a migration, and check how it affects the VM's clients.
 */
record MirroredVmDriver(ClusterDriver cluster, String name, GuestClient guest) {
    static MirroredVmDriver create(ClusterDriver cluster, String name) {
        var vm = new MirroredVmDriver(cluster, name, cluster.createVm(name, TestVm.Disk.MIRRORED));
        vm.awaitMirrored();
        return vm;
    }

    void awaitMirrored() {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = cluster.vm(name);
                    assertThat(vm.path("state").asString()).isEqualTo("Running");
                    assertThat(vm.path("secondary").asString())
                            .as("mirror server: %s", vm.path("explanation"))
                            .isEqualTo(cluster.otherServer(vm.path("primary").asString()));
                    assertThat(vm.path("protection").asString()).isEqualTo("PROTECTED");
                });
        cluster.awaitReachable(guest);
        cluster.awaitSingleQemu(name);
    }

    /** Until a sync point covers the guest's last write, a flush would find any disk fault. */
    void awaitIdle() throws IOException {
        guest.runShell("sync; sync");
        var map = ChangeMap.of(cluster.lab().diskCopy(cluster.serverOf(name), name).file());
        await("a sync point covers all writes")
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        map.access(file -> {
                            var point = file.readSyncPoint().orElseThrow().local();
                            return point.equals(file.readHeader().current())
                                    && file.changesSince(point).bytes() == 0;
                        }));
    }

    /**
     * Starts a client that makes the guest append lines to its disk continuously, and waits for the
     * first replies.
     */
    private ContinuousClient startWriter() {
        var writer = new ContinuousClient(guest.address(), 8);
        writer.awaitMoreReplies(20);
        return writer;
    }

    /**
     * Asserts that the disruption restarts the VM on its mirror server, and that no acknowledged
     * write is lost. Each restart increases the VM's epoch.
     */
    void assertFailsOver(Runnable disruption) {
        var initialState = cluster.vm(name);
        assertNoWriteLost(() -> {
            disruption.run();
            cluster.awaitNewerEpoch(name, initialState.path("epoch").asLong(), guest);
        });
        assertThat(cluster.serverOf(name)).isEqualTo(initialState.path("secondary").asString());
        cluster.assertSingleQemu(name);
    }

    /**
     * Runs the disruption while a client appends lines, and asserts that no acknowledged line is
     * lost. The disruption must terminate the guest, and return only when the guest runs again.
     */
    void assertNoWriteLost(Runnable disruption) {
        var initialLineCount = guest.diskLineCount();
        int acknowledgedCount;
        try (var writer = startWriter()) {
            disruption.run();
            acknowledgedCount = writer.replyCount();
        }
        // The last line may have been written but not acknowledged.
        assertThat(guest.diskLineCount())
                .isBetween(
                        initialLineCount + acknowledgedCount,
                        initialLineCount + acknowledgedCount + 1);
    }

    /** Asserts that the disruption neither breaks a client's connection nor reboots the guest. */
    void assertUninterrupted(Runnable disruption) {
        var bootId = guest.bootId();
        var initialLineCount = guest.diskLineCount();
        try (var writer = startWriter()) {
            disruption.run();
            var acknowledgedCount = writer.replyCount();
            writer.awaitMoreReplies(50);
            assertThat(guest.diskLineCount())
                    .isBetween(
                            initialLineCount + acknowledgedCount,
                            initialLineCount + writer.finish().size());
        }
        assertThat(guest.bootId()).isEqualTo(bootId);
        cluster.awaitSingleQemu(name);
    }

    void setProtectionLevel(String level) {
        postAction("/protect?level=" + level);
    }

    /**
     * Retries an idempotent action until it succeeds, because a reply may be lost after a fault.
     */
    void postAction(String actionPath) {
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        RawApi.call(cluster.lab(), "POST", "/api/v1/vms/" + name + actionPath, "")
                                        .status()
                                < 300);
    }
}
