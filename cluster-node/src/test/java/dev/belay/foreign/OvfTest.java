package dev.belay.foreign;

import static dev.belay.foreign.Samples.GIB;
import static dev.belay.foreign.Samples.OVF;
import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Blank;
import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.foreign.ForeignVm.Nic;
import dev.belay.model.CardModel;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class OvfTest {
    private final List<ForeignVm> vms = Descriptions.read(OVF.getBytes(UTF_8));
    private final ForeignVm database = vms.getFirst();
    private final ForeignVm app = vms.getLast();

    @Test
    void severalVmsComeInTheirStartOrder() {
        assertThat(vms)
                .extracting(vm -> vm.name().orElseThrow())
                .containsExactly("Database", "app");
        var options =
                new ImportOptions(Optional.empty(), Optional.of(GuestSystem.LINUX), List.of("br0"));
        assertThat(Mapping.ofAll(vms, options, Set.of("br0")))
                .map(vm -> vm.spec().after().toString())
                .containsExactly("[]", "[database]");
    }

    @Test
    void onlyTheDefaultConfigurationCounts() {
        assertThat(database.cpus()).isEqualTo(2);
        assertThat(database.memoryMiB()).isEqualTo(6144);
    }

    @Test
    void withoutADefaultTheFirstConfigurationCounts() {
        var content = OVF.replace("ovf:default=\"true\"", "").getBytes(UTF_8);

        assertThat(Descriptions.read(content).getFirst().memoryMiB()).isEqualTo(2048);
    }

    @Test
    void disksMayBeCompressedOrEmptyAndTheirSizeMayBeAProperty() {
        var file = new ForeignVm.File("db.vmdk.gz", Optional.of("vmdk"), true);

        assertThat(database.disks())
                .containsExactly(
                        new Disk("db", file, "PVSCSI", false, Optional.of(3 * GIB)),
                        new Disk(
                                "spool_1",
                                new Blank(),
                                "PVSCSI",
                                false,
                                Optional.of(5_000_000_000L)));
    }

    @Test
    void theExtensionsOfVmwareAreRead() {
        assertThat(database.system()).contains(GuestSystem.WINDOWS);
        assertThat(database.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(database.tpm()).isTrue();
        assertThat(warnings(database))
                .contains("'seed.iso'", "PCI", "--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void theExtensionsOfVirtualBoxAreRead() {
        assertThat(app.system()).contains(GuestSystem.LINUX);
        assertThat(app.memoryMiB()).isEqualTo(300);
        assertThat(app.firmware()).isEqualTo(Firmware.UEFI);
        assertThat(app.uuid()).contains(UUID);
        assertThat(app.nics())
                .extracting(Nic::mac, Nic::model)
                .containsExactly(tuple(Optional.of("08:00:27:00:00:02"), CardModel.RTL8139));
        assertThat(warnings(app)).doesNotContain("VLAN");
    }

    @Test
    void theTypedElementsOfOlderVersionsAreRead() {
        var older =
                OVF.replaceAll("<(\\w+Section)", "<Section xsi:type='ovf:$1_Type'")
                        .replaceAll("</\\w+Section>", "</Section>")
                        .replaceAll(
                                "<(VirtualSystem(Collection)?) ", "<Content xsi:type='$1_Type' ")
                        .replaceAll("</VirtualSystem(Collection)?>", "</Content>");

        assertThat(Descriptions.read(older.getBytes(UTF_8))).isEqualTo(vms);
    }

    @Test
    void aDiskThatCannotBeReadInFullIsRefused() {
        assertThat(refusal(OVF.replace("fileRef=\"f2\"", "fileRef=\"f9\""))).contains("file 'f9'");
        assertThat(refusal(OVF.replace("/disk/app", "/disk/lost"))).contains("disk 'lost'");
        assertThat(refusal(OVF.replace("capacity=\"4096\"", "parentRef=\"db\"")))
                .contains("changes");
    }

    private static ForeignVm withTwoDisks(String second, String system, String items) {
        return Samples.only(
                """
                <Envelope>
                  <DiskSection><Disk diskId="a" capacity="1"/><Disk diskId="b" capacity="1" %s/></DiskSection>
                  <VirtualSystem>%s<VirtualHardwareSection>
                    <Item><ResourceType>4</ResourceType><VirtualQuantity>64</VirtualQuantity></Item>%s
                  </VirtualHardwareSection></VirtualSystem>
                </Envelope>
                """
                        .formatted(second, system, items));
    }

    @Test
    void theExtensionsOfOvirtAreRead() {
        var vm =
                withTwoDisks(
                        "boot='true' disk-interface='VirtIO'",
                        "<BiosType>2</BiosType>",
                        """
                        <Item><ResourceType>17</ResourceType><HostResource>ovf:disk/a</HostResource></Item>
                        <Item><ResourceType>17</ResourceType><HostResource>ovf:disk/b</HostResource></Item>
                        <Item>
                          <ResourceType>10</ResourceType><ResourceSubType>3</ResourceSubType>
                          <MACAddress>56:6f:00:00:00:07</MACAddress><Address>{type=pci}</Address>
                        </Item>
                        """);

        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI);
        assertThat(vm.disks())
                .extracting(Disk::id, Disk::virtio)
                .containsExactly(tuple("b", true), tuple("a", false));
        assertThat(vm.nics())
                .extracting(Nic::mac, Nic::model)
                .containsExactly(tuple(Optional.of("56:6f:00:00:00:07"), CardModel.VIRTIO));
    }

    @Test
    void theExtensionsOfXenCenterAreRead() {
        var items =
                """
                <Item><ResourceType>19</ResourceType><InstanceID>b</InstanceID><Connection>b,device=1</Connection></Item>
                <Item><ResourceType>19</ResourceType><InstanceID>a</InstanceID><Connection>a,device=0</Connection></Item>
                <VirtualSystemOtherConfigurationData Name="HVM_boot_params">
                  <Value>order=dc;firmware=uefi</Value>
                </VirtualSystemOtherConfigurationData>
                """;
        var vm = withTwoDisks("", "", items);

        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI);
        assertThat(vm.disks()).extracting(Disk::id).containsExactly("a", "b");
        assertThat(withTwoDisks("isBootable='true'", "", items).disks())
                .extracting(Disk::id)
                .containsExactly("b", "a");
    }

    @Test
    void invalidSizesAreRefused() {
        assertThat(refusal(OVF.replace("${db.spool}", "${other}")))
                .contains("disk size", "${other}");
        assertThat(refusal(OVF.replace("10^9", "10^99"))).contains("unit", "10^99");
        assertThat(refusal(OVF.replace("10^9", "2^62"))).contains("disk size");
    }

    @Test
    void theNumberOfVmsIsLimited() {
        assertThat(refusal("<Envelope/>")).contains("no VM");
        assertThat(refusal("<Envelope>" + "<VirtualSystem/>".repeat(51) + "</Envelope>"))
                .contains("50 VMs");
    }
}
