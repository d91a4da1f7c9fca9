package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests confinement, the sandbox around each QEMU and storage daemon. The tests use QMP commands to
 * make a process open files and sockets. Only the files and sockets of the process's own VM may be
 * accessible.
 *
 * <p>{@code lab.a} and {@code lab.b} are two servers. In calls that take a server and a number, the
 * number is the VM's epoch (start counter). The directory "legs" holds the disk copies, and
 * "qemu.leash" is the watchdog's socket.
 */
@Tag("security")
@Timeout(600)
class RealConfinementTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final String DENIED = "Permission denied";

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    /**
     * Asserts that the process has one of Belay's unprivileged user IDs, no capabilities, and a
     * seccomp filter.
     */
    static void assertConfined(ProcessHandle process) throws IOException {
        assertThat(Files.readString(Path.of("/proc/" + process.pid() + "/status")))
                .containsPattern("Uid:(\t18\\d{8}){4}\nGid:(\t18\\d{8}){4}\n")
                .containsPattern("(Cap...:\t0{16}\n){5}")
                .contains("NoNewPrivs:\t1", "Seccomp:\t2");
    }

    private ReplicaFiles startVm(String vm, int guestNumber, DiskSpec... disks) {
        var replicaId = lab.a.replicaId(vm, 1);
        awaitResult(
                lab.a
                        .hypervisor()
                        .replicas()
                        .start(
                                replicaId,
                                lab.a
                                        .spec(vm, guestNumber, List.of(disks))
                                        .withKernelBoot(Optional.empty()),
                                DiskHistory.NONE));
        return ReplicaFiles.of(lab.a.settings.runDir(), replicaId.vm(), replicaId.epoch());
    }

    private static void openFileViaQmp(PairQmp qmp, Path file, boolean readOnly) {
        qmp.run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "file")
                        .put("node-name", "probe")
                        .put("filename", file.toString())
                        .put("locking", "off")
                        .put("read-only", readOnly));
        qmp.run("blockdev-del", QmpClient.arguments().put("node-name", "probe"));
    }

    private static void connectToNbdExport(PairQmp qmp, ReplicaFiles replicaFiles)
            throws IOException {
        var manifest = Manifest.read(replicaFiles.manifest()).orElseThrow();
        qmp.run(
                "blockdev-add",
                QemuCommand.nbdNode(
                        "remote",
                        "127.0.0.1",
                        manifest.nbdPort(),
                        QemuCommand.exportName(manifest.spec(), 0, replicaFiles.epoch())));
    }

    private void qemuImg(String args) {
        var command = new ArrayList<>(List.of(lab.a.settings.qemuImg().toString()));
        command.addAll(List.of(args.split(" ")));
        var result = Tool.run(TIMEOUT, command);
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }

    private Path rootDiskFile(String vm) {
        return lab.a.settings.disksDir().resolve("legs/" + vm + "/root.raw");
    }

    private static DiskSpec localDisk(Path image) {
        return new DiskSpec("data", DiskKind.LOCAL, Optional.of(image.toString()), "qcow2", 0);
    }

    @Test
    @Tag("smoke")
    void vmCanAccessOnlyItsOwnDisks() throws IOException {
        // Relax the file permissions, so that only confinement can deny access.
        Files.setPosixFilePermissions(lab.a.dir, PosixFilePermissions.fromString("rwxr-xr-x"));
        var secretFile = Files.writeString(lab.a.dir.resolve("key"), "secret");
        var ownFiles = startVm(PairLab.VM, 1, PairLab.disk("root"));
        var otherFiles = startVm("other", 2, PairLab.disk("root"));

        assertConfined(lab.qemuProcess(lab.a, 1));
        assertConfined(lab.replicaProcess(lab.a, 1, Role.STORAGE));
        for (var qmp : List.of(lab.qmp(lab.a, 1), lab.storageQmp(lab.a, 1))) {
            for (var file :
                    List.of(
                            secretFile,
                            rootDiskFile("other"),
                            otherFiles.serialLog(),
                            ownFiles.manifest(),
                            ownFiles.accessGrants(Role.QEMU).file(),
                            Path.of("/dev/net/tun"))) {
                assertThatThrownBy(() -> openFileViaQmp(qmp, file, true), "%s", file)
                        .hasMessageContaining(DENIED);
            }
            assertThatThrownBy(() -> connectToNbdExport(qmp, otherFiles))
                    .hasMessageContaining(DENIED);
            for (var socket :
                    List.of(
                            otherFiles.qmpSocket(Role.QEMU),
                            ownFiles.dir().resolve("qemu.leash"))) {
                var nbdOptions =
                        QmpClient.arguments().put("driver", "nbd").put("node-name", "socket");
                nbdOptions.putObject("server").put("type", "unix").put("path", socket.toString());
                assertThatThrownBy(() -> qmp.run("blockdev-add", nbdOptions))
                        .hasMessageContaining(DENIED);
            }
        }
        openFileViaQmp(lab.storageQmp(lab.a, 1), rootDiskFile(PairLab.VM), false);
        connectToNbdExport(lab.qmp(lab.a, 1), ownFiles);
    }

    @Test
    void rootOnlyImagesAreUsableAndKeepTheirPermissions() throws IOException {
        var baseImage = lab.a.dir.resolve("base.qcow2");
        var topImage = lab.a.dir.resolve("tôp.qcow2");
        var dataFile = lab.a.dir.resolve("data.raw");
        qemuImg("create -f raw %s 8M".formatted(lab.a.dir.resolve("bottom.raw")));
        qemuImg("create -f qcow2 -b bottom.raw -F raw " + baseImage);
        qemuImg(
                "create -f qcow2 -b ./base.qcow2 -F qcow2 -o data_file=%s %s"
                        .formatted(dataFile, topImage));
        var ownerOnly = PosixFilePermissions.fromString("rw-------");
        for (var file : List.of(baseImage, topImage, dataFile)) {
            Files.setPosixFilePermissions(file, ownerOnly);
        }

        startVm(
                PairLab.VM,
                1,
                localDisk(topImage),
                new DiskSpec(
                        "scratch",
                        DiskKind.EPHEMERAL,
                        Optional.of(baseImage.toString()),
                        "qcow2",
                        0));

        assertConfined(lab.replicaProcess(lab.a, 1, Role.STORAGE));
        assertThatThrownBy(() -> openFileViaQmp(lab.storageQmp(lab.a, 1), baseImage, false))
                .hasMessageContaining(DENIED);
        assertThat(Files.getPosixFilePermissions(topImage)).isEqualTo(ownerOnly);
        assertThat(Files.getOwner(topImage).getName()).isEqualTo("root");
    }

    @Test
    void allowsBackingImageOnNbdServer() throws IOException {
        var nbdServerManifest =
                Manifest.read(startVm("other", 2, PairLab.disk("root")).manifest()).orElseThrow();
        var topImage = lab.a.dir.resolve("top.qcow2");
        qemuImg(
                "create -f qcow2 -b nbd://127.0.0.1:%d/other-root.e1 -F raw %s"
                        .formatted(nbdServerManifest.nbdPort(), topImage));

        startVm(PairLab.VM, 1, localDisk(topImage));

        assertConfined(lab.replicaProcess(lab.a, 1, Role.STORAGE));
    }

    @Test
    void rejectsImageThatRefersToOtherVmOrOutsideItsDirectory() {
        startVm("other", 2, PairLab.disk("root"));
        var topImage = lab.a.dir.resolve("top.qcow2");
        qemuImg(
                "create -f qcow2 -u -b %s -F raw %s 32M"
                        .formatted(rootDiskFile("other"), topImage));

        assertThatThrownBy(() -> startVm(PairLab.VM, 1, localDisk(topImage)))
                .hasMessageContaining("another VM");

        qemuImg(
                "create -f qcow2 -o data_file=%s %s 8M"
                        .formatted(lab.b.dir.resolve("elsewhere"), topImage));
        assertThatThrownBy(() -> startVm("third", 3, localDisk(topImage)))
                .hasMessageContaining("outside its own directory");
    }

    @Test
    void overlayWithAlteredBackingFileIsNotMerged() throws IOException {
        var disks = new DiskFiles(lab.a.settings);
        var diskCopies = new DiskCopyFiles(lab.a.settings);
        var vm = lab.spec().name();
        var epoch = new Epoch(2);
        disks.prepareSecondary(lab.spec(), epoch, DiskHistory.HAS_RUN);
        diskCopies.markSynced(vm, epoch);
        diskCopies.markOverlaysUnmerged(vm, epoch, List.of("root"));
        var secretFile = Files.writeString(lab.a.dir.resolve("key"), "secret");
        qemuImg(
                "rebase -u -b %s -F raw %s"
                        .formatted(
                                secretFile,
                                diskCopies.paths().hiddenOverlay(vm, PairLab.disk("root"), epoch)));

        assertThatThrownBy(
                        () -> disks.prepareForStart(lab.spec(), new Epoch(3), DiskHistory.HAS_RUN))
                .hasMessageContaining("was altered");
        assertThat(secretFile).hasContent("secret");
    }

    @Test
    void accessToPeerPortsIsRevokedWhenPeerLeaves() throws Exception {
        lab.useSpec(lab.spec().withLevel(ProtectionLevel.RESTART), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));

        var mirrorFiles = ReplicaFiles.of(lab.b.settings.runDir(), lab.spec().name(), new Epoch(2));
        assertThatThrownBy(() -> connectToNbdExport(lab.qmp(lab.a, 1), mirrorFiles))
                .hasMessageContaining(DENIED);
    }
}
