package dev.belay.qemu.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.ProcessId;
import dev.belay.qemu.QemuHypervisor;
import dev.belay.qemu.QemuInstallation;
import dev.belay.qemu.SpecCheck;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.host.TestSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.runtime.Manifest.WatchedProcess;
import dev.belay.qemu.watchdog.WatchdogStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.ObjectNode;

/**
 * Tests the QEMU command line, manifest and status files of a replica (a VM's process on one
 * server), without running QEMU. In the expected strings, "leash" is the watchdog process, a "leg"
 * is a disk copy, and "e7" is epoch 7.
 */
class ReplicaCommandAndFilesTest {
    private static final DiskSpec SCRATCH_DISK =
            new DiskSpec("scratch", DiskKind.EPHEMERAL, Optional.empty(), "qcow2", 64);
    private static final DiskSpec DATA_DISK =
            new DiskSpec("data", DiskKind.SHARED, Optional.of("/shared/web.raw"), "raw", 0);
    private static final ReplicaId REPLICA_ID =
            new ReplicaId(
                    new VmName("web"), new Epoch(7), new ServerName("alpha"), new Incarnation(3));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private static final QemuSettings SETTINGS =
            new QemuSettings(
                    Path.of("/usr/bin/qemu-system-x86_64"),
                    Path.of("/usr/bin/qemu-storage-daemon"),
                    Path.of("/usr/bin/qemu-img"),
                    Path.of("/usr/bin/belay-leash"),
                    "kvm:tcg",
                    "pc",
                    "qemu64",
                    Path.of("/run/belay"),
                    Path.of("/var/lib/belay"),
                    "alpha",
                    "127.0.0.1",
                    0,
                    Duration.ofMillis(250),
                    Duration.ofSeconds(90),
                    QemuSettings.DEFAULT_TIMEOUT,
                    PairSettings.DEFAULT,
                    ConfinementSettings.DEFAULT,
                    StorageSettings.DEFAULT,
                    Optional.empty());

    private static VmSpec vmSpec(Optional<KernelBoot> kernelBoot) {
        return VmSpec.of(REPLICA_ID.vm(), 512)
                .withCpus(2)
                .withKernelBoot(kernelBoot)
                .withDisks(List.of(SCRATCH_DISK, DATA_DISK))
                .withNics(
                        List.of(new NicSpec("br0", "52:54:00:12:34:56", Optional.of("10.0.0.5"))));
    }

    private static final String EXPECTED_COMMAND =
            """
            /usr/bin/qemu-system-x86_64
            -name guest=web
            -machine pc-i440fx-11.1,accel=kvm:tcg
            -cpu qemu64
            -m 512
            -smp 2
            -nodefaults
            -no-user-config
            -display none
            -sandbox on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny
            -S
            -action panic=pause,shutdown=pause
            -chardev socket,id=qmp0,path=/run/belay/vm/web/e7/qemu.qmp,server=on,wait=off
            -object monitor-qmp,id=monitor0,chardev=qmp0
            -chardev socket,id=serial0,path=/run/belay/vm/web/e7/console,server=on,wait=off,logappend=on,logfile=/run/belay/vm/web/e7/serial.log
            -serial chardev:serial0
            -device pvpanic-pci,id=panic0,addr=0x3
            -kernel /boot/k
            -initrd /boot/i
            -append quiet a=b,c
            -netdev tap,id=hn0,vhost=off,ifname=bly0.0,script=,downscript=
            -device virtio-net-pci,id=e0,netdev=hn0,mac=52:54:00:12:34:56,romfile=,addr=0x4
            -blockdev {"driver":"nbd","node-name":"leg0L.e7","server":{"type":"inet","host":"127.0.0.1","port":"4711"},"export":"web-scratch.e7","reconnect-delay":0,"discard":"unmap"}
            -blockdev {"driver":"raw","node-name":"vd0","discard":"unmap","file":"leg0L.e7"}
            -device virtio-blk-pci,id=vblk0,drive=vd0,addr=0x8,werror=stop,rerror=stop
            -blockdev {"driver":"nbd","node-name":"leg1L.e7","server":{"type":"inet","host":"127.0.0.1","port":"4711"},"export":"web-data.e7","reconnect-delay":0,"discard":"unmap"}
            -blockdev {"driver":"raw","node-name":"vd1","discard":"unmap","file":"leg1L.e7"}
            -device virtio-blk-pci,id=vblk1,drive=vd1,addr=0x9,werror=stop,rerror=stop
            """;

    private static List<String> qemuArgs(VmSpec spec) {
        return QemuCommand.qemuArgs(
                SETTINGS,
                "pc-i440fx-11.1",
                REPLICA_ID,
                spec,
                ReplicaFiles.of(SETTINGS.runDir(), REPLICA_ID.vm(), REPLICA_ID.epoch()),
                List.of("bly0.0"),
                4711);
    }

    @Test
    void buildsExpectedCommandLine() {
        var boot = new KernelBoot("/boot/k", "/boot/i", "quiet a=b,c");
        var lines = String.join(" ", qemuArgs(vmSpec(Optional.of(boot)))).replace(" -", "\n-");
        assertThat(lines + "\n").isEqualTo(EXPECTED_COMMAND);
    }

    @Test
    void bootsFromFirstDiskWhenNoKernelIsSpecified() {
        var args = qemuArgs(vmSpec(Optional.empty()));
        assertThat(args).doesNotContain("-kernel", "-append");
        assertThat(args)
                .contains(
                        "virtio-blk-pci,id=vblk0,drive=vd0,addr=0x8,werror=stop,rerror=stop,bootindex=0")
                .contains("virtio-blk-pci,id=vblk1,drive=vd1,addr=0x9,werror=stop,rerror=stop");
    }

    @Test
    void uefiWithoutSecureBootHasNoVariableStore() {
        var args = qemuArgs(vmSpec(Optional.empty()).withFirmware(Firmware.UEFI));
        assertThat(args)
                .contains("pc-i440fx-11.1,accel=kvm:tcg,pflash0=uefi0")
                .contains(
                        "{\"driver\":\"file\",\"node-name\":\"uefi0\",\"read-only\":true,\"filename\":\"/usr/share/OVMF/OVMF_CODE_4M.fd\"}")
                .noneMatch(arg -> arg.contains("pflash1"));
    }

    @Test
    void secureBootUsesProtectedVariableStore() {
        var args =
                qemuArgs(
                        vmSpec(Optional.empty())
                                .withFirmware(Firmware.UEFI_SECURE)
                                .withDisks(List.of(DATA_DISK, DiskSpec.UEFI_VARIABLES)));
        assertThat(args)
                .contains("pc-i440fx-11.1,accel=kvm:tcg,pflash0=uefi0,smm=on,pflash1=vd1")
                .contains("driver=cfi.pflash01,property=secure,value=on")
                .anyMatch(arg -> arg.contains("OVMF_CODE_4M.secboot.fd"))
                .noneMatch(arg -> arg.contains("drive=vd1"));
    }

    @Test
    void uefiUsesQ35MachineOfSameVersion() {
        assertThat(QemuInstallation.machineTypeForFirmware("pc", Firmware.BIOS)).isEqualTo("pc");
        assertThat(QemuInstallation.machineTypeForFirmware("pc", Firmware.UEFI)).isEqualTo("q35");
        assertThat(QemuInstallation.machineTypeForFirmware("pc-i440fx-11.0", Firmware.UEFI))
                .isEqualTo("pc-q35-11.0");
        assertThat(QemuInstallation.machineTypeForFirmware("pc-q35-11.0", Firmware.UEFI))
                .isEqualTo("pc-q35-11.0");
    }

    /**
     * After a restart, Belay uses the name of the QEMU block node to tell which ISO is in a drive.
     */
    @Test
    void derivesBlockNodeNameFromIsoPath() {
        var drives =
                List.of(
                        new CdromSpec("install", Optional.of("/srv/a.iso")),
                        new CdromSpec("drivers", Optional.empty()));
        var args = qemuArgs(vmSpec(Optional.empty()).withCdroms(drives));
        var isoNode = QemuCommand.isoNode(0, "/srv/a.iso");
        var name = isoNode.path("node-name").asString();

        assertThat(name).hasSizeLessThanOrEqualTo(31);
        assertThat(QemuCommand.isoNode(0, "/srv/b.iso").path("node-name").asString())
                .isNotEqualTo(name);
        assertThat(args)
                .contains(isoNode.toString())
                .contains("ide-cd,id=cdrom0,bus=ahci0.0,drive=" + name + ",bootindex=1")
                .contains("ide-cd,id=cdrom1,bus=ahci0.1,bootindex=2");
    }

    /**
     * VMs keep running while Belay is updated, so it must be able to read the manifests of an
     * earlier release.
     */
    @Test
    void usesDefaultsForFieldsMissingFromOlderManifest() throws IOException {
        var manifest =
                Manifest.starting(REPLICA_ID, vmSpec(Optional.empty()), List.of(), List.of())
                        .toRunning();
        var file = dir.resolve("manifest.json");
        manifest.write(file);
        var json = StoredJson.MAPPER.readTree(file.toFile());
        ((ObjectNode) json.path("spec")).remove(List.of("latencyBudgetMillis", "shutdown"));
        StoredJson.MAPPER.writeValue(file.toFile(), json);
        assertThat(Manifest.read(file)).contains(manifest);
    }

    @Test
    void manifestRoundTripsThroughFile() throws IOException {
        var manifest =
                Manifest.starting(
                                REPLICA_ID,
                                vmSpec(Optional.of(new KernelBoot("/k", "/i", "x"))),
                                List.of("bly0.0"),
                                List.of(Path.of("/var/lib/belay/ephemeral/o.qcow2")))
                        .withStorage(
                                new WatchedProcess(new ProcessId(12, 34), new ProcessId(11, 33)))
                        .withNbdPort(4711)
                        .withQemu(new WatchedProcess(new ProcessId(22, 44), new ProcessId(21, 43)))
                        .toRunning();
        var file = dir.resolve("manifest.json");
        manifest.write(file);
        assertThat(Manifest.read(file)).contains(manifest);
        manifest.toEnded("exited").write(file);
        assertThat(Manifest.read(file)).contains(manifest.toEnded("exited"));
        assertThat(dir.toFile().list()).containsExactly("manifest.json");
    }

    @Test
    void manifestFromEarlierBootListsNoProcesses() throws IOException {
        var file = dir.resolve("manifest.json");
        var manifest =
                Manifest.starting(REPLICA_ID, vmSpec(Optional.empty()), List.of(), List.of())
                        .withQemu(new WatchedProcess(new ProcessId(22, 44), new ProcessId(21, 43)));
        manifest.write(file);
        Files.writeString(file, Files.readString(file).replace(manifest.bootId(), "another-boot"));
        assertThat(Manifest.read(file).orElseThrow().qemu()).isEmpty();
    }

    @Test
    void overlayNamesIncludeEpoch() {
        assertThat(
                        new DiskFiles(SETTINGS)
                                .ephemeralOverlays(vmSpec(Optional.empty()), REPLICA_ID.epoch()))
                .containsExactly(Path.of("/var/lib/belay/ephemeral/web-scratch.e7.qcow2"));
    }

    @Test
    void tapNamesAreUniqueAndWithinLengthLimit() {
        var names = TapNames.of(SETTINGS);
        assertThat(names.tap(REPLICA_ID.vm(), 3)).hasSizeLessThanOrEqualTo(15).startsWith("bly");
        assertThat(names.tap(REPLICA_ID.vm(), 0)).isNotEqualTo(names.tap(REPLICA_ID.vm(), 1));
        assertThat(names.tap(REPLICA_ID.vm(), 0)).isNotEqualTo(names.tap(new VmName("db"), 0));
    }

    @Test
    void resolvesMachineAliasToVersionedType() {
        var machineList =
                """
                Supported machines are:
                pc                   Standard PC (i440FX + PIIX, 1996) (alias of pc-i440fx-11.1)
                pc-i440fx-11.1       Standard PC (i440FX + PIIX, 1996) (default)
                pc-i440fx-11.0       Standard PC (i440FX + PIIX, 1996)
                """;
        assertThat(QemuInstallation.resolveMachineType("pc", machineList))
                .contains("pc-i440fx-11.1");
        assertThat(QemuInstallation.resolveMachineType("pc-i440fx-11.0", machineList))
                .contains("pc-i440fx-11.0");
        assertThat(QemuInstallation.resolveMachineType("q35", machineList)).isEmpty();
    }

    @Test
    void readsExitReasonFromWatchdogStatus() throws IOException {
        var file = dir.resolve("status");
        Files.writeString(file, "boot=b\nleash=5\nchild=6\nstart=70\nstate=expired\nended=9\n");
        var status = WatchdogStatus.read(file).orElseThrow();
        assertThat(status).isEqualTo(new WatchdogStatus(5, 6, 70, "expired"));
        assertThat(status.wasKilledAtLeaseExpiry()).isTrue();
        assertThat(new WatchdogStatus(5, 6, 70, "signalled:9").exitDescription())
                .isEqualTo("killed by signal 9");
        Files.writeString(file, "leash=");
        assertThat(WatchdogStatus.read(file)).isEmpty();
    }

    @Test
    void validatesValuesUsedInCommandLine() {
        var nic = new NicSpec("br0; rm", "52:54", Optional.empty());
        var disk = new DiskSpec("a,b", DiskKind.LOCAL, Optional.of("rel"), "vmdk", 0);
        var spec =
                VmSpec.of(REPLICA_ID.vm(), 64)
                        .withDisks(List.of(disk))
                        .withNics(List.of(nic))
                        .withPriority(1);
        assertThat(SpecCheck.validate(spec)).hasSize(5);
        assertThat(SpecCheck.validate(vmSpec(Optional.empty()))).isEmpty();
    }

    @Test
    void reportsMissingPrograms() {
        var settings =
                TestSettings.builderIn(dir)
                        .qemuBinary(Path.of("/nowhere/qemu"))
                        .storageDaemon(Path.of("/nowhere/qsd"))
                        .qemuImg(Path.of("/nowhere/img"))
                        .watchdog(Path.of("/nowhere/leash"))
                        .runDir(dir)
                        .disksDir(dir)
                        .timeout(QemuSettings.DEFAULT_TIMEOUT)
                        .build();
        try (var hypervisor = new QemuHypervisor(settings)) {
            assertThat(hypervisor.interfaces().inspector().installationProblems())
                    .anyMatch(problem -> problem.contains("/nowhere/qemu. Install QEMU 11.1"))
                    .anyMatch(
                            problem -> problem.startsWith("The watchdog (belay-leash) is missing"));
        }
    }

    @Test
    void disablesVapicRomOnlyWhenSpecified() {
        var spec = vmSpec(Optional.empty());
        assertThat(qemuArgs(spec)).noneMatch(arg -> arg.contains("vapic"));
        assertThat(qemuArgs(spec.withVapic(Optional.of(false))))
                .containsSequence("-global", "apic-common.vapic=off");
    }

    @Test
    void onlyColdStartHidesOffloadsOfRecentKernels() {
        var start = List.of("-device", "virtio-net-pci,id=e0", "-device", "e1000e,id=e1");
        var incoming = List.of("-device", "virtio-net-pci,id=e0", "-incoming", "defer");

        assertThat(QemuCommand.withPortableOffloads(start).get(1))
                .contains("guest_uso4=off", "guest_tunnel=off");
        assertThat(QemuCommand.withPortableOffloads(start).get(3)).isEqualTo("e1000e,id=e1");
        assertThat(QemuCommand.withPortableOffloads(incoming)).isEqualTo(incoming);
    }
}
