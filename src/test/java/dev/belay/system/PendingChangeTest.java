package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Changes, reconnects and renames a real guest. */
@Tag("console")
class PendingChangeTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "pending", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    private String qemuCommand(String vm) throws IOException {
        cluster.awaitSingleQemu(vm);
        return Files.readString(
                        Path.of("/proc/" + lab.qemuProcesses(vm).getFirst().pid(), "cmdline"))
                .replace('\0', ' ');
    }

    @Test
    void onlyRequestedStartAppliesChangeAndRenameKeepsData(@TempDir Path directory)
            throws IOException {
        cluster.finishUpdate();
        var guest = cluster.createVm("web", TestVm.Disk.MIRRORED);
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        cluster.belay("vm change web --cpus 2 --memory 160");

        cluster.awaitField("web", "protection", "^PROTECTED");
        cluster.belay("vm migrate web --wait");
        cluster.awaitField("web", "protection", "^PROTECTED");
        assertThat(qemuCommand("web")).contains("-smp 1").contains("-m 128");
        var server = cluster.serverOf("web");
        long epoch = cluster.epoch("web");
        lab.cutPower(server);
        cluster.awaitNewerEpoch("web", epoch, guest);
        assertThat(qemuCommand("web")).contains("-smp 1").contains("-m 128");
        lab.start(server);
        cluster.awaitField("web", "protection", "^PROTECTED");

        epoch = cluster.epoch("web");
        cluster.belay("vm reboot web --wait");
        cluster.awaitNewerEpoch("web", epoch, guest);
        assertThat(qemuCommand("web")).contains("-smp 2").contains("-m 160");
        assertThat(cluster.vm("web").has("pending")).isFalse();

        cluster.awaitField("web", "protection", "^PROTECTED");
        cluster.belay("vm stop web --wait");
        cluster.belay("vm rename web shop");
        cluster.belay("vm start shop --wait");
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(cluster.belay("activity"))
                .contains("Migrate web to", "Fail over web", "Reboot web", "Rename web to shop");

        var report = directory.resolve("report.tar.gz");
        cluster.belay(
                "report --file %s --config %s"
                        .formatted(report, lab.configFile(cluster.serverOf("shop"))));
        assertThat(Script.run("tar", "-tf", report.toString()))
                .contains(
                        "versions.txt",
                        "belay.conf",
                        "cluster/events.json",
                        "logs/node.log",
                        "qemu.log")
                .doesNotContain("serial.log");
        assertThat(Script.run("tar", "-xOf", report.toString()))
                .contains("VmRenamed")
                .doesNotContain("console=ttyS0");
        cluster.deleteVm("shop");
    }

    @Test
    void nicMovesBetweenBridgesWithoutRebootAlsoInLockstep() throws IOException {
        cluster.finishUpdate();
        var guest = cluster.createVm("net", TestVm.Disk.MIRRORED);
        var bootId = guest.bootId();
        assertThatThrownBy(() -> cluster.belay("vm change net --network br1"))
                .hasMessageContaining("br1");
        for (var server : lab.servers()) {
            Script.run(
                    "ip",
                    "-n",
                    lab.namespace(server),
                    "link",
                    "add",
                    "br1",
                    "up",
                    "type",
                    "bridge");
        }

        cluster.awaitField("net", "protection", "^PROTECTED");
        cluster.belay("vm change net --network br1");
        awaitPortOn("br1", cluster.serverOf("net"));
        assertThat(guest.withShortTimeout().isReachable()).isFalse();

        cluster.belay("vm protect net --level system --wait");
        cluster.belay("vm change net --network br0");
        cluster.awaitReachable(guest);
        cluster.belay("vm switchover net --wait");
        awaitPortOn("br0", cluster.serverOf("net"));
        cluster.awaitReachable(guest);
        cluster.awaitField("net", "state", "Lockstep");
        var primary = cluster.serverOf("net");
        lab.killProcesses(cluster.otherServer(primary));
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.belay("activity net"))
                                .contains("Keep net running on " + primary)
                                .doesNotContain("Restart net"));
        lab.start(cluster.otherServer(primary));
        lab.awaitReady(ClusterDriver.TIMEOUT);
        assertThat(guest.bootId()).isEqualTo(bootId);
        cluster.deleteVm("net");
    }

    private void awaitPortOn(String bridge, String server) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(
                                        Script.run(
                                                "ip",
                                                "-n",
                                                lab.namespace(server),
                                                "-d",
                                                "link",
                                                "show",
                                                "master",
                                                bridge))
                                .contains("tun type tap"));
    }
}
