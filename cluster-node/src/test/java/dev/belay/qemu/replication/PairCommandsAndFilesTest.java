package dev.belay.qemu.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.SpecCheck;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.lockstep.ColoSecondary;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Tests the QEMU command lines and the files of a lockstep VM's primary and secondary, without
 * starting QEMU. In paths and block node names, "leg" means a disk copy, and "e8" means epoch 8.
 *
 * <p>The secondary keeps its latest writes in overlay files. After a takeover, a marker prevents
 * the deletion of the overlays until they are merged into the disks. {@code markOverlaysUnmerged}
 * sets that marker, and returns all disks that still have unmerged overlays.
 */
class PairCommandsAndFilesTest {
    private static final DiskSpec ROOT_DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
    private static final ReplicaId PRIMARY =
            new ReplicaId(
                    new VmName("web"), new Epoch(7), new ServerName("alpha"), new Incarnation(3));
    private static final ReplicaId SECONDARY =
            new ReplicaId(
                    new VmName("web"), new Epoch(8), new ServerName("beta"), new Incarnation(1));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private static QemuSettings settings(Path runDir, Path disksDir) {
        return new QemuSettings(
                Path.of("/usr/bin/qemu-system-x86_64"),
                Path.of("/usr/bin/qemu-storage-daemon"),
                Path.of("/nowhere/qemu-img"),
                Path.of("/usr/bin/belay-leash"),
                "kvm:tcg",
                "pc",
                "",
                runDir,
                disksDir,
                "beta",
                "10.0.0.2",
                0,
                Duration.ofMillis(250),
                Duration.ofSeconds(90),
                QemuSettings.DEFAULT_TIMEOUT,
                PairSettings.DEFAULT,
                ConfinementSettings.DEFAULT,
                StorageSettings.DEFAULT,
                Optional.empty());
    }

    private static VmSpec spec(DiskSpec... disks) {
        return VmSpec.of(SECONDARY.vm(), 512)
                .withCpus(2)
                .withKernelBoot(Optional.of(new KernelBoot("/boot/k", "/boot/i", "quiet")))
                .withDisks(List.of(disks))
                .withNics(List.of(new NicSpec("br0", "52:54:00:12:34:56", Optional.of("10.0.0.5"))))
                .withLevel(ProtectionLevel.SYSTEM);
    }

    private static final String EXPECTED_SECONDARY_COMMAND =
            """
            /usr/bin/qemu-system-x86_64
            -name guest=web
            -machine pc-i440fx-11.1,accel=kvm:tcg
            -m 512
            -smp 2
            -nodefaults
            -no-user-config
            -display none
            -sandbox on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny
            -action panic=pause,shutdown=pause
            -chardev socket,id=qmp0,path=/run/belay/vm/web/e8/qemu.qmp,server=on,wait=off
            -object monitor-qmp,id=monitor0,chardev=qmp0
            -chardev socket,id=serial0,path=/run/belay/vm/web/e8/console,server=on,wait=off,logappend=on,logfile=/run/belay/vm/web/e8/serial.log
            -serial chardev:serial0
            -device pvpanic-pci,id=panic0,addr=0x3
            -kernel /boot/k
            -initrd /boot/i
            -append quiet
            -netdev tap,id=hn0,vhost=off,ifname=bly0.0,script=,downscript=
            -device virtio-net-pci,id=e0,netdev=hn0,mac=52:54:00:12:34:56,romfile=,addr=0x4
            -blockdev {"driver":"nbd","node-name":"leg0L.e8","server":{"type":"inet","host":"10.0.0.2","port":"4711"},"export":"web-root.e8","reconnect-delay":0,"discard":"unmap"}
            -blockdev {"driver":"nbd","node-name":"parent0","server":{"type":"inet","host":"10.0.0.2","port":"4711"},"export":"web-root.e8","reconnect-delay":0,"discard":"unmap"}
            -blockdev {"driver":"qcow2","node-name":"hidden0","file":{"driver":"file","filename":"/var/lib/belay/legs/web/root.hidden.e8.qcow2"},"backing":"parent0"}
            -blockdev {"driver":"qcow2","node-name":"active0","file":{"driver":"file","filename":"/var/lib/belay/legs/web/root.active.e8.qcow2"},"backing":"hidden0"}
            -blockdev {"driver":"replication","node-name":"childs0","mode":"secondary","top-id":"vd0","file":"active0"}
            -blockdev {"driver":"quorum","node-name":"colo0","vote-threshold":1,"read-pattern":"fifo","children":["childs0"]}
            -blockdev {"driver":"raw","node-name":"vd0","discard":"unmap","file":"colo0"}
            -device virtio-blk-pci,id=vblk0,drive=vd0,addr=0x8,werror=stop,rerror=stop
            -chardev socket,id=red0-0,host=10.0.0.2,port=0,server=on,wait=off
            -chardev socket,id=red1-0,host=10.0.0.2,port=0,server=on,wait=off
            -object filter-redirector,id=f1-0,netdev=hn0,queue=tx,vnet_hdr_support=on,indev=red0-0
            -object filter-redirector,id=f2-0,netdev=hn0,queue=rx,vnet_hdr_support=on,outdev=red1-0
            -chardev socket,id=marker-0,host=10.0.0.2,port=0,server=on,wait=off
            -object filter-redirector,id=marker-0,netdev=hn0,queue=rx,vnet_hdr_support=on,indev=marker-0
            -incoming defer
            """;

    @Test
    void secondaryHasSameGuestDevicesAsStandaloneVm() throws IOException {
        var settings = settings(Path.of("/run/belay"), Path.of("/var/lib/belay"));
        var manifest =
                Manifest.starting(SECONDARY, spec(ROOT_DISK), List.of("bly0.0"), List.of())
                        .withNbdPort(4711);
        var files = ReplicaFiles.of(settings.runDir(), SECONDARY.vm(), SECONDARY.epoch());
        var args = PairQemuArguments.secondaryArgs(settings, "pc-i440fx-11.1", manifest, files);
        assertThat(String.join(" ", args).replace(" -", "\n-") + "\n")
                .isEqualTo(EXPECTED_SECONDARY_COMMAND);
        var standaloneArgs =
                QemuCommand.qemuArgs(
                        settings,
                        "pc-i440fx-11.1",
                        SECONDARY,
                        spec(ROOT_DISK),
                        files,
                        List.of("bly0.0"),
                        4711);
        assertThat(deviceArgs(args)).isEqualTo(deviceArgs(standaloneArgs)).isNotEmpty();
    }

    private static List<String> deviceArgs(List<String> args) {
        return args.stream().filter(arg -> arg.contains(",addr=")).toList();
    }

    @Test
    void primaryWriteMustSucceedOnBothCopies() {
        JsonNode quorum =
                PairQemuArguments.quorumNode(
                        0,
                        SECONDARY.epoch(),
                        PairQemuArguments.replicationNodeName(0, SECONDARY.epoch()));
        assertThat(quorum.path("vote-threshold").asInt()).isEqualTo(2);
        assertThat(quorum.path("children").toString()).isEqualTo("[\"own0.e8\",\"rep0.e8\"]");
    }

    @Test
    void placeholderBlockNodeFailsAllReadsAndWrites() {
        var nodes = PairQemuArguments.placeholderNodes(0, SECONDARY.epoch(), 1024).toString();
        for (var iotype : List.of("read", "write", "write-zeroes", "discard")) {
            assertThat(nodes).contains("{\"event\":\"none\",\"iotype\":\"%s\"}".formatted(iotype));
        }
    }

    @Test
    void pairStateIsPersisted() throws IOException {
        var files = ReplicaFiles.of(dir, SECONDARY.vm(), SECONDARY.epoch());
        var address =
                new PairAddress(
                        "10.0.0.2",
                        1,
                        2,
                        new PairAddress.RelayPorts(
                                List.of(new PairAddress.SecondaryNic(3, 4, 5)), 6));
        var state = new PairState(PairState.Stage.PREPARED, PRIMARY, address);
        assertThat(PairState.read(files)).isEmpty();
        state.write(files);
        assertThat(PairState.read(files)).contains(state);
        PairState.delete(files);
        assertThat(PairState.read(files)).isEmpty();
    }

    @Test
    void readsRelayPortsFromAddressThatRelease040Stored() throws IOException {
        var stored =
                """
                {"purpose": "LOCKSTEP", "host": "10.0.0.2", "migration": 1, "disks": 2, "base": null,
                 "nics": [{"mirror": 3, "compare": 4}, {"mirror": 5, "compare": 4}, {"mirror": 6, "compare": 6}]}
                """;

        assertThat(StoredJson.MAPPER.readValue(stored, PairAddress.class).relay())
                .contains(
                        new PairAddress.RelayPorts(
                                List.of(new PairAddress.SecondaryNic(3, 4, 5)), 6));
    }

    @Test
    void parsesPortFromChardevDescription() {
        assertThat(ColoSecondary.parsePort("disconnected:tcp:127.0.0.1:4711,server=on"))
                .isEqualTo(4711);
        assertThat(ColoSecondary.parsePort("disconnected:tcp:[fd00::1]:4711,server=on"))
                .isEqualTo(4711);
        assertThatThrownBy(() -> ColoSecondary.parsePort(""))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("NIC filter's port");
    }

    @Test
    void lockstepRequiresMirroredDisksWithImageOrSize() {
        var sharedDisk =
                new DiskSpec("root", DiskKind.SHARED, Optional.of("/s/root.raw"), "raw", 0);
        assertThat(SpecCheck.validate(spec(sharedDisk)))
                .singleElement()
                .asString()
                .contains("'root' is SHARED")
                .contains("MIRRORED");
        assertThat(SpecCheck.validate(spec(ROOT_DISK))).isEmpty();
        var diskWithoutImageOrSize =
                new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 0);
        assertThat(SpecCheck.validate(spec(diskWithoutImageOrSize)))
                .singleElement()
                .asString()
                .contains("an image or a size");
    }

    private static void simulateFirstStart(DiskCopyFiles diskCopies, VmSpec spec)
            throws IOException {
        diskCopies.prepareForStart(spec, SECONDARY.epoch(), DiskHistory.NONE);
        diskCopies.markInUse(spec.name());
    }

    @Test
    void diskCopyIsCreatedOnceAndPreserved() throws IOException {
        var diskCopies = new DiskCopyFiles(settings(dir, dir));
        simulateFirstStart(diskCopies, spec(ROOT_DISK));
        var diskFile = dir.resolve("legs/web/root.raw");
        assertThat(diskFile).hasSize(1024 * 1024);
        var pattern = "guest data 012345678".repeat(60_000).getBytes(StandardCharsets.US_ASCII);
        var content = Arrays.copyOf(pattern, 1024 * 1024);
        Files.write(diskFile, content);
        diskCopies.prepareForStart(spec(ROOT_DISK), SECONDARY.epoch(), DiskHistory.HAS_RUN);
        assertThat(diskFile).hasBinaryContent(content);
        diskCopies.removeStaleOverlays();
        assertThat(diskFile).exists();
    }

    @Test
    void startFailsWhenUnmergedOverlayIsMissing() throws IOException {
        var diskCopies = new DiskCopyFiles(settings(dir, dir));
        simulateFirstStart(diskCopies, spec(ROOT_DISK));
        diskCopies.markOverlaysUnmerged(SECONDARY.vm(), SECONDARY.epoch(), List.of("root"));
        assertThatThrownBy(() ->
                        diskCopies.prepareForStart(
                                spec(ROOT_DISK), SECONDARY.epoch(), DiskHistory.HAS_RUN))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("root.active.e8.qcow2")
                .hasMessageContaining("Restore the file");
    }

    @Test
    void unmergedOverlaysAreNotDiscarded() throws IOException {
        var diskCopies = new DiskCopyFiles(settings(dir, dir));
        simulateFirstStart(diskCopies, spec(ROOT_DISK));
        var activeOverlay =
                diskCopies.paths().activeOverlay(SECONDARY.vm(), ROOT_DISK, SECONDARY.epoch());
        Files.createFile(activeOverlay);
        diskCopies.markOverlaysUnmerged(SECONDARY.vm(), SECONDARY.epoch(), List.of("root"));
        diskCopies.discardOverlays(spec(ROOT_DISK), SECONDARY.epoch());
        diskCopies.removeStaleOverlays();
        assertThat(activeOverlay).exists();
        diskCopies.markMerged(SECONDARY.vm(), SECONDARY.epoch(), ROOT_DISK);
        diskCopies.discardOverlays(spec(ROOT_DISK), SECONDARY.epoch());
        assertThat(activeOverlay).doesNotExist();
        diskCopies.prepareForStart(spec(ROOT_DISK), SECONDARY.epoch(), DiskHistory.HAS_RUN);
    }

    @Test
    void mergeStateIsTrackedPerDisk() throws IOException {
        var dataDisk = new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
        var diskCopies = new DiskCopyFiles(settings(dir, dir));
        simulateFirstStart(diskCopies, spec(ROOT_DISK, dataDisk));
        var vm = SECONDARY.vm();
        var epoch = SECONDARY.epoch();
        assertThat(diskCopies.markOverlaysUnmerged(vm, epoch, List.of("root", "data")))
                .containsExactlyInAnyOrder("root", "data");
        diskCopies.markMerged(vm, epoch, dataDisk);
        // Belay repeats the takeover after a restart, and so marks the overlays again.
        var afterRestart = new DiskCopyFiles(settings(dir, dir));
        assertThat(afterRestart.markOverlaysUnmerged(vm, epoch, List.of("root")))
                .containsExactly("root");
        assertThat(afterRestart.markOverlaysUnmerged(vm, epoch, List.of())).containsExactly("root");
        // The data disk's overlays are already merged, so only the root disk's are required.
        assertThatThrownBy(() ->
                        afterRestart.prepareForStart(
                                spec(ROOT_DISK, dataDisk), epoch, DiskHistory.HAS_RUN))
                .hasMessageContaining("root.active");
    }

    @Test
    void overlaysStayMarkedAsUnmergedAfterSyncCompletes() throws IOException {
        var diskCopies = new DiskCopyFiles(settings(dir, dir));
        simulateFirstStart(diskCopies, spec(ROOT_DISK));
        diskCopies.markOverlaysUnmerged(SECONDARY.vm(), SECONDARY.epoch(), List.of("root"));
        diskCopies.markSynced(SECONDARY.vm(), SECONDARY.epoch());
        assertThat(diskCopies.markOverlaysUnmerged(SECONDARY.vm(), SECONDARY.epoch(), List.of()))
                .containsExactly("root");
    }

    @Test
    void overlayCleanupSkipsUnknownAndCorruptDirectories() throws IOException {
        var diskCopies = new DiskCopyFiles(settings(dir, dir));
        simulateFirstStart(diskCopies, spec(ROOT_DISK));
        var staleOverlay = Files.createFile(dir.resolve("legs/web/root.active.e7.qcow2"));
        var unknownDirectory = Files.createDirectories(dir.resolve("legs/web.bak"));
        var unknownOverlay = Files.createFile(unknownDirectory.resolve("root.active.e7.qcow2"));
        Files.createDirectories(dir.resolve("legs/lost+found"));
        var corruptDirectory = Files.createDirectories(dir.resolve("legs/db"));
        Files.writeString(corruptDirectory.resolve("mark.json"), "{");
        var possiblyNeededOverlay =
                Files.createFile(corruptDirectory.resolve("root.active.e7.qcow2"));
        diskCopies.removeStaleOverlays();
        assertThat(staleOverlay).doesNotExist();
        assertThat(unknownOverlay).exists();
        assertThat(possiblyNeededOverlay).exists();
    }

    @Test
    void migrationUriEnclosesIpv6AddressInBrackets() {
        assertThat(PairQemuArguments.migrationUri("fd00::1", 4711)).isEqualTo("tcp:[fd00::1]:4711");
        assertThat(PairQemuArguments.migrationUri("10.0.0.2", 0)).isEqualTo("tcp:10.0.0.2:0");
    }

    @Test
    void overlaysCountAsMergedOnceTheirBlockNodesAreRemoved() {
        var mergedNodes = Map.of("childs0", Map.of("file", "parent0"));
        var unmergedNodes = Map.of("childs0", Map.of("file", "#block1", "secondary", "parent0"));
        assertThat(PairQmp.areOverlaysMerged(mergedNodes, 0)).isTrue();
        assertThat(PairQmp.areOverlaysMerged(Map.of(), 0)).isTrue();
        assertThat(PairQmp.areOverlaysMerged(unmergedNodes, 0)).isFalse();
    }
}
