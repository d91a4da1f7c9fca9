package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Slows down the second server of a mirrored VM and a lockstep VM, while both keep writing. */
@Tag("disks")
class SlowPeerTest {
    private static final List<String> VMS = List.of("mirrored", LockstepVmDriver.VM);
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "slowpeer", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private static ClusterDriver cluster;
    private static MirroredVmDriver mirrored;
    private static LockstepVmDriver twin;

    @BeforeAll
    static void createVms() {
        cluster = new ClusterDriver(LAB.lab());
        mirrored = MirroredVmDriver.create(cluster, VMS.getFirst());
        twin = LockstepVmDriver.create(LAB.lab());
    }

    @AfterAll
    static void closeVmDriver() {
        if (twin != null) {
            twin.close();
        }
    }

    @Test
    void slowDiskIsDroppedUntilRepaired() {
        var primary = cluster.serverOf(mirrored.name());
        if (!twin.primary().equals(primary)) {
            twin.assertUninterrupted(twin::switchOver, primary);
            twin.awaitLockstep();
        }
        var peer = cluster.otherServer(primary);
        assertDroppedUntilRepaired(
                peer, ComponentFault.DISK_SLOW, "Server " + peer + " has a slow disk");
    }

    @Test
    void lossyLinkIsDroppedUntilRepaired() {
        assertDroppedUntilRepaired(
                twin.primary(),
                ComponentFault.LINK_LOSSY,
                "The link between alpha and bravo is slow");
    }

    private static void assertDroppedUntilRepaired(
            String server, ComponentFault fault, String concern) {
        try (var mirroredWriter = new ContinuousClient(mirrored.guest().address(), 8);
                var twinWriter = new ContinuousClient(twin.address(), 8)) {
            twinWriter.awaitMoreReplies(10);
            LAB.lab().injectFault(server, fault);
            awaitAllVms("explanation", " is slow ");
            var epochs = VMS.stream().map(cluster::epoch).toList();
            mirroredWriter.awaitMoreReplies(50);
            twinWriter.awaitMoreReplies(50);
            assertThat(overview()).contains(concern);
            assertThat(VMS.stream().map(cluster::epoch).toList()).isEqualTo(epochs);
        } finally {
            LAB.lab().repairAll();
        }
        awaitAllVms("protection", "^PROTECTED");
        twin.awaitLockstep();
        twin.awaitReplies();
        assertThat(overview()).doesNotContain(concern);
    }

    private static String overview() {
        return LAB.lab().get("/api/v1/overview").orElseThrow().toString();
    }

    private static void awaitAllVms(String field, String pattern) {
        await().atMost(TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        VMS.forEach(vm ->
                                assertThat(cluster.vm(vm).path(field).asString())
                                        .containsPattern(pattern)));
    }
}
