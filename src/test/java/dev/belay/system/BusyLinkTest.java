package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.node.ObjectNode;

/** Checks that a delay costs a VM its mirror only if the link is to blame. */
@Tag("disks")
class BusyLinkTest {
    private static final String VM = "busy";
    private static final String WRITE = "dd if=/dev/zero of=/dev/vdb oflag=direct ";

    @RegisterExtension static final LabExtension LAB = new LabExtension("busylink");

    @Test
    void keepsMirrorOnSaturatedLinkButNotOnDistantOne() throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var guest = new GuestClient(lab.createVm(VM, BusyLinkTest::spec).address());
        new MirroredVmDriver(cluster, VM, guest).awaitMirrored();
        var peer = cluster.vm(VM).path("secondary").asString();

        lab.injectFault(peer, ComponentFault.LINK_CONGESTED);
        assertThat(guest.runShell(WRITE + "bs=4M count=30; echo $?")).isEqualTo("0");
        assertThat(lab.get("/api/v1/events?from=1&max=1000").orElseThrow().toString())
                .contains("MirrorReached")
                .doesNotContain("SoloGranted", "LINK_");

        lab.repairAll();
        lab.injectFault(peer, ComponentFault.LINK_DISTANT);
        assertThat(guest.runShell(WRITE + "bs=4k count=60; echo $?")).isEqualTo("0");
        await().atMost(Duration.ofSeconds(30))
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.vm(VM).path("explanation").asString())
                                .contains("a round trip took"));
    }

    private static ObjectNode spec(String address) {
        var spec = TestVm.disklessSpec(VM, address, "belay.shell=10");
        var disks = spec.putArray("disks");
        for (var name : List.of("data", "scratch")) {
            disks.addObject().put("name", name).put("kind", "mirrored").put("sizeMiB", 128);
        }

        return spec;
    }
}
