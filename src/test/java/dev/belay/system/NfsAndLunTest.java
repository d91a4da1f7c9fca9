package dev.belay.system;

import static dev.belay.programs.EmulatedServers.SERVERS;
import static dev.belay.programs.EmulatedServers.TIMEOUT;
import static dev.belay.programs.EmulatedServers.lun;
import static dev.belay.programs.EmulatedServers.otherServer;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.EmulatedServers;
import dev.belay.programs.SharedDiskVm;
import dev.belay.programs.StorageServers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Tests VMs on nfs-ganesha and tgt. The servers are emulated machines, because they need the
 * kernel's clients. A guest takes minutes to boot there, so one guest has all kinds of disks, and
 * each test continues where the previous one ended.
 */
@Tag("storage")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SuppressWarnings("NullAway.Init")
class NfsAndLunTest {
    private static final String MOUNT =
            "mount -t nfs -o addr=10.96.0.1,nosharecache,%s 10.96.0.1:/vms /mnt/unsafe";
    private static final String VERSION_3 =
            "vers=3,nolock,proto=tcp,port=2049,mountproto=tcp,mountport=20048";
    private static final String LVM =
            "export DM_DISABLE_UDEV=1; lvm() { command lvm \"$@\" --config 'activation/monitoring=0 global/thin_check_executable=\"\"'; };";

    /** Each writer opens its disk now, and writes what arrives in its pipe later. */
    private static final String START_CONTROL_WRITERS =
            """
            printf 'O%4095s' '' >/tmp/old
            mkfifo /tmp/nfs /tmp/lun
            dd of=/mnt/unsafe/control bs=4096 oflag=direct conv=notrunc <>/tmp/nfs >/dev/null 2>&1 &
            until [ -f /proc/$!/fd/1 ]; do sleep 0.2; done
            dd of=/dev/lun4 bs=4096 oflag=direct <>/tmp/lun >/dev/null 2>&1 &
            until [ -b /proc/$!/fd/1 ]; do sleep 0.2; done
            """;

    private static final GuestClient GUEST = new GuestClient("10.97.1.7", (int) TIMEOUT.toMillis());
    private static final GuestBlocks BLOCKS =
            new GuestBlocks(GUEST, List.of("vdb", "vdc", "vdd", "vde"));

    /** Where the servers keep the disks of {@link #BLOCKS}. */
    private static final List<String> BLOCK_FILES =
            List.of("nfs/export/plain", "nfs/export/fast", "iscsi/lun1", "iscsi/lun10");

    private static StorageServers storage;
    private static EmulatedServers cluster;
    private static Path directory;

    @BeforeAll
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    static void start(@TempDir Path temporary) throws IOException {
        directory = temporary;
        storage = StorageServers.start("nfs", "iscsi");
        storage.run("cd /data/nfs/export; truncate -s 16M log plain fast control other");
        cluster = EmulatedServers.start(directory);
        SERVERS.forEach(server -> cluster.run(server, "mkdir /mnt/unsafe /mnt/absent /backup"));
    }

    @AfterAll
    static void stop() throws IOException {
        try (var _ = storage;
                var _ = cluster) {
            var logs = System.getenv("BELAY_LAB_LOGS");
            if (logs != null) {
                Script.run(
                        "sh",
                        "-c",
                        "mkdir -p \"$1\" && cp \"$0\"/*.log \"$1\"",
                        directory.toString(),
                        logs + "/emulated");
            }
        }
    }

    @Test
    @Order(1)
    void refusesUnsafeMounts() throws IOException {
        cluster.run("alpha", MOUNT.formatted("vers=4.2,clientaddr=10.96.0.2"));
        cluster.run("bravo", MOUNT.formatted(VERSION_3));
        assertThat(refusal("/mnt/unsafe/other")).contains("On bravo", "nolock", "vers=4.2,hard");

        cluster.run("bravo", "umount -l /mnt/unsafe; truncate -s 16M /mnt/unsafe/other");
        assertThat(refusal("/mnt/unsafe/other"))
                .contains("alpha and bravo locked /mnt/unsafe/other at the same time");

        SERVERS.forEach(server ->
                cluster.run(
                        server,
                        "umount -l /mnt/unsafe; echo 'nas:/vms /mnt/absent nfs defaults 0 0' >/etc/fstab"));
        assertThat(refusal("/mnt/absent/other")).contains("/mnt/absent is not mounted");
        SERVERS.forEach(server -> cluster.run(server, "truncate -s 16M /mnt/absent/local"));
        assertThat(refusal("/mnt/absent/local")).contains("/mnt/absent is not mounted");
    }

    @Test
    @Order(2)
    void refusesDevicesThatAreInUseOrThin() throws IOException {
        cluster.run(
                "bravo",
                "mke2fs -q /dev/lun5 && modprobe ext4 && mount -o ro /dev/lun5 /mnt/absent");
        assertThat(refusal(lun(5))).contains("On bravo", "The server itself uses it");

        cluster.run(
                "alpha",
                "sg_turs /dev/lun6; sg_persist -n --out --register-ignore --param-sark=0x77 /dev/lun6");
        assertThat(refusal(lun(6))).contains("reservation key 0x77");
        assertThat(cluster.run("alpha", "sg_persist -n -k /dev/lun6")).contains("generation=0x1,");

        cluster.run(
                "alpha",
                LVM
                        + "lvm vgcreate vg /dev/lun9; lvm lvcreate -Zn -L16M -V8M -T vg/pool -n thin; lvm lvcreate -Zn -L8M -n thick vg");
        assertThat(refusal("/dev/vg/thin")).contains("thin logical volume");
        assertThat(refusal("/dev/sda")).contains("a different disk on each server");
        assertThat(refusal("lun:3600a0b80000000000000000000000000"))
                .contains("does not see the LUN");
    }

    private static String refusal(String path) throws IOException {
        var result = cluster.createVm(SharedDiskVm.withoutGuest("refused", List.of(path)));
        assertThat(result.isSuccess()).as(result.output()).isFalse();
        return result.output();
    }

    @Test
    @Order(3)
    void backsUpAndRevertsToNewFileAndBlankLun() throws IOException {
        storage.run(
                "printf saved | tee >(dd of=/data/nfs/export/other conv=notrunc) | dd of=/data/iscsi/lun2 conv=notrunc");
        create(SharedDiskVm.withoutGuest("saved", List.of("/mnt/vms/other", lun(2))));
        awaitField("saved", "state", "Running");
        assertThat(refusal(lun(2))).contains("VM 'saved' already uses this disk");
        SERVERS.forEach(server ->
                cluster.run(server, "mkdir /dev/aliases; ln -s /dev/lun2 /dev/aliases/two"));
        assertThat(refusal("/dev/aliases/two")).contains("the same device as " + lun(2));
        belay("vm", "snapshot", "saved", "first", "--wait");
        belay("vm", "stop", "saved", "--kill", "--wait", "--timeout", "600");

        assertThat(cluster.belay("vm", "revert", "saved", "first", "--yes").output())
                .contains("disk1=lun:WWID");
        assertThat(refusedRevertTo(lun(9))).containsPattern("holds data|itself uses it");
        assertThat(refusedRevertTo(lun(2))).contains("is a disk of VM 'saved'");
        assertThat(refusedRevertTo(lun(5))).contains("On bravo", "The server itself uses it");
        belay("vm", "revert", "saved", "first", "--yes", "--storage", "disk1=" + lun(3));

        assertThat(vm("saved").at("/disks/0/path").asString()).startsWith("/mnt/vms/saved-disk0-");
        assertThat(vm("saved").at("/disks/1/path").asString()).isEqualTo(lun(3));
        assertThat(storage.run("head -qc 5 /data/nfs/export/saved-disk0-*.raw /data/iscsi/lun3"))
                .isEqualTo("savedsaved");
        var rewrite =
                "sg_turs /dev/lun2 >/dev/null 2>&1; printf 'saved%507s' '' | dd of=/dev/lun2 oflag=direct 2>/dev/null && echo accepted || echo rejected";
        assertThat(SERVERS.stream().map(server -> cluster.run(server, rewrite).strip()))
                .as("the LUN of a stopped VM still rejects other servers")
                .containsExactlyInAnyOrder("accepted", "rejected");
        assertThat(refusedRevertTo(lun(2))).contains("is or was a VM's disk");
        belay("vm", "backup", "saved", "--to", "/backup");
    }

    private static String refusedRevertTo(String lun) {
        return cluster.belay("vm", "revert", "saved", "first", "--yes", "--storage", "disk1=" + lun)
                .output();
    }

    @Test
    @Order(4)
    void existingVmRunsUnprotectedOnceItsMountIsUnsafe() {
        var setting = "echo %s >/sys/module/nfs/parameters/recover_lost_locks";
        cluster.run("bravo", setting.formatted("Y"));
        belay("vm", "start", "saved");
        awaitField(
                "saved",
                "explanation",
                "Running on .* Not protected.* On bravo: .*recover_lost_locks");
        assertThat(vm("saved").path("protection").asString()).isEqualTo("DEGRADED");

        cluster.run("bravo", setting.formatted("N"));
        awaitField("saved", "protection", "^PROTECTED");
        belay("vm", "delete", "saved", "--force");
    }

    @Test
    @Order(4)
    void partitionMappingsBlockLunOnlyWhileTheyAreUsed() throws IOException {
        storage.run(
                "printf '\\0\\0\\0\\0\\203\\0\\0\\0\\0\\10\\0\\0\\0\\10\\0\\0' | dd of=/data/iscsi/lun10 bs=1 seek=446 conv=notrunc; printf '\\125\\252' | dd of=/data/iscsi/lun10 bs=1 seek=510 conv=notrunc");
        var device = "/dev/mapper/" + lun(10).substring("lun:".length());
        // This is what the udev rule runs after a writer has closed the device.
        cluster.run("alpha", "kpartx -u -p -part " + device);
        cluster.run(
                "alpha", "dmsetup create user --table '0 8 linear %s-part1 0'".formatted(device));
        assertThat(refusal(lun(10))).contains("itself uses it");

        cluster.run("alpha", "dmsetup remove --retry user");
        create(SharedDiskVm.withoutGuest("parted", List.of(lun(10))));
        awaitField("parted", "state", "Running");
        belay("vm", "stop", "parted", "--kill", "--wait", "--timeout", "600");
        belay("vm", "delete", "parted");
        storage.run("dd if=/dev/zero of=/data/iscsi/lun10 count=1 conv=notrunc");
        SERVERS.forEach(
                server -> cluster.run(server, "kpartx -d -p -part %s || true".formatted(device)));
    }

    @Test
    @Order(5)
    void guestLosesNoWriteThroughMigrationAndStorageCut() throws IOException {
        create(
                SharedDiskVm.spec(
                        "web",
                        GUEST.address(),
                        List.of(
                                "/mnt/vms/log",
                                "/mnt/vms/plain",
                                "fast /mnt/vms/fast",
                                lun(1),
                                "fast " + lun(10))));
        var bootId = awaitGuest();
        awaitField("web", "protection", "^PROTECTED");
        assertThat(GUEST.appendLineToDisk("first")).contains(1L);
        BLOCKS.write('A');
        var source = vm("web").path("primary").asString();
        assertThat(belay("what-if", source))
                .contains("web restarts on %s after 25.0 s".formatted(otherServer(source)));

        belay("vm", "move", "web", otherServer(source), "--wait", "--timeout", "600");
        awaitField("web", "primary", otherServer(source));
        assertThat(GUEST.appendLineToDisk("second")).contains(2L);
        assertThat(BLOCKS.read()).isEqualTo(BLOCKS.all('A'));

        storage.cutOff(EmulatedServers.storageAddress(otherServer(source)));
        BLOCKS.queueWrites('F', TIMEOUT);
        storage.reconnectAll();
        await().atMost(TIMEOUT).until(NfsAndLunTest::storedLetters, BLOCKS.all('F')::equals);
        assertThat(GUEST.appendLineToDisk("third")).contains(3L);
        assertThat(awaitGuest()).isEqualTo(bootId);
        assertThat(cluster.run(source, cluster.doctorCommand(source)))
                .contains(
                        "The options of /mnt/vms are safe",
                        lun(10) + " supports persistent reservations");
    }

    /** The controls are a mount without locks and a LUN without reservations. */
    @Test
    @Order(6)
    void lateWritesLandOnlyWithoutExclusion() throws IOException {
        awaitField("web", "protection", "^PROTECTED");
        var server = vm("web").path("primary").asString();
        SERVERS.forEach(each -> cluster.run(each, MOUNT.formatted(VERSION_3)));
        cluster.run(server, START_CONTROL_WRITERS);

        storage.cutOff(EmulatedServers.storageAddress(server));
        cluster.run(server, "cat /tmp/old >/tmp/nfs; cat /tmp/old >/tmp/lun");
        BLOCKS.queueWrites('O', TIMEOUT);
        cluster.run(server, "pkill -KILL -x dd");
        cluster.setClusterLink(server, false);
        awaitField("web", "primary", otherServer(server));
        awaitField("web", "state", "Running");
        cluster.run(
                otherServer(server),
                "for disk in /mnt/unsafe/control /dev/lun4; do printf 'N%4095s' '' | dd of=$disk bs=4096 oflag=direct conv=notrunc; done");
        assertThat(controlLetters()).isEqualTo("NN");

        storage.reconnectAll();
        await("the controls' late writes")
                .atMost(TIMEOUT)
                .until(NfsAndLunTest::controlLetters, "OO"::equals);
        cluster.setClusterLink(server, true);
        // A server rejoins only after its killed processes have exited, which takes their last
        // write.
        cluster.awaitUp(server);
        assertThat(storedLetters()).isEqualTo(BLOCKS.all('F'));
        awaitGuest();
        assertThat(GUEST.diskLineCount()).isEqualTo(3);
    }

    private static String controlLetters() {
        return storage.run("head -qc 1 /data/nfs/export/control /data/iscsi/lun4");
    }

    private static String storedLetters() {
        return storage.run(
                "cd /data; head -qc 1M %s | tr -dc A-Z".formatted(String.join(" ", BLOCK_FILES)));
    }

    @Test
    @Order(7)
    void guestSurvivesPowerCutWhileVmWithoutReservationsWaits() throws IOException {
        var server = vm("web").path("primary").asString();
        cluster.run("bravo", LVM + "lvm lvchange -ay vg/thick");
        var spec = SharedDiskVm.withoutGuest("volume", List.of("/dev/vg/thick"));
        spec.putObject("placement").putArray("prefer").add(server);
        create(spec);
        awaitField(
                "volume", "explanation", "Running on server %s.*no fence agent".formatted(server));
        assertThat(vm("volume").path("protection").asString()).isEqualTo("DEGRADED");
        awaitField("web", "protection", "^PROTECTED");
        assertThat(GUEST.appendLineToDisk("fourth")).contains(4L);
        BLOCKS.write('P');

        cluster.cutPower(server);
        awaitField("web", "primary", otherServer(server));
        awaitGuest();
        assertThat(GUEST.diskLineCount()).isEqualTo(4);
        assertThat(BLOCKS.read()).isEqualTo(BLOCKS.all('P'));

        assertThat(vm("volume").path("state").asString()).isEqualTo("FailingOver");
        assertThat(vm("volume").path("explanation").asString()).contains("confirm-off " + server);
        belay("server", "confirm-off", server, "--yes-i-checked");
        awaitField("volume", "explanation", "Running on server " + otherServer(server));
    }

    private static void create(JsonNode spec) throws IOException {
        var result = cluster.createVm(spec);
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }

    private static String belay(String... arguments) {
        var result = cluster.belay(arguments);
        assertThat(result.isSuccess()).as(result.output()).isTrue();
        return result.output();
    }

    private static JsonNode vm(String name) {
        return cluster.get("vms/" + name);
    }

    private static void awaitField(String name, String field, String pattern) {
        await().atMost(TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = vm(name);
                    assertThat(vm.path(field).asString())
                            .as(vm.path("explanation").asString())
                            .containsPattern(pattern);
                });
    }

    private static String awaitGuest() {
        return await().atMost(TIMEOUT)
                .until(GUEST.withShortTimeout()::bootId, Optional::isPresent)
                .orElseThrow();
    }
}
