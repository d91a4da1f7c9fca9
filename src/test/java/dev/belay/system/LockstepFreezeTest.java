package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Freezes the file system of a guest in lockstep for a backup. */
@Tag("backup")
class LockstepFreezeTest {
    private static final String VM = "twin";
    private static final int TAKEOVERS = Boolean.getBoolean("belay.deep") ? 100 : 2;

    @Test
    void backupIsConsistentAndNoTakeoverLeavesGuestFrozen(@TempDir Path directory)
            throws IOException {
        try (var target = FreezableDirectory.create(directory.resolve("target"));
                var lab =
                        Lab.up(
                                LabOptions.of("freeze", 2, 1)
                                        .withStartupTimeout(ClusterDriver.TIMEOUT)
                                        .boundToThisProcess())) {
            var cluster = new ClusterDriver(lab);
            var guest = cluster.createVmWithShell(VM, "{'level': 'system', 'guestAgent': true}");
            awaitLockstep(cluster);
            assertThat(guest.appendLineToDisk("first")).contains(1L);
            // Only a freeze writes this to the disk in time.
            guest.runShell("echo still-in-page-cache >/data/unsynced");

            assertThat(cluster.belay("vm backup twin --to " + target.path()))
                    .doesNotContain("not frozen");

            var backup = newestBackup(lab);
            assertThat(backup.path("freezeHeld").booleanValue()).as("%s", backup).isTrue();
            var disk =
                    ChecksummedVm.extract(backup.path("folder").asString(), directory).toString();
            assertThat(Script.run("dumpe2fs", "-h", disk))
                    .contains("has_journal")
                    .doesNotContain("needs_recovery");
            assertThat(Script.run("debugfs", "-R", "cat /unsynced", disk))
                    .contains("still-in-page-cache");

            var bootId = guest.runShell("cat /proc/sys/kernel/random/boot_id");
            for (int round = 1; round <= TAKEOVERS; round++) {
                takeOverDuringFreeze(cluster, guest, target);
                assertThat(guest.appendLineToDisk("after")).contains(1L + round);
                awaitLockstep(cluster);
            }
            assertThat(guest.runShell("cat /proc/sys/kernel/random/boot_id")).isEqualTo(bootId);

            // A guest without a file system to freeze.
            guest.runShell("mount -t tmpfs none /data");
            assertThat(cluster.belay("vm backup twin --to " + target.path()))
                    .contains("only crash-consistent", "found no frozen file system");
            assertThat(newestBackup(lab).path("freezeHeld").toString()).isEqualTo("false");
        }
    }

    /** A target that hangs keeps the guest frozen for several seconds. */
    private static void takeOverDuringFreeze(
            ClusterDriver cluster, GuestClient guest, FreezableDirectory target)
            throws IOException {
        var lab = cluster.lab();
        var primary = cluster.serverOf(VM);
        var qemu =
                lab.qemuProcesses(VM).stream()
                        .filter(each -> each.node().equals(primary))
                        .findFirst()
                        .orElseThrow();
        try (var requests = Executors.newSingleThreadExecutor();
                var _ = target.freeze()) {
            var request =
                    requests.submit(() ->
                            RawApi.call(
                                    lab,
                                    "POST",
                                    "/api/v1/vms/twin/backup?to=" + target.path(),
                                    ""));
            await().atMost(ClusterDriver.TIMEOUT)
                    .failFast("the backup ended without a freeze", request::isDone)
                    .until(() -> isFrozen(guest));

            LockstepVmDriver.signal(qemu.pid(), "KILL");

            await().atMost(ClusterDriver.TIMEOUT).ignoreExceptions().until(() -> !isFrozen(guest));
        }
        // The new primary found the freeze, so the takeover did fall into it.
        await().atMost(ClusterDriver.TIMEOUT).until(() -> !cluster.serverOf(VM).equals(primary));
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lab.logFile(cluster.serverOf(VM)))
                                .content()
                                .contains("thawed file systems that had been left frozen"));
    }

    private static boolean isFrozen(GuestClient guest) throws IOException {
        return guest.runShell("test -e /tmp/frozen; echo $?").equals("0");
    }

    private static void awaitLockstep(ClusterDriver cluster) {
        cluster.awaitField(VM, "state", "Lockstep");
        cluster.awaitField(VM, "protection", "^PROTECTED");
    }

    private static JsonNode newestBackup(Lab lab) {
        return lab.get("/api/v1/vms/twin/backups").orElseThrow().path(0);
    }
}
