package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;

/** A VM of whose disk the other server keeps a copy, and what its clients notice. */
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
                    assertThat(vm.path("state").asText()).isEqualTo("Running");
                    assertThat(vm.path("secondary").asText())
                            .as("mirror server: %s", vm.path("explanation"))
                            .isEqualTo(cluster.otherServer(vm.path("primary").asText()));
                    assertThat(vm.path("protection").asText()).isEqualTo("PROTECTED");
                });
        cluster.awaitReachable(guest);
        cluster.awaitSingleQemu(name);
    }

    /** Somebody who writes line after line, and has begun. */
    private ContinuousClient startWriter() {
        var writer = new ContinuousClient(guest.address(), 8);
        writer.awaitMoreReplies(20);
        return writer;
    }

    /** While somebody writes line after line. */
    void assertFailsOver(Runnable disruption) {
        var initialState = cluster.vm(name);
        assertKeepsWrites(() -> {
            disruption.run();
            cluster.awaitNewerEpoch(name, initialState.path("epoch").asLong(), guest);
        });
        assertThat(cluster.serverOf(name)).isEqualTo(initialState.path("secondary").asText());
        cluster.assertSingleQemu(name);
    }

    /** While somebody writes line after line, until the guest ends; after this it runs again. */
    void assertKeepsWrites(Runnable disruption) {
        var initialLines = guest.lineCount();
        int acknowledgedLines;
        try (var writer = startWriter()) {
            disruption.run();
            acknowledgedLines = writer.replyCount();
        }
        // The last one may have been written and not acknowledged.
        assertThat(guest.lineCount()).isBetween(initialLines + acknowledgedLines, initialLines + acknowledgedLines + 1);
    }

    /** On one connection, and the guest does not boot anew. */
    void assertUninterrupted(Runnable disruption) {
        var bootId = guest.bootId();
        var initialLines = guest.lineCount();
        try (var writer = startWriter()) {
            disruption.run();
            var acknowledgedLines = writer.replyCount();
            writer.awaitMoreReplies(50);
            assertThat(guest.lineCount()).isBetween(initialLines + acknowledgedLines, initialLines + writer.finish().size());
        }
        assertThat(guest.bootId()).isEqualTo(bootId);
        cluster.awaitSingleQemu(name);
    }

    void setProtectionLevel(String level) {
        postAction("/protect?level=" + level);
    }

    /** Asking again changes nothing; after a fault a reply may be lost, and the outcome unknown. */
    void postAction(String actionPath) {
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        RawApi.call(cluster.lab(), "POST", "/api/v1/vms/" + name + actionPath, "").status()
                                < 300);
    }
}
