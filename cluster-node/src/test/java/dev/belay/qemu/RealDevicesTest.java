package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Past;
import dev.belay.decision.vm.fit.DeviceIdentity;
import dev.belay.input.Addresses;
import dev.belay.model.CdromSpec;
import dev.belay.model.CpuFlags;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.NicSpec;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.replica.ReplicaFiles;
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

/** Slots and boot order as real firmware and a real guest see them. */
@Tag("guests")
class RealDevicesTest {
    private static final int CD_SECTOR = 2048;

    @Test
    void theRemainingDevicesKeepTheirAddressesThroughMigrationAndTakeover() throws Exception {
        try (var lab = new PairLab()) {
            var wish =
                    lab.spec()
                            .withBoot(PairLab.boot(lab.spec(), "belay.shell=10"))
                            .withSystem(GuestSystem.WINDOWS)
                            .withHardware(Hardware.LEGACY.withFlags(CpuFlags.HYPER_V));
            var nic = wish.nics().getFirst();
            var before =
                    wish.withDisks(List.of(PairLab.disk("old"), PairLab.disk("root")))
                            .withNics(
                                    List.of(
                                            new NicSpec(
                                                    "old", "52:54:00:00:00:01", Optional.empty()),
                                            nic));
            var spec = settle(wish.withNics(List.of(nic.withMac(""))), before);
            lab.becomes(spec, PairPurpose.MIGRATION);
            lab.start(lab.a, 1);
            lab.pair(lab.a, 1, lab.b, 2);
            lab.kill(lab.a, 1);
            QemuLab.get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1)));
            lab.becomes(spec, PairPurpose.LOCKSTEP);
            lab.pair(lab.b, 2, lab.a, 3);
            lab.qemu(lab.b, 2).destroyForcibly();
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            QemuLab.get(lab.a.hypervisor().pairs().goSolo(lab.right(3), lab.right(2)));

            lab.inGuest(
                    "cd /sys/bus/pci/devices && ls *:09.0/virtio*/block/vda && grep %s *:05.0/virtio*/net/eth0/address"
                            .formatted(nic.mac()));
        }
    }

    @ParameterizedTest
    @CsvSource({"BIOS, VIRTIO", "BIOS, SATA", "UEFI, SATA", "UEFI_SECURE, VIRTIO"})
    void aVmBootsOnceFromItsIsoAndThenFromItsReattachedDisk(
            Firmware firmware, DiskBus bus, @TempDir Path dir) throws Exception {
        try (var lab = new QemuLab(0)) {
            var root = disk(dir, "root", bus);
            var data = disk(dir, "data", bus);
            var vm =
                    VmSpec.of(new VmName("web"), 256)
                            .withFirmware(firmware)
                            .withDisks(List.of(data, root))
                            .withBootOrder(List.of("root"))
                            .withCdroms(List.of(new CdromSpec("rescue", Optional.of(iso(dir)))));
            var disks = new ArrayList<>(vm.disks());
            if (firmware == Firmware.UEFI_SECURE) {
                disks.add(DiskSpec.UEFI_VARIABLES);
            }
            var detached = settle(vm.withDisks(List.of(data)), vm);
            var spec =
                    settle(vm.withDisks(disks).withBootOrder(List.of()), detached)
                            .withBootOnce(Optional.of("rescue"));
            var right = lab.right("web", 1);
            var serial = ReplicaFiles.of(lab.settings.runDir(), right.vm(), right.epoch()).serial();
            boolean isBios = firmware == Firmware.BIOS;

            QemuLab.get(lab.hypervisor().replicas().start(right, spec, Past.NONE));
            assertThat(firstAttempt(serial, 0)).contains(isBios ? "rescue" : "DVD-ROM");

            var qmp = new PairQmp(right, () -> lab.hypervisor().qmp(right));
            qmp.run("stop");
            int seen = (int) Files.size(serial);
            qmp.run("system_reset");
            qmp.run("cont");
            var path = bus == DiskBus.SATA ? "Sata(0x1," : "Pci(0x9,";
            assertThat(firstAttempt(serial, seen)).contains(isBios ? "root" : path);
        }
    }

    private static VmSpec settle(VmSpec wish, VmSpec now) {
        return DeviceIdentity.settle(wish, now, number -> Addresses.mac(wish.name(), number));
    }

    /** UEFI cannot run the boot sectors, but names each device that it tries. */
    private static String firstAttempt(Path serial, int offset) {
        var attempt = Pattern.compile("(booted|BdsDxe:) [^\n]*\n");
        return await().atMost(Duration.ofMinutes(1))
                .until(
                        () ->
                                attempt.matcher(
                                                Files.readString(
                                                                serial, StandardCharsets.ISO_8859_1)
                                                        .substring(offset))
                                        .results()
                                        .findFirst(),
                        Optional::isPresent)
                .orElseThrow()
                .group();
    }

    /** Returns code that prints its name on the serial port and halts. */
    private static byte[] bootSector(String name) {
        var code = new StringBuilder("baf803"); // mov dx, 0x3f8
        // mov al, letter; out dx, al
        ("booted " + name + "\n")
                .chars()
                .forEach(letter -> code.append("b0%02xee".formatted(letter)));
        code.append("faf4"); // cli; hlt
        return ByteBuffer.allocate(512)
                .put(HexFormat.of().parseHex(code))
                .putShort(510, (short) 0x55aa)
                .array();
    }

    private static DiskSpec disk(Path dir, String name, DiskBus bus) throws IOException {
        var file = Files.write(dir.resolve(name), Arrays.copyOf(bootSector(name), 8 << 20));
        return new DiskSpec(
                name, DiskKind.MIRRORED, Optional.of(file.toString()), "raw", 0, false, bus);
    }

    /** Writes El Torito's boot record, catalog and image to sectors 17, 18 and 19. */
    private static String iso(Path dir) throws IOException {
        var iso =
                ByteBuffer.allocate(512 * CD_SECTOR)
                        .put(
                                17 * CD_SECTOR,
                                "\0CD001\1EL TORITO SPECIFICATION"
                                        .getBytes(StandardCharsets.US_ASCII))
                        .put(17 * CD_SECTOR + 0x47, (byte) 18)
                        .put(18 * CD_SECTOR, (byte) 1)
                        .put(
                                18 * CD_SECTOR + 28,
                                HexFormat.of().parseHex("aa5555aa880000000000040013"))
                        .put(19 * CD_SECTOR, bootSector("rescue"));
        return Files.write(dir.resolve("rescue.iso"), iso.array()).toString();
    }
}
