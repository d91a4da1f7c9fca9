package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Adds devices to a real QEMU, without a cluster. */
@Tag("guests")
@Timeout(600)
class RealHotplugTest {
    private static VmInput.DevicesPlugged plug(PairLab lab, long attempt, VmSpec wanted) {
        return QemuLab.awaitResult(
                lab.a
                        .hypervisor()
                        .replicas()
                        .plugDevices(
                                new VmAction.PlugDevices(
                                        lab.replicaId(1),
                                        attempt,
                                        DeviceCounts.of(lab.spec()),
                                        wanted)));
    }

    @Test
    void refusedDevicesLeaveNothingAndLaterOnesAreTracked() throws Exception {
        try (var lab = new PairLab()) {
            lab.useSpec(
                    lab.spec()
                            .withKernelBoot(
                                    PairLab.bootWithArgument(lab.spec(), "belay.shell=10")));
            lab.start(lab.a, 1);
            var nic = lab.spec().nics().getFirst();
            var wanted =
                    lab.spec()
                            .withDisks(List.of(PairLab.disk("root"), PairLab.disk("extra")))
                            .withNics(List.of(nic, nic.withMac("52:54:00:00:00:99")));

            var refused =
                    plug(lab, 1, wanted.withSlots(Map.of("disks[1]", 0, "nics[1]", 0)).withCpus(2));

            assertThat(refused.present()).isEqualTo(DeviceCounts.of(lab.spec()));
            assertThat(refused.failure())
                    .contains("disk 'extra'", "NIC 52:54:00:00:00:99", "CPU 2", "in use by");
            assertThat(PairLab.diskFile(lab.a, "extra.raw")).doesNotExist();
            assertThat(Taps.exists(TapNames.of(lab.a.settings).tap(wanted.name(), 1))).isFalse();
            lab.a.simulateNodeRestart();
            QemuLab.awaitResult(lab.a.hypervisor().replicas().reattach());
            assertThat(plug(lab, 1, wanted)).as("a repeated attempt").isEqualTo(refused);

            // Like the cluster, repeat the command until the node has reconnected to QEMU.
            assertThat(
                            await().ignoreExceptionsInstanceOf(HypervisorException.class)
                                    .until(() -> plug(lab, 2, wanted), _ -> true)
                                    .present())
                    .isEqualTo(DeviceCounts.of(wanted));

            var map = ChangeMap.of(PairLab.diskFile(lab.a, "extra.raw"));
            var before = map.advance();
            lab.runInGuest(
                    "until [ -b /dev/vdb ]; do usleep 10000; done; head -c 1048576 /dev/urandom >/tmp/data; dd if=/tmp/data of=/dev/vdb bs=1M seek=20 conv=fsync");
            var changes = map.access(file -> file.changesSince(before));
            assertThat(changes.contains(20L << 20)).isTrue();
            assertThat(changes.contains(0)).isFalse();

            lab.useSpec(wanted);
            lab.enterLockstep(1);
            lab.failOver(1);
            lab.runInGuest("dd if=/dev/vdb bs=1M skip=20 count=1 iflag=direct | cmp - /tmp/data");
        }
    }

    @Test
    void nodeRestartDuringPlugLeavesNoEmptyFileAndLosesNoData() throws Exception {
        try (var lab = new PairLab()) {
            lab.start(lab.a, 1);
            var files =
                    ReplicaFiles.of(
                            lab.a.settings.runDir(), lab.spec().name(), lab.replicaId(1).epoch());
            var wanted = lab.spec().withDisks(List.of(PairLab.disk("root"), PairLab.disk("extra")));
            var refused = wanted.withSlots(Map.of("disks[1]", 0));
            var file = PairLab.diskFile(lab.a, "extra.raw");

            // An earlier node process ended after it had created the file.
            Files.write(file, new byte[0]);
            Files.write(files.createdDiskMarker("extra"), new byte[0]);
            assertThat(plug(lab, 1, refused).failure()).contains("disk 'extra'");
            assertThat(file).doesNotExist();

            // It ended after device_add, and the guest has used and ejected the disk.
            Files.writeString(file, "acknowledged");
            Files.write(files.createdDiskMarker("extra"), new byte[0]);
            assertThat(plug(lab, 2, refused).failure()).contains("disk 'extra'");
            assertThat(Files.readString(file)).startsWith("acknowledged");

            // It ended before it had stored the result, and the guest has ejected a disk.
            var both =
                    wanted.withDisks(
                            List.of(
                                    PairLab.disk("root"),
                                    PairLab.disk("extra"),
                                    PairLab.disk("last")));
            var added = plug(lab, 3, both);
            var qmp = lab.qmp(lab.a, 1);
            qmp.run("device_del", QmpClient.arguments().put("id", "vblk1"));
            // A reset completes the removal, whatever the guest's kernel supports.
            qmp.run("system_reset");
            await().until(() ->
                    !qmp.run("qom-list", QmpClient.arguments().put("path", "/machine/peripheral"))
                            .findValuesAsString("name")
                            .contains("vblk1"));
            Files.delete(files.hotplugResult());
            lab.a.simulateNodeRestart();
            QemuLab.awaitResult(lab.a.hypervisor().replicas().reattach());
            assertThat(
                            await().ignoreExceptionsInstanceOf(HypervisorException.class)
                                    .until(() -> plug(lab, 3, both), _ -> true))
                    .isEqualTo(added);
            assertThat(added.present()).isEqualTo(DeviceCounts.of(both));
        }
    }
}
