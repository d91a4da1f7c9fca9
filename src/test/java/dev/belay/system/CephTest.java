package dev.belay.system;

import static dev.belay.system.ClusterDriver.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.os.Tool;
import dev.belay.programs.SharedDiskVm;
import dev.belay.programs.StorageServers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests VMs on the images of a real Ceph cluster, with cephx and under confinement. */
@Tag("storage")
class CephTest {
    @SuppressWarnings("NullAway.Init")
    private static StorageServers ceph;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("ceph", CephTest::startCeph);

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    private static LabOptions startCeph(LabOptions options) {
        ceph = StorageServers.start("ceph");
        return ceph.connect(options, "belay.calm.cool-down = 1s");
    }

    @AfterAll
    static void stopCeph() {
        ceph.close();
    }

    @AfterEach
    void repairAndDeleteVms() {
        ceph.reconnectAll();
        lab.nodes().forEach(lab::start);
        lab.repairAll();
        lab.awaitReady(TIMEOUT);
        lab.get("/api/v1/vms")
                .orElseThrow()
                .forEach(vm -> cluster.deleteVm(vm.path("name").asString()));
    }

    @Test
    void guestLosesNoWriteThroughMigrationStorageCutAndPowerCut() throws IOException {
        var guest = createVm("web", "rbd:vms/web0", "rbd:vms/web1", "fast rbd:vms/web2");
        var blocks = new GuestBlocks(guest, List.of("vdb", "vdc"));
        var bootId = guest.bootId();
        blocks.write('A');
        assertThat(
                        Files.readString(
                                Path.of(
                                        "/proc/" + lab.qemuProcesses("web").getFirst().pid(),
                                        "status")))
                .as("QEMU is confined")
                .doesNotContain("Uid:\t0");

        int acknowledged;
        try (var client = new ContinuousClient(guest.address(), 8)) {
            client.awaitMoreReplies(20);
            var target = cluster.otherServer(cluster.serverOf("web"));
            cluster.belay("vm move web --wait " + target);
            cluster.awaitField("web", "primary", target);
            client.awaitMoreReplies(20);
            assertThat(blocks.read()).isEqualTo(blocks.all('A'));

            ceph.cutOff(StorageServers.addressOf(lab, target));
            blocks.queueWrites('B', TIMEOUT);
            ceph.reconnectAll();
            client.awaitMoreReplies(20);
            await().atMost(TIMEOUT).until(blocks::read, blocks.all('B')::equals);
            acknowledged = client.finish().size();
        }
        assertThat(guest.bootId()).isEqualTo(bootId);
        blocks.write('C');

        cluster.awaitField("web", "protection", "^PROTECTED");
        long epoch = cluster.epoch("web");
        var server = cluster.serverOf("web");
        ceph.cutOff(StorageServers.addressOf(lab, server));
        lab.cutPower(server);
        cluster.awaitNewerEpoch("web", epoch, guest);

        assertThat(cluster.epoch("web")).as("no start failed").isEqualTo(epoch + 1);
        assertThat(guest.diskLineCount()).isEqualTo(acknowledged);
        assertThat(blocks.read()).isEqualTo(blocks.all('C'));
    }

    @Test
    void lateWritesLandOnlyWithoutExclusion() throws IOException {
        var guest = createVm("late", "rbd:vms/late0", "rbd:vms/late1", "fast rbd:vms/late2");
        var blocks = new GuestBlocks(guest, List.of("vdb", "vdc"));
        blocks.write('F');
        var server = cluster.serverOf("late");
        long epoch = cluster.epoch("late");
        ceph.run("rbd create --size 8M --image-feature layering vms/control");
        var control =
                ceph.spawnIn(lab.namespace(server), "exec qemu-io -f raw -t none rbd:vms/control");
        control.outputWriter().append("write -P 70 0 4k\n").flush();
        await().atMost(TIMEOUT).until(CephTest::readControl, "F"::equals);

        ceph.cutOff(StorageServers.addressOf(lab, server));
        control.outputWriter().append("write -P 79 0 4k\n").flush();
        blocks.queueWrites('O', TIMEOUT);
        await().atMost(TIMEOUT)
                .until(() -> queuedBytes(server) > (2 * GuestBlocks.PER_DISK + 1) * 4096);
        lab.cutNetwork(server, Lab.Direction.BOTH);
        cluster.awaitNewerEpoch("late", epoch, guest);
        blocks.write('N');
        ceph.run("qemu-io -f raw -t none -c 'write -P 78 0 4k' rbd:vms/control");

        ceph.reconnectAll();
        await().atMost(TIMEOUT).until(() -> queuedBytes(server) == 0);
        await("the control's late write").atMost(TIMEOUT).until(CephTest::readControl, "O"::equals);
        control.getOutputStream().close();
        await().during(Duration.ofSeconds(3))
                .atMost(TIMEOUT)
                .until(blocks::read, blocks.all('N')::equals);
    }

    private static String readControl() {
        return ceph.run("rbd export --no-progress vms/control - 2>/dev/null | head -c 1");
    }

    private long queuedBytes(String server) {
        var sum = "ss -Htn dst 10.96.0.1 | awk '{ sum += $3 } END { print sum + 0 }'";
        return Long.parseLong(ceph.runIn(lab.namespace(server), sum));
    }

    @Test
    void refusesUnusableImagesAndWritesNothing() throws IOException {
        ceph.run(
                "rbd create -s 8M --image-feature layering vms/plain; rbd create -s 8M vms/open; rbd create -s 8M foreign/disk");
        assertThat(refusal("rbd:vms/plain"))
                .contains("rbd feature enable vms/plain exclusive-lock");
        assertThat(refusal("rbd:vms/missing")).contains("no such image");
        assertThat(refusal("rbd:nopool/disk")).contains("no pool 'nopool'");
        assertThat(refusal("rbd:foreign/disk")).contains("ceph auth caps");

        var stranger = openAsStranger("vms/open");
        assertThat(refusal("rbd:vms/open")).contains("The Ceph client 10.96.0.1:", "has it open");
        stranger.getOutputStream().close();
        stranger.onExit().join();

        var key = Files.readString(ceph.cephKeyring());
        try {
            ceph.run("ceph-authtool -C /data/ceph/ceph.client.belay.keyring -g -n client.belay");
            assertThat(refusal("rbd:vms/open"))
                    .contains("did not accept client.belay", "ceph auth get");
        } finally {
            Files.writeString(ceph.cephKeyring(), key);
        }
        assertThat(ceph.run("rbd diff vms/open --format json; rbd lock ls vms/open"))
                .isEqualTo("[]");
        assertThat(ceph.run("ceph osd blocklist ls")).doesNotContain("10.96.0.1:");
    }

    private String refusal(String path) {
        var spec = SharedDiskVm.withoutGuest("refused", List.of(path));
        var response = RawApi.call(lab, "POST", "/api/v1/vms", spec.toString());
        assertThat(response.status()).as(response.body().toString()).isBetween(400, 499);
        return response.errorText();
    }

    private static Process openAsStranger(String image) throws IOException {
        var client =
                ceph.spawnIn(StorageServers.NAMESPACE, "exec qemu-io -f raw -t none rbd:" + image);
        await().atMost(TIMEOUT)
                .until(() -> ceph.run("rbd status " + image).contains("watcher=10.96.0.1:"));
        return client;
    }

    @Test
    void unknownClientDelaysStartOnlyWhileItHoldsLock() throws IOException {
        ceph.run("rbd create -s 8M vms/idle");
        lab.createVm("idle", _ -> SharedDiskVm.withoutGuest("idle", List.of("rbd:vms/idle")));
        cluster.awaitField("idle", "protection", "^PROTECTED");
        Supplier<Tool.Result> doctor =
                () ->
                        Tool.run(
                                TIMEOUT,
                                List.of(
                                        "ip",
                                        "netns",
                                        "exec",
                                        lab.namespace("alpha"),
                                        "env",
                                        "BELAY_BUILT=yes",
                                        "../../belay",
                                        "doctor",
                                        "-c",
                                        lab.configFile("alpha").toString()));
        await().atMost(TIMEOUT)
                .untilAsserted(() ->
                        assertThat(doctor.get().output())
                                .containsPattern("good +shared storage +rbd:vms/idle"));

        var stranger = openAsStranger("vms/idle");
        cluster.belay("vm move idle --wait " + cluster.otherServer(cluster.serverOf("idle")));
        cluster.belay("vm stop idle --kill --wait");
        await().atMost(Duration.ofSeconds(25))
                .until(() -> ceph.run("rbd status vms/idle | grep -c watcher="), "1"::equals);

        stranger.outputWriter().append("write 0 4k\n").flush();
        await().atMost(TIMEOUT)
                .until(() -> ceph.run("rbd lock ls vms/idle").contains("10.96.0.1:"));
        lab.post("/api/v1/vms/idle/start");
        cluster.awaitField("idle", "explanation", "The Ceph client 10.96.0.1:.* has it open");
        stranger.getOutputStream().close();
        cluster.awaitRunning("idle");
    }

    @Test
    void backsUpRevertsRestoresAndImports(@TempDir Path directory) throws IOException {
        var guest = createVm("db", "rbd:vms/db0");
        assertThat(guest.appendLineToDisk("one")).contains(1L);
        cluster.belay("vm snapshot db first --wait");
        assertThat(guest.appendLineToDisk("two")).contains(2L);

        long epoch = cluster.epoch("db");
        assertThat(cluster.belay("vm revert db first --yes")).contains("rbd:vms/db0");
        cluster.awaitNewerEpoch("db", epoch, guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(diskPath("db")).startsWith("rbd:vms/db-disk0-");

        cluster.belay("vm stop db --wait");
        cluster.belay("vm revert db --undo");
        assertThat(diskPath("db")).isEqualTo("rbd:vms/db0");
        cluster.belay("vm backup db --to " + directory);
        cluster.deleteVm("db");
        Path backup;
        try (var entries = Files.list(directory)) {
            backup =
                    entries.filter(entry -> entry.toString().contains("/db-"))
                            .findFirst()
                            .orElseThrow();
        }
        cluster.belay("vm restore " + backup + " --storage rbd:vms");
        cluster.awaitReachable(guest);
        assertThat(diskPath("db")).startsWith("rbd:vms/db-disk0-");
        assertThat(guest.diskLineCount()).isEqualTo(2);

        Files.writeString(directory.resolve("old.raw"), "imported".repeat(1 << 18));
        var domain =
                "<domain type='kvm'><name>old</name><memory unit='MiB'>64</memory><os><type>hvm</type></os><devices><disk type='file' device='disk'><driver type='raw'/><source file='%s/old.raw'/><target dev='vda' bus='virtio'/></disk></devices></domain>"
                        .formatted(directory);
        var export = Files.writeString(directory.resolve("old.xml"), domain);
        Script.run(
                "../../belay",
                "vm",
                "import",
                export.toString(),
                "--system",
                "linux",
                "--storage",
                "rbd:vms",
                "--api",
                lab.apiUri("alpha").toString());
        assertThat(
                        ceph.run(
                                "rbd export --no-progress %s - | tr -d '\\0' | wc -c"
                                        .formatted(diskPath("old").substring(4))))
                .isEqualTo(Integer.toString(8 << 18));
    }

    private String diskPath(String vm) {
        return cluster.vm(vm).at("/disks/0/path").asString();
    }

    private GuestClient createVm(String name, String... disks) {
        for (var disk : disks) {
            ceph.run("rbd create --size 64M " + disk.substring(disk.indexOf(':') + 1));
        }
        var guest =
                new GuestClient(
                        lab.createVm(
                                        name,
                                        address -> SharedDiskVm.spec(name, address, List.of(disks)))
                                .address());
        cluster.awaitReachable(guest);
        cluster.awaitField(name, "protection", "^PROTECTED");
        return guest;
    }
}
