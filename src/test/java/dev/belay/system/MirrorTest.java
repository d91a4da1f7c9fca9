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
 * Injects faults into a VM whose disk is mirrored to a second server. The API calls that server the
 * "secondary". The VM has protection level RESTART: if its own server fails, it reboots on the
 * mirror server. No acknowledged write may be lost, and losing the mirror must not affect clients.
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
            lab.healNetwork(node);
        }
        lab.awaitReady(ClusterDriver.TIMEOUT);
        mirroredVm.awaitMirrored();
    }

    @Test
    @Tag("smoke")
    void survivesMirrorLossAndFailsOverToResyncedMirror() {
        var mirrorServer = cluster.otherServer(cluster.serverOf(VM));
        mirroredVm.assertUninterrupted(() -> cluster.lab().cutPower(mirrorServer));
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm(VM).path("secondary").isNull());
        cluster.lab().start(mirrorServer);
        mirroredVm.awaitMirrored();
        mirroredVm.assertFailsOver(() -> cluster.lab().cutPower(cluster.serverOf(VM)));
    }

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
            assertThat(cluster.vm(VM).path("level").asString()).isEqualTo("RESTART");
        } finally {
            cluster.postServerAction(evacuatedServer, "/activate");
        }
    }

    @Test
    void failsOverFromPartitionedServer() {
        var server = cluster.serverOf(VM);
        mirroredVm.assertFailsOver(() -> cluster.lab().cutNetwork(server, Lab.Direction.BOTH));
        cluster.lab().healNetwork(server);
    }

    @Test
    void keepsRunningWithoutMirrorWhenLinkBetweenServersIsCut() {
        var server = cluster.serverOf(VM);
        mirroredVm.assertUninterrupted(() -> {
            cluster.lab().cutNetwork(server, cluster.otherServer(server), Lab.Direction.BOTH);
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> cluster.vm(VM).path("secondary").isNull());
        });
        assertThat(cluster.serverOf(VM)).isEqualTo(server);
    }

    @Test
    void restartsOnSameServerWhenQemuCrashes() {
        var initialState = cluster.vm(VM);
        var lineCount = guest.appendLineToDisk("kept").orElseThrow();
        var qemu = cluster.lab().qemuProcesses(VM).getFirst();
        ProcessHandle.of(qemu.pid()).orElseThrow().destroyForcibly();
        cluster.awaitNewerEpoch(VM, initialState.path("epoch").asLong(), guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(initialState.path("primary").asString());
        assertThat(guest.diskLineCount()).isEqualTo(lineCount);
    }

    @Test
    void survivesNodeProcessCrashes() {
        for (var node : cluster.lab().servers()) {
            mirroredVm.assertUninterrupted(() -> {
                cluster.lab().crashNodeProcess(node);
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
                    .until(() -> cluster.vm(VM).path("state").asString().equals("Lockstep"));
            mirroredVm.setProtectionLevel("restart");
            mirroredVm.awaitMirrored();
        });
        assertThat(guest.bootId()).isEqualTo(bootId);
    }

    @Test
    @Tag("smoke")
    void keepsDataWhenAllNodesLosePower() {
        var lineCount = guest.appendLineToDisk("kept").orElseThrow();
        var epoch = cluster.epoch(VM);
        cluster.lab().nodes().forEach(cluster.lab()::cutPower);
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.awaitNewerEpoch(VM, epoch, guest);
        assertThat(guest.diskLineCount()).isEqualTo(lineCount);
    }

    private static void stopVm() {
        mirroredVm.postAction("/stop");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("state").asString().equals("Stopped"));
    }

    /**
     * Belay must not recreate the lost disk copy from the VM's image. The recreated disk would be
     * mirrored to the other server and overwrite the intact copy there.
     *
     * <p>A server keeps its disk copies in the directory "legs".
     */
    @Test
    void startsFromOtherCopyWhenStoppedVmLosesOneDiskCopy() throws IOException {
        var lineCount = guest.appendLineToDisk("kept").orElseThrow();
        stopVm();
        var firstServer = cluster.lab().servers().getFirst();
        var disks = cluster.lab().disksDirectory(firstServer);
        Files.move(disks.resolve("legs").resolve(VM), disks.resolve("lost"));
        mirroredVm.postAction("/start");
        cluster.awaitReachable(guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(firstServer));
        // Belay must have tried the server that lost its disk: both servers have equal free
        // capacity, and the first server wins the tie.
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.lab().logFile(firstServer))
                                .content()
                                .containsPattern(
                                        VM + " in \\S+ is damaged: disk 'data' is missing"));
        assertThat(guest.diskLineCount()).isEqualTo(lineCount);
    }

    @Test
    void stoppedVmStartsFromEitherCopy() {
        var lineCount = guest.appendLineToDisk("kept").orElseThrow();
        var server = cluster.serverOf(VM);
        stopVm();
        cluster.lab().cutPower(server);
        // Wait until the cluster has fenced the failed server. Otherwise the start command could go
        // to that server, and the VM would not start until the server returned.
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        cluster.lab()
                                .get("/api/v1/servers/" + server)
                                .orElseThrow()
                                .path("state")
                                .asString()
                                .equals("fenced"));
        mirroredVm.postAction("/start");
        cluster.awaitReachable(guest);
        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(server));
        assertThat(guest.diskLineCount()).isEqualTo(lineCount);
    }
}
