package dev.belay.foreign;

import static dev.belay.foreign.Samples.OVF;
import static dev.belay.foreign.Samples.PROXMOX;
import static dev.belay.foreign.Samples.SMALL;
import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.VMX;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.input.Addresses;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MappingTest {
    private static final Set<String> BRIDGES = Set.of("br0", "br1");
    private static final String LINUX = "name: web\nostype: l26\n";

    private static ImportOptions networks(String... flags) {
        return new ImportOptions(Optional.empty(), Optional.empty(), List.of(flags));
    }

    private static ImportOptions named(String name) {
        return new ImportOptions(Optional.of(name), Optional.empty(), List.of("br0"));
    }

    private static Mapping map(String description, String... flags) {
        return Mapping.of(only(description), networks(flags), BRIDGES);
    }

    private static String lines(int count, String format) {
        return IntStream.range(0, count)
                .mapToObj(k -> format.replace("#", String.valueOf(k)) + "\n")
                .collect(Collectors.joining());
    }

    @Test
    void theSpecificationHasTheHardwareOfTheSourceButNoInternalDisks() {
        var mapping = map(PROXMOX, "br0");
        var spec = mapping.spec();

        assertThat(spec.level()).isEqualTo(Level.RESTART);
        assertThat(spec.guestAgent()).isTrue();
        assertThat(spec.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(spec.hardware())
                .isEqualTo(Hardware.LEGACY.withTpm(Optional.of(true)).withUuid(Optional.of(UUID)));
        assertThat(spec.disks())
                .containsExactly(
                        disk("disk1", 1536, DiskBus.SATA),
                        disk("disk2", 512, DiskBus.VIRTIO),
                        disk("disk3", 2 << 20, DiskBus.VIRTIO));
        assertThat(mapping.disks())
                .extracting(Disk::id)
                .containsExactly("sata1", "scsi2", "scsi10");
    }

    private static DiskSpec disk(String name, int sizeMiB, DiskBus bus) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", sizeMiB, false, bus);
    }

    @Test
    void aVmWithoutATpmSaysSoAndAUuidOfZerosIsDropped() {
        assertThat(
                        map(LINUX + "smbios1: uuid=00000000-0000-0000-0000-000000000000")
                                .spec()
                                .hardware())
                .isEqualTo(Hardware.LEGACY.withTpm(Optional.of(false)));
    }

    @Test
    void sizesAreRoundedUpAndUnknownOnesAreZero() {
        assertThat(map(LINUX + "ide0: a:b,size=1025K\nide1: a:c").spec().disks())
                .extracting(DiskSpec::sizeMiB)
                .containsExactly(2, 0);
    }

    @Test
    void theSummarySaysWhatChanges() {
        assertThat(Mapping.of(only(SMALL.ovf()), networks("lan=br0:20"), BRIDGES).summary())
                .containsExactly(
                        "web-mail: Linux, BIOS, 1 CPU, 768 MiB",
                        "  disk1  1 GiB, was LSI SAS, now SATA",
                        "  nic1  52:54:00:aa:bb:cc on br0 VLAN 20, was vmxnet3, now e1000e");
    }

    @Test
    void windowsGetsItsOwnWarnings() {
        assertThat(String.join("\n", map(VMX, "br0").warnings()))
                .contains("BitLocker", "BOOTX64.EFI", "static IP", "boot from SATA", "timeZone")
                .contains("excludes level system", "'setup.iso'");
        assertThat(map(LINUX + "virtio0: a:b").warnings()).isEmpty();
    }

    @Test
    void aVmWithoutDisksGetsAWarning() {
        assertThat(map(LINUX).warnings()).singleElement().asString().contains("no disks");
    }

    @Test
    void windowsOnVirtioScsiGetsSataBecauseVirtioBlockNeedsAnotherDriver() {
        var disks = "scsihw: virtio-scsi-pci\nscsi0: a:b\nvirtio0: a:c";

        assertThat(map("name: web\nostype: win11\n" + disks).spec().disks())
                .extracting(DiskSpec::bus)
                .containsExactly(DiskBus.SATA, DiskBus.VIRTIO);
    }

    @Test
    void disksBeyondTheSixthSataPortBecomeVirtio() {
        var mapping = map(LINUX + lines(8, "scsi#: a:b#"));

        assertThat(mapping.spec().disks())
                .filteredOn(disk -> disk.bus() == DiskBus.VIRTIO)
                .extracting(DiskSpec::name)
                .containsExactly("disk7", "disk8");
        assertThat(mapping.warnings()).anyMatch(text -> text.contains("disk7, disk8"));
    }

    @Test
    void internalDisksCountAgainstTheLimit() {
        var sixteen = LINUX + lines(16, "virtio#: a:b#");

        assertThat(map(sixteen).disks()).hasSize(16);
        assertThat(refusal(() -> map(sixteen + "tpmstate0: a:t")))
                .contains("16 disks", "at most 15");
    }

    @Test
    void aVmBeyondALimitIsRefusedBeforeFlagsAreRequested() {
        assertThat(refusal(() -> map(lines(5, "net#: e1000"))))
                .contains("5 NICs")
                .doesNotContain("--");
        assertThat(refusal(() -> map("cores: 65"))).contains("65 CPUs");
        assertThat(refusal(() -> map("memory: 15"))).contains("15 MiB");
        assertThat(refusal(() -> map("memory: 4294967808"))).contains("4 TiB");
        assertThat(refusal(() -> map("ide0: a:b,size=65T"))).contains("65 TiB", "ide0");
    }

    @Test
    void namesAreMadeValid() {
        assertThat(map(VMX, "br0").spec().name().value()).isEqualTo("the-buro-server");
        assertThat(map(LINUX + "name: 2019_DC").spec().name().value()).isEqualTo("vm-2019-dc");
        assertThat(map(LINUX + "name: " + "abc ".repeat(20)).spec().name().value()).hasSize(39);
    }

    @Test
    void flagsOverrideTheNameAndTheSystem() {
        var options =
                new ImportOptions(Optional.of("new"), Optional.of(GuestSystem.WINDOWS), List.of());
        var spec = Mapping.of(only(LINUX), options, BRIDGES).spec();

        assertThat(spec.name().value()).isEqualTo("new");
        assertThat(spec.system()).isEqualTo(GuestSystem.WINDOWS);
        assertThat(refusal(() -> Mapping.of(only(LINUX), named("?"), BRIDGES)))
                .contains("--name '?'");
    }

    @Test
    void oneRefusalNamesAllMissingFlags() {
        assertThat(refusal(() -> map("net0: e1000,bridge=Bob's LAN")))
                .contains("unknown network", "'br0', 'br1'", "--name", "--system")
                .contains("--network 'Bob'\\''s LAN=BRIDGE'");
    }

    @Test
    void aFlagWithASourceWinsOverOneWithoutAndThatOverABridgeOfTheSameName() {
        var two = LINUX + "net0: e1000,bridge=br0,tag=5\nnet1: e1000,bridge=br1,tag=6";

        assertThat(map(two).spec().nics())
                .extracting(NicSpec::bridge, NicSpec::vlan)
                .containsExactly(tuple("br0", Optional.of(5)), tuple("br1", Optional.of(6)));
        assertThat(map(two, "br1", "br1=br0:7").spec().nics())
                .extracting(NicSpec::bridge, NicSpec::vlan)
                .containsExactly(tuple("br1", Optional.of(5)), tuple("br0", Optional.of(7)));
    }

    @Test
    void aSourceNetworkMayContainAnyPunctuation() {
        var mapping = map(VMX.replace("Office LAN", "a=b: c"), "a=b: c=br1:9", "br0");

        assertThat(mapping.spec().nics()).extracting(NicSpec::bridge).containsExactly("br1", "br0");
    }

    @Test
    void aVlanInAFlagEndsTheWarningAboutIt() {
        assertThat(map(VMX, "br0").warnings()).anyMatch(text -> text.contains("BRIDGE:VLAN"));
        assertThat(map(VMX, "br0:4").warnings()).noneMatch(text -> text.contains("BRIDGE:VLAN"));
    }

    @Test
    void aBridgeThatThisServerLacksGetsAWarning() {
        assertThat(map(VMX, "br9").warnings()).anyMatch(text -> text.contains("no bridge 'br9'"));
    }

    @Test
    void wrongNetworkFlagsAreRefused() {
        for (var flag : List.of("", "nat=", "br0:", "br0:0", "br0:4095", "br0:1:2", "br 0")) {
            assertThat(refusal(() -> map(VMX, flag))).contains("[SOURCE=]BRIDGE[:VLAN]");
        }
        assertThat(refusal(() -> map(VMX, "br0", "br1"))).contains("twice");
        assertThat(refusal(() -> map(VMX, "Ofice=br0"))).contains("'Ofice'", "'Office LAN', 'nat'");
    }

    @Test
    void missingMulticastAndRepeatedMacAddressesAreReplaced() {
        var name = new VmName("web");
        var nics =
                "net0: e1000\nnet1: e1000=01:00:5e:00:00:01\nnet2: e1000=02:00:00:00:00:01\nnet3: e1000=02:00:00:00:00:01";

        assertThat(map(LINUX + nics, "br0").spec().nics())
                .extracting(NicSpec::mac)
                .containsExactly(
                        Addresses.mac(name, 0),
                        Addresses.mac(name, 1),
                        "02:00:00:00:00:01",
                        Addresses.mac(name, 3));
    }

    @Test
    void withSeveralVmsTheNameIsAPrefixAndAFlagMayConcernOnlyOne() {
        var vms = Descriptions.read(OVF.getBytes(UTF_8));

        assertThat(Mapping.ofAll(vms, named("shop"), BRIDGES))
                .extracting(mapping -> mapping.spec().name().value())
                .containsExactly("shop-database", "shop-app");
        assertThat(Mapping.ofAll(vms, networks("NAT=br0", "Backend=br1"), BRIDGES))
                .extracting(mapping -> mapping.spec().nics().getFirst().bridge())
                .containsExactly("br1", "br0");
    }

    @Test
    void twoVmsOfTheSameNameAreRefused() {
        var vms = List.of(only(LINUX), only(LINUX + "name: WEB"));

        assertThat(refusal(() -> Mapping.ofAll(vms, networks(), BRIDGES))).contains("named 'web'");
    }
}
