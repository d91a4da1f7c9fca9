package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.MINIMAL_VM;
import static dev.belay.importer.SampleDescriptions.OVF;
import static dev.belay.importer.SampleDescriptions.PROXMOX_CONFIG;
import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.VMX;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.Disk;
import dev.belay.input.NicAddresses;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests how a VM from another hypervisor is mapped to a Belay specification. Flags are the import
 * command's options. Inline samples use the Proxmox format, in which "a:b" means volume b on
 * storage a.
 */
class VmMappingTest {
    private static final Set<String> BRIDGES = Set.of("br0", "br1");
    private static final String LINUX_CONFIG = "name: web\nostype: l26\n";

    private static ImportOptions optionsWithNetworks(String... networkFlags) {
        return new ImportOptions(Optional.empty(), Optional.empty(), List.of(networkFlags));
    }

    private static ImportOptions optionsWithName(String name) {
        return new ImportOptions(Optional.of(name), Optional.empty(), List.of("br0"));
    }

    private static VmMapping mapVm(String description, String... networkFlags) {
        return VmMapping.of(parseSingleVm(description), optionsWithNetworks(networkFlags), BRIDGES);
    }

    private static String numberedLines(int count, String format) {
        return IntStream.range(0, count)
                .mapToObj(i -> format.replace("#", String.valueOf(i)) + "\n")
                .collect(Collectors.joining());
    }

    @Test
    void mapsHardwareAndOmitsEfiAndTpmDisks() {
        var mapping = mapVm(PROXMOX_CONFIG, "br0");
        var spec = mapping.spec();

        assertThat(spec.level()).isEqualTo(ProtectionLevel.RESTART);
        assertThat(spec.guestAgent()).isTrue();
        assertThat(spec.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(spec.hardware())
                .isEqualTo(
                        Hardware.UNSPECIFIED
                                .withTpm(Optional.of(true))
                                .withUuid(Optional.of(UUID)));
        assertThat(spec.disks())
                .containsExactly(
                        disk("disk1", 1536, DiskBus.SATA),
                        disk("disk2", 512, DiskBus.VIRTIO),
                        disk("disk3", 2 << 20, DiskBus.VIRTIO));
        assertThat(mapping.sourceDisks())
                .extracting(Disk::id)
                .containsExactly("sata1", "scsi2", "scsi10");
    }

    private static DiskSpec disk(String name, int sizeMiB, DiskBus bus) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", sizeMiB, false, bus);
    }

    @Test
    void ignoresNilUuidAndDisablesTpmIfSourceHasNone() {
        assertThat(
                        mapVm(LINUX_CONFIG + "smbios1: uuid=00000000-0000-0000-0000-000000000000")
                                .spec()
                                .hardware())
                .isEqualTo(Hardware.UNSPECIFIED.withTpm(Optional.of(false)));
    }

    @Test
    void roundsSizesUpAndMapsUnknownSizeToZero() {
        assertThat(mapVm(LINUX_CONFIG + "ide0: a:b,size=1025K\nide1: a:c").spec().disks())
                .extracting(DiskSpec::sizeMiB)
                .containsExactly(2, 0);
    }

    @Test
    void summaryListsHardwareChanges() {
        assertThat(
                        VmMapping.of(
                                        parseSingleVm(MINIMAL_VM.ovf()),
                                        optionsWithNetworks("lan=br0:20"),
                                        BRIDGES)
                                .summary())
                .containsExactly(
                        "web-mail: Linux, BIOS, 1 CPU, 768 MiB",
                        "  disk1  1 GiB, was LSI SAS, now SATA",
                        "  nic1  52:54:00:aa:bb:cc on br0 VLAN 20, was vmxnet3, now e1000e");
    }

    @Test
    void addsWindowsSpecificWarnings() {
        assertThat(String.join("\n", mapVm(VMX, "br0").warnings()))
                .contains("BitLocker", "BOOTX64.EFI", "static IP", "boot from SATA", "timeZone")
                .contains("'setup.iso'");
        assertThat(mapVm(LINUX_CONFIG + "virtio0: a:b").warnings()).isEmpty();
    }

    @Test
    void warnsAboutVmWithoutDisks() {
        assertThat(mapVm(LINUX_CONFIG).warnings()).singleElement().asString().contains("no disks");
    }

    @Test
    void mapsVirtioScsiToSataForWindows() {
        var disks = "scsihw: virtio-scsi-pci\nscsi0: a:b\nvirtio0: a:c";

        assertThat(mapVm("name: web\nostype: win11\n" + disks).spec().disks())
                .extracting(DiskSpec::bus)
                .containsExactly(DiskBus.SATA, DiskBus.VIRTIO);
    }

    @Test
    void disksBeyondTheSixthSataPortBecomeVirtio() {
        var mapping = mapVm(LINUX_CONFIG + numberedLines(8, "scsi#: a:b#"));

        assertThat(mapping.spec().disks())
                .filteredOn(disk -> disk.bus() == DiskBus.VIRTIO)
                .extracting(DiskSpec::name)
                .containsExactly("disk7", "disk8");
        assertThat(mapping.warnings()).anyMatch(warning -> warning.contains("disk7, disk8"));
    }

    @Test
    void tpmStateCountsTowardDiskLimit() {
        var sixteenDisks = LINUX_CONFIG + numberedLines(16, "virtio#: a:b#");

        assertThat(mapVm(sixteenDisks).sourceDisks()).hasSize(16);
        assertThat(expectImportError(() -> mapVm(sixteenDisks + "tpmstate0: a:t")))
                .contains("16 disks", "at most 15");
    }

    @Test
    void reportsExceededLimitBeforeMissingFlags() {
        assertThat(expectImportError(() -> mapVm(numberedLines(5, "net#: e1000"))))
                .contains("5 NICs")
                .doesNotContain("--");
        assertThat(expectImportError(() -> mapVm("cores: 65"))).contains("65 CPUs");
        assertThat(expectImportError(() -> mapVm("memory: 15"))).contains("15 MiB");
        assertThat(expectImportError(() -> mapVm("memory: 4294967808"))).contains("4 TiB");
        assertThat(expectImportError(() -> mapVm("ide0: a:b,size=65T"))).contains("65 TiB", "ide0");
    }

    @Test
    void normalizesVmNames() {
        assertThat(mapVm(VMX, "br0").spec().name().value()).isEqualTo("the-buro-server");
        assertThat(mapVm(LINUX_CONFIG + "name: 2019_DC").spec().name().value())
                .isEqualTo("vm-2019-dc");
        assertThat(mapVm(LINUX_CONFIG + "name: " + "abc ".repeat(20)).spec().name().value())
                .hasSize(39);
    }

    @Test
    void flagsOverrideNameAndGuestOs() {
        var options =
                new ImportOptions(Optional.of("new"), Optional.of(GuestOs.WINDOWS), List.of());
        var spec = VmMapping.of(parseSingleVm(LINUX_CONFIG), options, BRIDGES).spec();

        assertThat(spec.name().value()).isEqualTo("new");
        assertThat(spec.guestOs()).isEqualTo(GuestOs.WINDOWS);
        assertThat(
                        expectImportError(() ->
                                VmMapping.of(
                                        parseSingleVm(LINUX_CONFIG),
                                        optionsWithName("?"),
                                        BRIDGES)))
                .contains("--name '?'");
    }

    @Test
    void listsAllMissingFlagsInSingleError() {
        assertThat(expectImportError(() -> mapVm("net0: e1000,bridge=Bob's LAN")))
                .contains("unknown network", "'br0', 'br1'", "--name", "--system")
                .contains("--network 'Bob'\\''s LAN=BRIDGE'");
    }

    @Test
    void perNetworkFlagOverridesDefaultFlagAndSourceBridge() {
        var twoNics = LINUX_CONFIG + "net0: e1000,bridge=br0,tag=5\nnet1: e1000,bridge=br1,tag=6";

        assertThat(mapVm(twoNics).spec().nics())
                .extracting(NicSpec::bridge, NicSpec::vlan)
                .containsExactly(tuple("br0", Optional.of(5)), tuple("br1", Optional.of(6)));
        assertThat(mapVm(twoNics, "br1", "br1=br0:7").spec().nics())
                .extracting(NicSpec::bridge, NicSpec::vlan)
                .containsExactly(tuple("br1", Optional.of(5)), tuple("br0", Optional.of(7)));
    }

    @Test
    void acceptsPunctuationInSourceNetworkName() {
        var mapping = mapVm(VMX.replace("Office LAN", "a=b: c"), "a=b: c=br1:9", "br0");

        assertThat(mapping.spec().nics()).extracting(NicSpec::bridge).containsExactly("br1", "br0");
    }

    @Test
    void omitsVlanWarningWhenFlagSpecifiesVlan() {
        assertThat(mapVm(VMX, "br0").warnings())
                .anyMatch(warning -> warning.contains("BRIDGE:VLAN"));
        assertThat(mapVm(VMX, "br0:4").warnings())
                .noneMatch(warning -> warning.contains("BRIDGE:VLAN"));
    }

    @Test
    void warnsAboutMissingBridge() {
        assertThat(mapVm(VMX, "br9").warnings())
                .anyMatch(warning -> warning.contains("no bridge 'br9'"));
    }

    @Test
    void rejectsInvalidNetworkFlags() {
        for (var flag : List.of("", "nat=", "br0:", "br0:0", "br0:4095", "br0:1:2", "br 0")) {
            assertThat(expectImportError(() -> mapVm(VMX, flag)))
                    .contains("[SOURCE=]BRIDGE[:VLAN]");
        }
        assertThat(expectImportError(() -> mapVm(VMX, "br0", "br1"))).contains("twice");
        assertThat(expectImportError(() -> mapVm(VMX, "Ofice=br0")))
                .contains("'Ofice'", "'Office LAN', 'nat'");
    }

    @Test
    void replacesAbsentOrMulticastOrDuplicateMacAddress() {
        var name = new VmName("web");
        var nics =
                "net0: e1000\nnet1: e1000=01:00:5e:00:00:01\nnet2: e1000=02:00:00:00:00:01\nnet3: e1000=02:00:00:00:00:01";

        assertThat(mapVm(LINUX_CONFIG + nics, "br0").spec().nics())
                .extracting(NicSpec::mac)
                .containsExactly(
                        NicAddresses.generateMac(name, 0),
                        NicAddresses.generateMac(name, 1),
                        "02:00:00:00:00:01",
                        NicAddresses.generateMac(name, 3));
    }

    @Test
    void appliesNamePrefixAndNetworkFlagsAcrossSeveralVms() {
        var vms = VmDescriptionParser.parse(OVF.getBytes(UTF_8));

        assertThat(VmMapping.ofAll(vms, optionsWithName("shop"), BRIDGES))
                .extracting(mapping -> mapping.spec().name().value())
                .containsExactly("shop-database", "shop-app");
        assertThat(VmMapping.ofAll(vms, optionsWithNetworks("NAT=br0", "Backend=br1"), BRIDGES))
                .extracting(mapping -> mapping.spec().nics().getFirst().bridge())
                .containsExactly("br1", "br0");
    }

    @Test
    void rejectsDuplicateVmNames() {
        var vms = List.of(parseSingleVm(LINUX_CONFIG), parseSingleVm(LINUX_CONFIG + "name: WEB"));

        assertThat(expectImportError(() -> VmMapping.ofAll(vms, optionsWithNetworks(), BRIDGES)))
                .contains("named 'web'");
    }
}
