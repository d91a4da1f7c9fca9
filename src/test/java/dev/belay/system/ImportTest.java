package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.bench.EsxiSnapshotFormat;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Exports a Debian VM in the formats of other hypervisors, and imports it into Belay. Each imported
 * VM then runs in lockstep on two servers, and must survive the loss of one server.
 */
@Tag("guests")
class ImportTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "import", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void importedDiskIsIdenticalToEsxiSnapshotChain(@TempDir Path directory) throws Exception {
        var random = new Random(1);
        var baseDisk = new byte[24 << 20];
        random.nextBytes(baseDisk);
        Files.write(directory.resolve("base-flat.vmdk"), baseDisk);
        EsxiSnapshotFormat.writeBaseDescriptor(directory, baseDisk.length);
        EsxiSnapshotFormat.VMFS_SPARSE.write(
                directory,
                "base",
                baseDisk.length,
                EsxiSnapshotFormat.randomChanges(random, baseDisk.length, 3000));
        // The seSparse format splits a block number into two bit fields. Exercising both takes over
        // 4096 changed blocks.
        var vmx =
                EsxiSnapshotFormat.SE_SPARSE.write(
                        directory,
                        "vmfsSparse",
                        baseDisk.length,
                        EsxiSnapshotFormat.randomChanges(random, baseDisk.length, 4500));

        Script.run(
                "../../belay",
                "vm",
                "import",
                vmx.toString(),
                "--name",
                "esxi",
                "--lab",
                LAB.lab().name());

        try {
            var importedDisk = cluster.vm("esxi").at("/disks/0/path").asString();
            assertThat(
                            Script.run(
                                    System.getenv("BELAY_QEMU_IMG"),
                                    "compare",
                                    directory.resolve("seSparse.vmdk").toString(),
                                    importedDisk))
                    .contains("identical");
        } finally {
            cluster.deleteVm("esxi");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"OVA", "HYPER_V", "XVA", "PROXMOX", "LIBVIRT", "VMX", "OVF", "HYPER_V_XML"})
    void importedVmBootsAndKeepsConnectionAcrossPowerCut(String format, @TempDir Path directory)
            throws Exception {
        var lab = LAB.lab();
        var name = format.toLowerCase(Locale.ROOT).replace('_', '-');
        var vm = new DebianTestVm(lab, name, lab.reserveAddress(name));
        // A test class in the cluster-node module writes the exported files.
        var exportOutput =
                Script.run(
                        System.getProperty("java.home") + "/bin/java",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        "../../cluster-node/target/test-classes:"
                                + System.getProperty("java.class.path"),
                        "dev.belay.importer.ExportWriter",
                        format,
                        directory.toString(),
                        DebianTestVm.artifactPath("disk").toString(),
                        name,
                        DebianTestVm.macFor(vm.address()));
        var vmConfig = Path.of(exportOutput.lines().toList().getLast());
        if (format.equals("PROXMOX") || format.equals("LIBVIRT")) {
            // Replace the virtio devices with emulated ones, to imitate a guest without virtio
            // drivers.
            Files.writeString(
                    vmConfig,
                    Files.readString(vmConfig)
                            .replace("virtio0", "sata0")
                            .replace("dev=\"vda\" bus=\"virtio\"", "dev=\"sda\" bus=\"sata\"")
                            .replace("virtio", "e1000e"));
        }
        var command =
                "../../belay vm import %s --system linux --network LAN=br0 --lab %s"
                        .formatted(vmConfig, lab.name());

        assertThat(Script.run((command + " --print").split(" ")))
                .contains("firmware: uefi", "bridge: br0");
        assertThat(lab.get("/api/v1/vms/" + name)).isEmpty();
        assertThat(Script.run(command.split(" "))).contains("is stopped", "start " + name);

        try {
            var importedDisk = Path.of(cluster.vm(name).at("/disks/0/path").asString());
            vm.postAction("/start");
            vm.awaitBoot();
            var originalServer = cluster.serverOf(name);
            if (Files.exists(importedDisk)) {
                assertThat(
                                Files.isSameFile(
                                        importedDisk,
                                        lab.disksDirectory(originalServer)
                                                .resolve("legs/" + name + "/disk1.raw")))
                        .as("the VM uses the imported file without copying it")
                        .isTrue();
            }
            assertThat(vm.postAction("/protect?level=system").status()).isEqualTo(202);
            lab.awaitLockstep(name, ClusterDriver.TIMEOUT);
            vm.awaitProtected();

            try (var client = new ContinuousClient(vm.address(), 7)) {
                client.awaitMoreReplies(5);
                lab.cutPower(originalServer);
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(() -> !cluster.serverOf(name).equals(originalServer));
                client.awaitMoreReplies(20);
                var replies = client.finish();
                assertThat(replies)
                        .isEqualTo(
                                IntStream.rangeClosed(1, replies.size())
                                        .mapToObj(n -> n + " line")
                                        .toList());
            }
            assertThat(lab.get("/api/v1/images").orElseThrow()).isEmpty();
        } finally {
            cluster.deleteVm(name);
            lab.servers().forEach(lab::start);
            lab.awaitReady(ClusterDriver.TIMEOUT);
        }
    }
}
