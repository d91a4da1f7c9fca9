package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs a Debian VM that uses GRUB, UEFI, SATA and an e1000e NIC. The test takes the VM through
 * every protection level, and backs it up while the guest writes to disk. The guest appends one
 * line to /data/log for each request on port 8.
 */
@Tag("guests")
class DebianServerTest {
    /**
     * Nothing writes to these files while the guest runs, so a restored VM must have the same
     * checksum.
     */
    private static final String OS_CHECKSUM_COMMAND =
            "find /boot /usr/sbin -type f | sort | xargs cat | md5sum";

    @RegisterExtension static final LabExtension LAB = new LabExtension("debian");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void keepsWritesAcrossLevelChangesFailoverAndRestore(@TempDir Path directory) throws Exception {
        var vm = DebianTestVm.create(LAB.lab(), "files", "uefi");
        assertThat(
                        vm.run(
                                "ls -d /sys/firmware/efi; readlink -f /sys/block/sda /sys/class/net/eth0/device/driver"))
                .contains("/efi", "/ata1/", "/e1000e");
        var osChecksum = vm.run(OS_CHECKSUM_COMMAND);
        vm.awaitProtected();

        try (var writer = new ContinuousClient(vm.address(), 8)) {
            writer.awaitMoreReplies(20);
            assertThat(vm.postAction("/protect?level=component").status()).isEqualTo(202);
            migrate(vm);
            writer.awaitMoreReplies(20);

            assertThat(vm.postAction("/protect?level=system").status()).isEqualTo(202);
            LAB.lab().awaitLockstep(vm.name(), ClusterDriver.TIMEOUT);
            long linesBeforeBackup = writer.replyCount();
            var backup = Path.of(vm.backUp(directory).path("folder").asString());
            long linesAfterBackup = writer.replyCount();
            assertThat(linesAfterBackup)
                    .as("guest wrote during the backup")
                    .isGreaterThan(linesBeforeBackup);

            LAB.lab().awaitLockstep(vm.name(), ClusterDriver.TIMEOUT);
            LAB.lab().cutPower(cluster.serverOf(vm.name()));
            writer.awaitMoreReplies(20);
            var replies = writer.finish();
            assertThat(replies.getLast()).isEqualTo(Integer.toString(replies.size()));
            assertThat(vm.guest().diskLineCount()).isEqualTo(replies.size());

            var restoredVm = DebianTestVm.restore(LAB.lab(), "restored", backup);
            long restoredLines = restoredVm.guest().diskLineCount();
            assertThat(restoredLines).isBetween(linesBeforeBackup, linesAfterBackup);
            assertThat(restoredVm.run("md5sum </data/log"))
                    .isEqualTo(vm.run("head -n %d /data/log | md5sum".formatted(restoredLines)));
            assertThat(restoredVm.run(OS_CHECKSUM_COMMAND)).isEqualTo(osChecksum);
            checkGuestAgent(restoredVm);
        }
    }

    /**
     * Checks that the guest agent reports the guest's IP address, and that it can shut down a guest
     * that ignores the power button.
     */
    private void checkGuestAgent(DebianTestVm vm) throws Exception {
        assertThat(
                        RawApi.call(LAB.lab(), "GET", "/api/v1/vms/" + vm.name() + "/addresses", "")
                                .body()
                                .at("/0/addresses/0")
                                .asString())
                .isEqualTo(vm.address());
        vm.run(
                "echo HandlePowerKey=ignore >>/etc/systemd/logind.conf; systemctl restart systemd-logind");
        assertThat(vm.postAction("/stop").status()).isEqualTo(202);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm(vm.name()).path("state").asString().equals("Stopped"));
    }

    private void migrate(DebianTestVm vm) {
        var target = cluster.otherServer(cluster.serverOf(vm.name()));
        var response = vm.postAction("/move?to=" + target);
        assertThat(response.status()).as(response.errorText()).isEqualTo(202);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.serverOf(vm.name()).equals(target));
        vm.awaitProtected();
    }
}
