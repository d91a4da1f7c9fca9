package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.bench.EsxiSnapshot;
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

/** The Debian server, exported in each format, is imported and survives a power cut in lockstep. */
@Tag("guests")
class ImportTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "import", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void aChainOfEsxiSnapshotsGivesTheDiskThatQemuReads(@TempDir Path directory) throws Exception {
        var random = new Random(1);
        var base = new byte[24 << 20];
        random.nextBytes(base);
        Files.write(directory.resolve("base-flat.vmdk"), base);
        EsxiSnapshot.base(directory, base.length);
        EsxiSnapshot.VMFS_SPARSE.write(
                directory, "base", base.length, EsxiSnapshot.changes(random, base.length, 3000));
        // More than 4096 grains use both parts of a grain's number.
        var vmx =
                EsxiSnapshot.SE_SPARSE.write(
                        directory,
                        "vmfsSparse",
                        base.length,
                        EsxiSnapshot.changes(random, base.length, 4500));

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
            var imported = cluster.vm("esxi").at("/disks/0/path").asText();
            assertThat(
                            Script.run(
                                    System.getenv("BELAY_QEMU_IMG"),
                                    "compare",
                                    directory.resolve("seSparse.vmdk").toString(),
                                    imported))
                    .contains("identical");
        } finally {
            cluster.delete("esxi");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"OVA", "HYPER_V", "XVA", "PROXMOX", "LIBVIRT", "VMX", "OVF", "HYPER_V_XML"})
    void itBootsAndKeepsItsConnectionThroughAPowerCut(String format, @TempDir Path directory)
            throws Exception {
        var lab = LAB.lab();
        var name = format.toLowerCase(Locale.ROOT).replace('_', '-');
        var server = new DebianServer(lab, name, lab.reserveAddress(name));
        // The exports are written by a test class of cluster-node.
        var source =
                Script.run(
                        System.getProperty("java.home") + "/bin/java",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        "../../cluster-node/target/test-classes:"
                                + System.getProperty("java.class.path"),
                        "dev.belay.foreign.Exports",
                        format,
                        directory.toString(),
                        DebianServer.file("disk").toString(),
                        name,
                        DebianServer.mac(server.address()));
        var description = Path.of(source.lines().toList().getLast());
        if (format.equals("PROXMOX") || format.equals("LIBVIRT")) {
            // This guest has no virtio drivers.
            Files.writeString(
                    description,
                    Files.readString(description)
                            .replace("virtio0", "sata0")
                            .replace("dev=\"vda\" bus=\"virtio\"", "dev=\"sda\" bus=\"sata\"")
                            .replace("virtio", "e1000e"));
        }
        var words =
                "../../belay vm import %s --system linux --network LAN=br0 --lab %s"
                        .formatted(description, lab.name());

        assertThat(Script.run((words + " --print").split(" ")))
                .contains("firmware: uefi", "bridge: br0");
        assertThat(lab.get("/api/v1/vms/" + name)).isEmpty();
        assertThat(Script.run(words.split(" "))).contains("is stopped", "start " + name);

        try {
            var imported = Path.of(cluster.vm(name).at("/disks/0/path").asText());
            server.tell("/start");
            server.awaitBoot();
            var first = cluster.server(name);
            if (Files.exists(imported)) {
                assertThat(
                                Files.isSameFile(
                                        imported,
                                        lab.disks(first).resolve("legs/" + name + "/disk1.raw")))
                        .as("the imported file is the disk itself")
                        .isTrue();
            }
            assertThat(server.tell("/protect?level=system").status()).isEqualTo(202);
            lab.awaitLockstep(name, Cluster.PATIENCE);
            server.awaitProtected();

            try (var client = new Chatter(server.address(), 7)) {
                client.awaitMore(5);
                lab.kill(first);
                await().atMost(Cluster.PATIENCE).until(() -> !cluster.server(name).equals(first));
                client.awaitMore(20);
                var replies = client.finish();
                assertThat(replies)
                        .isEqualTo(
                                IntStream.rangeClosed(1, replies.size())
                                        .mapToObj(n -> n + " line")
                                        .toList());
            }
            assertThat(lab.get("/api/v1/images").orElseThrow()).isEmpty();
        } finally {
            cluster.delete(name);
            lab.servers().forEach(lab::start);
            lab.awaitReady(Cluster.PATIENCE);
        }
    }
}
