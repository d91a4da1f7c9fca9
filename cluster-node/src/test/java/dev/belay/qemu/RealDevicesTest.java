package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.vm.placement.DeviceIdentity;
import dev.belay.input.NicAddresses;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks with real firmware and a real guest that PCI addresses and the boot order stay stable when
 * devices are added or removed.
 */
@Tag("guests")
class RealDevicesTest {
    private static final int CD_SECTOR_BYTES = 2048;

    /**
     * The VM migrates from server A to server B, and then fails over to A. The numbers 1 to 3
     * identify its successive replicas (QEMU processes). {@code goSolo} makes a replica continue
     * without its peer.
     */
    @Test
    void keepsPciAddressesInMigrationAndFailoverAfterDevicesAreRemoved() throws Exception {
        try (var lab = new PairLab()) {
            var desiredSpec =
                    lab.spec()
                            .withKernelBoot(PairLab.bootWithArgument(lab.spec(), "belay.shell=10"))
                            .withGuestOs(GuestOs.WINDOWS)
                            .withHardware(
                                    Hardware.UNSPECIFIED.withCpuFlagsAndDependencies(
                                            CpuFlags.HYPER_V));
            var nic = desiredSpec.nics().getFirst();
            var previousSpec =
                    desiredSpec
                            .withDisks(List.of(PairLab.disk("old"), PairLab.disk("root")))
                            .withNics(
                                    List.of(
                                            new NicSpec(
                                                    "old", "52:54:00:00:00:01", Optional.empty()),
                                            nic));
            var spec = resolveDevices(desiredSpec.withNics(List.of(nic.withMac(""))), previousSpec);
            lab.useSpec(spec, PairPurpose.MIGRATION);
            lab.start(lab.a, 1);
            lab.establishPair(lab.a, 1, lab.b, 2);
            lab.kill(lab.a, 1);
            QemuLab.awaitResult(
                    lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            lab.useSpec(spec, PairPurpose.LOCKSTEP);
            lab.establishPair(lab.b, 2, lab.a, 3);
            lab.qemuProcess(lab.b, 2).destroyForcibly();
            RealPairTest.awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
            QemuLab.awaitResult(
                    lab.a.hypervisor().pairs().goSolo(lab.replicaId(3), lab.replicaId(2)));

            lab.runInGuest(
                    "cd /sys/bus/pci/devices && ls *:09.0/virtio*/block/vda && grep %s *:05.0/virtio*/net/eth0/address"
                            .formatted(nic.mac()));
        }
    }

    @ParameterizedTest
    @CsvSource({"BIOS, VIRTIO", "BIOS, SATA", "UEFI, SATA", "UEFI_SECURE, VIRTIO"})
    void bootsOnceFromIsoAndThenFromReattachedDisk(
            Firmware firmware, DiskBus bus, @TempDir Path dir) throws Exception {
        try (var lab = new QemuLab(0)) {
            var rootDisk = writeBootableDisk(dir, "root", bus);
            var dataDisk = writeBootableDisk(dir, "data", bus);
            var originalSpec =
                    VmSpec.of(new VmName("web"), 256)
                            .withFirmware(firmware)
                            .withDisks(List.of(dataDisk, rootDisk))
                            .withBootOrder(List.of("root"))
                            .withCdroms(
                                    List.of(
                                            new CdromSpec(
                                                    "rescue", Optional.of(writeBootableIso(dir)))));
            var disks = new ArrayList<>(originalSpec.disks());
            if (firmware == Firmware.UEFI_SECURE) {
                disks.add(DiskSpec.UEFI_VARIABLES);
            }
            var specWithoutRoot =
                    resolveDevices(originalSpec.withDisks(List.of(dataDisk)), originalSpec);
            var spec =
                    resolveDevices(
                                    originalSpec.withDisks(disks).withBootOrder(List.of()),
                                    specWithoutRoot)
                            .withBootOnce(Optional.of("rescue"));
            var replicaId = lab.replicaId("web", 1);
            var serialLog =
                    ReplicaFiles.of(lab.settings.runDir(), replicaId.vm(), replicaId.epoch())
                            .serialLog();
            boolean isBios = firmware == Firmware.BIOS;

            QemuLab.awaitResult(
                    lab.hypervisor().replicas().start(replicaId, spec, DiskHistory.NONE));
            assertThat(firstBootAttempt(serialLog, 0)).contains(isBios ? "rescue" : "DVD-ROM");

            var qmp = new PairQmp(replicaId, () -> lab.hypervisor().qmp(replicaId));
            qmp.run("stop");
            int logOffset = (int) Files.size(serialLog);
            qmp.run("system_reset");
            qmp.run("cont");
            var uefiDevicePath = bus == DiskBus.SATA ? "Sata(0x1," : "Pci(0x9,";
            assertThat(firstBootAttempt(serialLog, logOffset))
                    .contains(isBios ? "root" : uefiDevicePath);
        }
    }

    private static VmSpec resolveDevices(VmSpec desiredSpec, VmSpec currentSpec) {
        return DeviceIdentity.resolve(
                desiredSpec,
                currentSpec,
                nicNumber -> NicAddresses.generateMac(desiredSpec.name(), nicNumber));
    }

    /**
     * Returns the first boot attempt in the serial log after the offset. With BIOS, this is the
     * output of the test's boot sector. UEFI cannot run a boot sector, so with UEFI it is the
     * firmware's log line for the device.
     */
    private static String firstBootAttempt(Path serialLog, int offset) {
        var attemptPattern = Pattern.compile("(booted|BdsDxe:) [^\n]*\n");
        return await().atMost(Duration.ofMinutes(1))
                .until(
                        () ->
                                attemptPattern
                                        .matcher(
                                                Files.readString(
                                                                serialLog,
                                                                StandardCharsets.ISO_8859_1)
                                                        .substring(offset))
                                        .results()
                                        .findFirst(),
                        Optional::isPresent)
                .orElseThrow()
                .group();
    }

    /**
     * Returns a boot sector that prints "booted" and the given name to the serial port, and then
     * halts.
     */
    private static byte[] bootSector(String name) {
        var code =
                new StringBuilder(
                        "baf803"); // mov dx, 0x3f8; then for each letter: mov al, letter; out dx,
        // al
        ("booted " + name + "\n")
                .chars()
                .forEach(letter -> code.append("b0%02xee".formatted(letter)));
        code.append("faf4"); // cli; hlt
        return ByteBuffer.allocate(512)
                .put(HexFormat.of().parseHex(code))
                .putShort(510, (short) 0x55aa)
                .array();
    }

    private static DiskSpec writeBootableDisk(Path dir, String name, DiskBus bus)
            throws IOException {
        var file = Files.write(dir.resolve(name), Arrays.copyOf(bootSector(name), 8 << 20));
        return new DiskSpec(
                name, DiskKind.MIRRORED, Optional.of(file.toString()), "raw", 0, false, bus);
    }

    /**
     * Writes a minimal bootable ISO. Its El Torito boot record, boot catalog and boot image are in
     * sectors 17, 18 and 19.
     */
    private static String writeBootableIso(Path dir) throws IOException {
        var iso =
                ByteBuffer.allocate(512 * CD_SECTOR_BYTES)
                        .put(
                                17 * CD_SECTOR_BYTES,
                                "\0CD001\1EL TORITO SPECIFICATION"
                                        .getBytes(StandardCharsets.US_ASCII))
                        .put(17 * CD_SECTOR_BYTES + 0x47, (byte) 18)
                        .put(18 * CD_SECTOR_BYTES, (byte) 1)
                        .put(
                                18 * CD_SECTOR_BYTES + 28,
                                HexFormat.of().parseHex("aa5555aa880000000000040013"))
                        .put(19 * CD_SECTOR_BYTES, bootSector("rescue"));
        return Files.write(dir.resolve("rescue.iso"), iso.array()).toString();
    }
}
