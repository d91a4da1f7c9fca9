package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.qemu.replica.ReplicaFiles.Role;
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

/** Asks real QEMUs and storage daemons, through QMP, to open what is not theirs. */
@Tag("security")
@Timeout(600)
class RealConfinementTest {
    private static final Duration PATIENCE = Duration.ofMinutes(1);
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

    static void assertConfined(ProcessHandle process) throws IOException {
        assertThat(Files.readString(Path.of("/proc/" + process.pid() + "/status")))
                .containsPattern("Uid:(\t18\\d{8}){4}\nGid:(\t18\\d{8}){4}\n")
                .containsPattern("(Cap...:\t0{16}\n){5}")
                .contains("NoNewPrivs:\t1", "Seccomp:\t2");
    }

    private ReplicaFiles start(String vm, int number, DiskSpec... disks) {
        var right = lab.a.right(vm, 1);
        get(
                lab.a
                        .hypervisor()
                        .replicas()
                        .start(
                                right,
                                lab.a.spec(vm, number, List.of(disks)).withBoot(Optional.empty()),
                                Past.NONE));
        return ReplicaFiles.of(lab.a.settings.runDir(), right.vm(), right.epoch());
    }

    private static void open(PairQmp process, Path file, boolean readOnly) {
        process.run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "file")
                        .put("node-name", "probe")
                        .put("filename", file.toString())
                        .put("locking", "off")
                        .put("read-only", readOnly));
        process.run("blockdev-del", QmpClient.arguments().put("node-name", "probe"));
    }

    private static void connect(PairQmp process, ReplicaFiles vm) throws IOException {
        var manifest = Manifest.read(vm.manifest()).orElseThrow();
        process.run(
                "blockdev-add",
                QemuCommand.nbd(
                        "remote",
                        "127.0.0.1",
                        manifest.nbdPort(),
                        QemuCommand.export(manifest.spec(), 0, vm.epoch())));
    }

    private void img(String words) {
        var command = new ArrayList<>(List.of(lab.a.settings.img().toString()));
        command.addAll(List.of(words.split(" ")));
        var result = Tool.run(PATIENCE, command);
        assertThat(result.ok()).as(result.output()).isTrue();
    }

    private Path leg(String vm) {
        return lab.a.settings.disksDir().resolve("legs/" + vm + "/root.raw");
    }

    private static DiskSpec local(Path image) {
        return new DiskSpec("data", DiskKind.LOCAL, Optional.of(image.toString()), "qcow2", 0);
    }

    @Test
    @Tag("smoke")
    void aVmReachesOnlyItsOwnDisks() throws IOException {
        // File permissions must not be what stops it.
        Files.setPosixFilePermissions(lab.a.dir, PosixFilePermissions.fromString("rwxr-xr-x"));
        var key = Files.writeString(lab.a.dir.resolve("key"), "secret");
        var own = start(PairLab.VM, 1, PairLab.disk("root"));
        var other = start("other", 2, PairLab.disk("root"));

        assertConfined(lab.qemu(lab.a, 1));
        assertConfined(lab.program(lab.a, 1, Role.STORAGE));
        for (var process : List.of(lab.qmp(lab.a, 1), lab.disks(lab.a, 1))) {
            for (var file :
                    List.of(
                            key,
                            leg("other"),
                            other.serial(),
                            own.manifest(),
                            own.grants(Role.QEMU).file(),
                            Path.of("/dev/net/tun"))) {
                assertThatThrownBy(() -> open(process, file, true), "%s", file)
                        .hasMessageContaining(DENIED);
            }
            assertThatThrownBy(() -> connect(process, other)).hasMessageContaining(DENIED);
            for (var socket : List.of(other.qmp(Role.QEMU), own.dir().resolve("qemu.leash"))) {
                var node = QmpClient.arguments().put("driver", "nbd").put("node-name", "socket");
                node.putObject("server").put("type", "unix").put("path", socket.toString());
                assertThatThrownBy(() -> process.run("blockdev-add", node))
                        .hasMessageContaining(DENIED);
            }
        }
        open(lab.disks(lab.a, 1), leg(PairLab.VM), false);
        connect(lab.qmp(lab.a, 1), own);
    }

    @Test
    void aUsersPrivateImagesWorkAndKeepTheirPermissions() throws IOException {
        var base = lab.a.dir.resolve("base.qcow2");
        var top = lab.a.dir.resolve("tôp.qcow2");
        var data = lab.a.dir.resolve("data.raw");
        img("create -f raw %s 8M".formatted(lab.a.dir.resolve("bottom.raw")));
        img("create -f qcow2 -b bottom.raw -F raw " + base);
        img("create -f qcow2 -b ./base.qcow2 -F qcow2 -o data_file=%s %s".formatted(data, top));
        var ownerOnly = PosixFilePermissions.fromString("rw-------");
        for (var file : List.of(base, top, data)) {
            Files.setPosixFilePermissions(file, ownerOnly);
        }

        start(
                PairLab.VM,
                1,
                local(top),
                new DiskSpec(
                        "scratch", DiskKind.EPHEMERAL, Optional.of(base.toString()), "qcow2", 0));

        assertConfined(lab.program(lab.a, 1, Role.STORAGE));
        assertThatThrownBy(() -> open(lab.disks(lab.a, 1), base, false))
                .hasMessageContaining(DENIED);
        assertThat(Files.getPosixFilePermissions(top)).isEqualTo(ownerOnly);
        assertThat(Files.getOwner(top).getName()).isEqualTo("root");
    }

    @Test
    void aBackingImageOnAnNbdServerWorks() throws IOException {
        var server =
                Manifest.read(start("other", 2, PairLab.disk("root")).manifest()).orElseThrow();
        var top = lab.a.dir.resolve("top.qcow2");
        img(
                "create -f qcow2 -b nbd://127.0.0.1:%d/other-root.e1 -F raw %s"
                        .formatted(server.nbdPort(), top));

        start(PairLab.VM, 1, local(top));

        assertConfined(lab.program(lab.a, 1, Role.STORAGE));
    }

    @Test
    void anImageHeaderCannotClaimAnotherVmsDisk() {
        start("other", 2, PairLab.disk("root"));
        var top = lab.a.dir.resolve("top.qcow2");
        img("create -f qcow2 -u -b %s -F raw %s 32M".formatted(leg("other"), top));

        assertThatThrownBy(() -> start(PairLab.VM, 1, local(top)))
                .hasMessageContaining("another VM");

        img("create -f qcow2 -o data_file=%s %s 8M".formatted(lab.b.dir.resolve("elsewhere"), top));
        assertThatThrownBy(() -> start("third", 3, local(top)))
                .hasMessageContaining("outside its own directory");
    }

    @Test
    void anOverlayThatNamesAnotherFileIsNotMerged() throws IOException {
        var disks = new DiskFiles(lab.a.settings);
        var legs = new LegFiles(lab.a.settings);
        var vm = lab.spec().name();
        var epoch = new Epoch(2);
        disks.prepareSecondary(lab.spec(), epoch, Past.RAN);
        legs.filled(vm, epoch);
        legs.overlaid(vm, epoch, List.of("root"));
        var key = Files.writeString(lab.a.dir.resolve("key"), "secret");
        img(
                "rebase -u -b %s -F raw %s"
                        .formatted(key, legs.paths().hidden(vm, PairLab.disk("root"), epoch)));

        assertThatThrownBy(() -> disks.prepare(lab.spec(), new Epoch(3), Past.RAN))
                .hasMessageContaining("was altered");
        assertThat(key).hasContent("secret");
    }

    @Test
    void nothingIsConfinedWhileTheNodeCanBeRolledBack() {
        assertThat(new Confinement(lab.a.settings, () -> 2).applies()).isFalse();
        assertThat(new Confinement(lab.a.settings, () -> 3).applies()).isTrue();
    }

    @Test
    void aPeersPortsAreRevokedWhenItLeaves() throws Exception {
        lab.becomes(lab.spec().at(Level.RESTART), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
        lab.raise(lab.a, 1, lab.b, 2);
        get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));

        var mirror = ReplicaFiles.of(lab.b.settings.runDir(), lab.spec().name(), new Epoch(2));
        assertThatThrownBy(() -> connect(lab.qmp(lab.a, 1), mirror)).hasMessageContaining(DENIED);
    }
}
