package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;

/** A VM of whose disk the other server keeps a copy, and what its clients notice. */
record CopiedVm(Cluster cluster, String name, Guest guest) {
    static CopiedVm create(Cluster cluster, String name) {
        var vm = new CopiedVm(cluster, name, cluster.create(name, TestVm.Disk.MIRRORED));
        vm.awaitMirrored();
        return vm;
    }

    void awaitMirrored() {
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = cluster.vm(name);
                    assertThat(vm.path("state").asText()).isEqualTo("Running");
                    assertThat(vm.path("secondary").asText())
                            .as("server with the copy: %s", vm.path("explanation"))
                            .isEqualTo(cluster.other(vm.path("primary").asText()));
                    assertThat(vm.path("protection").asText()).isEqualTo("PROTECTED");
                });
        cluster.awaitAnswer(guest);
        cluster.awaitOneCopy(name);
    }

    /** Somebody who writes line after line, and has begun. */
    private Chatter writer() {
        var writer = new Chatter(guest.address(), 8);
        writer.awaitMore(20);
        return writer;
    }

    /** While somebody writes line after line. */
    void startsElsewhere(Runnable event) {
        var before = cluster.vm(name);
        keepsLines(() -> {
            event.run();
            cluster.awaitNewer(name, before.path("epoch").asLong(), guest);
        });
        assertThat(cluster.server(name)).isEqualTo(before.path("secondary").asText());
        cluster.assertOneCopy(name);
    }

    /** While somebody writes line after line, until the guest ends; after this it runs again. */
    void keepsLines(Runnable event) {
        var lines = guest.lines();
        int acknowledged;
        try (var writer = writer()) {
            event.run();
            acknowledged = writer.count();
        }
        // The last one may have been written and not acknowledged.
        assertThat(guest.lines()).isBetween(lines + acknowledged, lines + acknowledged + 1);
    }

    /** On one connection, and the guest does not boot anew. */
    void goesOn(Runnable event) {
        var boot = guest.bootId();
        var lines = guest.lines();
        try (var writer = writer()) {
            event.run();
            var seen = writer.count();
            writer.awaitMore(50);
            assertThat(guest.lines()).isBetween(lines + seen, lines + writer.finish().size());
        }
        assertThat(guest.bootId()).isEqualTo(boot);
        cluster.awaitOneCopy(name);
    }

    void protect(String level) {
        call("/protect?level=" + level);
    }

    /** Asking again changes nothing; after a fault a reply may be lost, and the outcome unknown. */
    void call(String what) {
        await().atMost(Cluster.PATIENCE)
                .until(() ->
                        Api.call(cluster.lab(), "POST", "/api/v1/vms/" + name + what, "").status()
                                < 300);
    }
}
