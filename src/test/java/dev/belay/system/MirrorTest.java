package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A VM at level RESTART whose disk has a copy on the other server, without any shared storage.
 * Whatever is lost, no acknowledged line is, and the loss of the copy is not noticed.
 */
@Tag("disks")
class MirrorTest {
    private static final String VM = "copied";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static ClusterDriver cluster;
    private static MirroredVmDriver mirroredVm;
    private static GuestClient guest;

    @BeforeAll
    static void createVm() {
        cluster = new ClusterDriver(LAB.lab());
        mirroredVm = MirroredVmDriver.create(cluster, VM);
        guest = mirroredVm.guest();
    }

    @AfterEach
    void restoreProtection() {
        var lab = cluster.lab();
        for (var node : lab.nodes()) {
            lab.start(node);
            lab.heal(node);
        }
        lab.awaitReady(ClusterDriver.TIMEOUT);
        mirroredVm.awaitMirrored();
    }

    /** Then it is filled anew, and as good as before. */
    @Test
    @Tag("smoke")
    void survivesMirrorLossAndFailsOverToResyncedMirror() {
        var mirrorServer = cluster.otherServer(cluster.serverOf(VM));
        mirroredVm.assertUninterrupted(() -> cluster.lab().kill(mirrorServer));
        await().atMost(ClusterDriver.TIMEOUT).until(() -> cluster.vm(VM).path("secondary").isNull());
        cluster.lab().start(mirrorServer);
        mirroredVm.awaitMirrored();
        mirroredVm.assertFailsOver(() -> cluster.lab().kill(cluster.serverOf(VM)));
    }

    /** Its disks get there, too; then it has a new copy of them. */
    @Test
    @Tag("smoke")
    void maintenanceMigratesVmWithoutInterruption() {
        var evacuatedServer = cluster.serverOf(VM);
        try {
            mirroredVm.assertUninterrupted(() -> {
                cluster.postServerAction(evacuatedServer, "/maintenance");
                cluster.awaitEvacuated(evacuatedServer);
            });
            assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(evacuatedServer));
            assertThat(cluster.vm(VM).path("level").asText()).isEqualTo("RESTART");
        } finally {
            cluster.postServerAction(evacuatedServer, "/activate");
        }
    }

    @Test
    void failsOverFromPartitionedServer() {
        var server = cluster.serverOf(VM);
        mirroredVm.assertFailsOver(() -> cluster.lab().cut(server, Lab.Direction.BOTH));
        cluster.lab().heal(server);
    }

    @Test
    void keepsRunningWithoutMirrorWhenLinkBetweenServersIsCut() {
        var server = cluster.serverOf(VM);
        mirroredVm.assertUninterrupted(() -> {
            cluster.lab().cut(server, cluster.otherServer(server), Lab.Direction.BOTH);
            await().atMost(ClusterDriver.TIMEOUT).until(() -> cluster.vm(VM).path("secondary").isNull());
        });
        assertThat(cluster.serverOf(VM)).isEqualTo(server);
    }

    @Test
    void restartsOnSameServerWhenQemuCrashes() {
        var initialState = cluster.vm(VM);
        var lines = guest.append("kept").orElseThrow();
        var qemu = cluster.lab().qemus(VM).getFirst();
        ProcessHandle.of(qemu.pid()).orElseThrow().destroyForcibly();
        cluster.awaitNewerEpoch(VM, initialState.path("epoch").asLong(), guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(initialState.path("primary").asText());
        assertThat(guest.lineCount()).isEqualTo(lines);
    }

    @Test
    void survivesNodeProcessCrashes() {
        for (var node : cluster.lab().servers()) {
            mirroredVm.assertUninterrupted(() -> {
                cluster.lab().crash(node);
                cluster.lab().awaitReady(node, ClusterDriver.TIMEOUT);
            });
            assertThat(cluster.vm(VM).path("secondary").isNull()).isFalse();
        }
    }

    @Test
    void connectionSurvivesLevelChanges() {
        var bootId = guest.bootId();
        mirroredVm.assertUninterrupted(() -> {
            mirroredVm.setProtectionLevel("system");
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> cluster.vm(VM).path("state").asText().equals("Lockstep"));
            mirroredVm.setProtectionLevel("restart");
            mirroredVm.awaitMirrored();
        });
        assertThat(guest.bootId()).isEqualTo(bootId);
    }

    @Test
    @Tag("smoke")
    void keepsDataWhenAllNodesLosePower() {
        var lines = guest.append("kept").orElseThrow();
        var epoch = cluster.epoch(VM);
        cluster.lab().nodes().forEach(cluster.lab()::kill);
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitNewerEpoch(VM, epoch, guest);
        assertThat(guest.lineCount()).isEqualTo(lines);
    }

    private static void stopVm() {
        mirroredVm.postAction("/stop");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("state").asText().equals("Stopped"));
    }

    /** Made anew from its image, it would be copied over the good one. */
    @Test
    void startsFromOtherCopyWhenStoppedVmLosesOneDiskCopy() throws IOException {
        var lines = guest.append("kept").orElseThrow();
        stopVm();
        var firstServer = cluster.lab().servers().getFirst();
        var disks = cluster.lab().disksDirectory(firstServer);
        Files.move(disks.resolve("legs").resolve(VM), disks.resolve("lost"));
        mirroredVm.postAction("/start");
        cluster.awaitReachable(guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(firstServer));
        // Both have as much room, so the one without it is asked first.
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.lab().log(firstServer))
                                .content()
                                .containsPattern(VM + " is missing from \\S+"));
        assertThat(guest.lineCount()).isEqualTo(lines);
    }

    @Test
    void stoppedVmStartsFromEitherCopy() {
        var lines = guest.append("kept").orElseThrow();
        var server = cluster.serverOf(VM);
        stopVm();
        cluster.lab().kill(server);
        // One that might have been told to start it has to be waited for.
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        cluster.lab()
                                .get("/api/v1/servers/" + server)
                                .orElseThrow()
                                .path("state")
                                .asText()
                                .equals("fenced"));
        mirroredVm.postAction("/start");
        cluster.awaitReachable(guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(server));
        assertThat(guest.lineCount()).isEqualTo(lines);
    }
}
