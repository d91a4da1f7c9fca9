package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupChain;
import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Boots backups in isolation while their VM runs at the same address. */
@Tag("backup")
class IsolatedRestoreTest {
    /** Long enough for the guest, and short for the test that has to wait for all of it. */
    private static final String CHECK =
            "'healthCheck': {'type': 'tcp', 'port': 8, 'bootSeconds': 45, 'timeoutSeconds': 15, 'restart': false}";

    private static final boolean IS_DEEP = Boolean.getBoolean("belay.deep");

    @RegisterExtension static final LabExtension LAB = new LabExtension("isolated");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void judgesTheBackupAndNotTheRunningVm(@TempDir Path target) throws Exception {
        var guest = cluster.createVmWithShell("web", "{'tags': ['tested'], %s}".formatted(CHECK));
        cluster.awaitField("web", "protection", "^PROTECTED");
        // The test guest runs this file at boot.
        guest.runShell("echo 'echo written-by-test >/data/trace; sync' >/data/at-boot; sync");
        cluster.belay("backup target set nas " + target);
        cluster.belay("backup job set nightly --target nas --tag tested --test-every week");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(tests("web").at("/0/outcome").asString())
                                .as("%s", tests("web"))
                                .isEqualTo("PASSED"));
        assertThat(cluster.belay("vm backup verify " + target)).doesNotContain("damaged");
        assertThat(guest.runShell("cat /data/trace")).isEmpty();
        var good = tests("web").at("/0/backup").asString();

        // The port stays closed in the backup, while the running VM answers on it.
        guest.runShell("echo 'echo no-service; sleep 9999' >/data/at-boot; sync");
        cluster.belay("vm backup web --to " + target);
        var failed = cluster.tryBelay("backup test web");

        assertThat(failed.exitCode()).isEqualTo(1);
        assertThat(failed.output())
                .contains(
                        "failed its restore test",
                        "TCP port 8 did not answer within 45 s",
                        "no-service");
        assertNothingLeft();
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    assertThat(cluster.overview())
                            .contains("A backup of web failed its restore test");
                    assertThat(RawApi.getText(lab, "/api/v1/metrics"))
                            .contains("belay_vm_restore_test_failed{vm=\"web\"} 1");
                });
        assertThat(cluster.belay("backup test web --from " + good))
                .contains("passed its restore test");
        assertThat(cluster.overview())
                .as("a pass in another series")
                .contains("failed its restore test");
        assertThat(cluster.belay("backup jobs"))
                .contains("TEST-PASSED", "NEXT-TEST")
                .doesNotContain("RESTORE TEST");

        yieldsToFailover();

        guest.runShell("rm /data/at-boot; sync");
        cluster.belay("vm backup web --to " + target);
        cluster.belay("backup test web");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.overview()).doesNotContain("restore test"));
        assertThat(guest.appendLineToDisk("undisturbed")).contains(1L);
        assertThat(lab.get("/api/v1/vms/web/failovers").orElseThrow()).isEmpty();
    }

    /** The newest backup does not boot, so its test runs until the other VM needs the server. */
    private void yieldsToFailover() throws Exception {
        var other = cluster.createVm("other", TestVm.Disk.SHARED);
        try (var requests = Executors.newSingleThreadExecutor()) {
            var test = requests.submit(() -> cluster.tryBelay("backup test web"));
            var qemu =
                    await().atMost(ClusterDriver.TIMEOUT)
                            .until(() -> isolatedQemus().stream().findFirst(), Optional::isPresent)
                            .orElseThrow();
            assertConfinedWithoutTap(qemu);
            var testServer =
                    lab.servers().stream()
                            .filter(server ->
                                    commandLineOf(qemu)
                                            .contains(lab.disksDirectory(server).toString()))
                            .findFirst()
                            .orElseThrow();
            long epoch = cluster.epoch("other");
            if (cluster.serverOf("other").equals(testServer)) {
                lab.qemuProcesses("other")
                        .forEach(process -> LockstepVmDriver.signal(process.pid(), "KILL"));
            } else {
                cluster.belay("vm migrate other");
            }

            assertThat(test.get().output()).contains("was not tested", "to make room for other");
            cluster.awaitNewerEpoch("other", epoch, other);
        }
        assertNothingLeft();
    }

    @Test
    void scheduledTestEndsWithItsJob(@TempDir Path target) throws IOException {
        var guest =
                cluster.createVmWithShell(
                        "slow",
                        "{'tags': ['slow'], 'healthCheck': {'type': 'tcp', 'port': 8, 'bootSeconds': 3600, 'restart': false}}");
        guest.runShell("echo 'sleep 9999' >/data/at-boot; sync");
        cluster.belay("backup target set usb " + target);
        cluster.belay("backup job set slow --target usb --tag slow --test-every week");
        await().atMost(ClusterDriver.TIMEOUT).until(() -> !isolatedQemus().isEmpty());

        cluster.belay("backup job remove slow");

        await().atMost(ClusterDriver.TIMEOUT).until(() -> isolatedQemus().isEmpty());
        assertThat(tests("slow")).isEmpty();
        cluster.deleteVm("slow");
    }

    @Test
    void bootsChainWithTpmAndFailsOnceItIsDamaged(@TempDir Path target) throws IOException {
        var vm =
                ChecksummedVm.create(
                        cluster, "agent", "{'guestAgent': true, 'tpm': true, 'tags': ['long']}");
        // Only a job builds the longest chain.
        cluster.belay("backup target set tape " + target);
        cluster.belay("backup job set long --target tape --tag long --keep-last 100");
        for (int length = 1; length < (IS_DEEP ? BackupChain.MAX_LENGTH : 3); length++) {
            awaitBackups("agent", length);
            vm.writeAtRandom(new Random(length));
            cluster.belay("backup job run long");
        }
        awaitBackups("agent", IS_DEEP ? BackupChain.MAX_LENGTH : 3);
        cluster.belay("backup job remove long");

        assertThat(cluster.belay("backup test agent")).contains("The guest agent answered");

        var image = BackupDirectory.listIn(target).getFirst().path().resolve("data.qcow2");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.seek(file.length() - 1);
            int last = file.read();
            file.seek(file.length() - 1);
            file.write(~last);
        }
        assertThat(cluster.tryBelay("backup test agent").output())
                .contains("failed its restore test", "is damaged");
        assertNothingLeft();
        cluster.deleteVm("agent");
    }

    @Test
    void noBackupPassesWhoseGuestCrashesOrPowersOff(@TempDir Path target) throws IOException {
        var guest = cluster.createVmWithShell("broken", "{%s}".formatted(CHECK));
        cluster.awaitField("broken", "protection", "^PROTECTED");
        var resultByFault =
                List.of(
                        Map.entry("poweroff -f", "The guest powered off"),
                        Map.entry("echo c >/proc/sysrq-trigger", "failed its restore test"));
        for (int round = 0; round < (IS_DEEP ? 20 : 2); round++) {
            var fault = resultByFault.get(round % resultByFault.size());
            guest.runShell("echo '%s' >/data/at-boot; sync".formatted(fault.getKey()));
            cluster.belay("vm backup broken --to " + target);

            assertThat(cluster.tryBelay("backup test broken").output())
                    .contains("failed its restore test", fault.getValue());
        }
        assertNothingLeft();
        cluster.deleteVm("broken");
    }

    private void awaitBackups(String vm, int count) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lab.get("/api/v1/vms/" + vm + "/backups").orElseThrow())
                                .hasSize(count));
    }

    private static void assertConfinedWithoutTap(ProcessHandle qemu) throws IOException {
        var process = Path.of("/proc", Long.toString(qemu.pid()));
        assertThat(commandLineOf(qemu)).doesNotContain("tap,");
        assertThat(Files.readString(process.resolve("status")))
                .contains("Seccomp:\t2")
                .doesNotContain("Uid:\t0\t");
    }

    private void assertNothingLeft() throws IOException {
        assertThat(isolatedQemus()).isEmpty();
        for (var server : lab.servers()) {
            assertThat(lab.disksDirectory(server).resolve("isolated").toFile().list())
                    .isNullOrEmpty();
        }
    }

    private List<ProcessHandle> isolatedQemus() {
        return ProcessHandle.allProcesses()
                .filter(process -> {
                    var commandLine = commandLineOf(process);
                    return commandLine.contains("guest=belay-isolated")
                            && commandLine.contains(lab.name())
                            && commandLine.matches("(?s)[^\\x00]*(ld-linux|qemu-system).*");
                })
                .toList();
    }

    private static String commandLineOf(ProcessHandle process) {
        try {
            return Files.readString(Path.of("/proc", Long.toString(process.pid()), "cmdline"));
        } catch (IOException _) {
            return "";
        }
    }

    private JsonNode tests(String vm) {
        return lab.get("/api/v1/vms/" + vm + "/restore-tests").orElseThrow();
    }
}
