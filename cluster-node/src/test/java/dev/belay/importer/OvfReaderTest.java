package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.GIB;
import static dev.belay.importer.SampleDescriptions.OVF;
import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.warnings;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.BlankDisk;
import dev.belay.importer.ForeignVm.Disk;
import dev.belay.importer.ForeignVm.Nic;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.NicModel;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class OvfReaderTest {
    private final List<ForeignVm> vms = VmDescriptionParser.parse(OVF.getBytes(UTF_8));
    private final ForeignVm databaseVm = vms.getFirst();
    private final ForeignVm appVm = vms.getLast();

    @Test
    void sortsVmsByStartupOrder() {
        assertThat(vms)
                .extracting(vm -> vm.name().orElseThrow())
                .containsExactly("Database", "app");
        var importOptions =
                new ImportOptions(Optional.empty(), Optional.of(GuestOs.LINUX), List.of("br0"));
        assertThat(VmMapping.ofAll(vms, importOptions, Set.of("br0")))
                .map(vm -> vm.spec().startAfter().toString())
                .containsExactly("[]", "[database]");
    }

    @Test
    void usesDefaultDeploymentConfiguration() {
        assertThat(databaseVm.cpus()).isEqualTo(2);
        assertThat(databaseVm.memoryMiB()).isEqualTo(6144);
    }

    @Test
    void usesFirstConfigurationWhenNoneIsDefault() {
        var ovfWithoutDefault = OVF.replace("ovf:default=\"true\"", "").getBytes(UTF_8);

        assertThat(VmDescriptionParser.parse(ovfWithoutDefault).getFirst().memoryMiB())
                .isEqualTo(2048);
    }

    @Test
    void readsCompressedDisksAndBlankDisks() {
        var file = new ForeignVm.ImageFile("db.vmdk.gz", Optional.of("vmdk"), true);

        assertThat(databaseVm.disks())
                .containsExactly(
                        new Disk("db", file, "PVSCSI", false, Optional.of(3 * GIB)),
                        new Disk(
                                "spool_1",
                                new BlankDisk(),
                                "PVSCSI",
                                false,
                                Optional.of(5_000_000_000L)));
    }

    @Test
    void readsVmwareExtensions() {
        assertThat(databaseVm.guestOs()).contains(GuestOs.WINDOWS);
        assertThat(databaseVm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(databaseVm.tpm()).isTrue();
        assertThat(warnings(databaseVm))
                .contains("'seed.iso'", "PCI", "--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void readsVirtualBoxExtensions() {
        assertThat(appVm.guestOs()).contains(GuestOs.LINUX);
        assertThat(appVm.memoryMiB()).isEqualTo(300);
        assertThat(appVm.firmware()).isEqualTo(Firmware.UEFI);
        assertThat(appVm.uuid()).contains(UUID);
        assertThat(appVm.nics())
                .extracting(Nic::mac, Nic::model)
                .containsExactly(tuple(Optional.of("08:00:27:00:00:02"), NicModel.RTL8139));
        assertThat(warnings(appVm)).doesNotContain("VLAN");
    }

    @Test
    void readsTypedElementsOfOlderOvfVersions() {
        var legacyOvf =
                OVF.replaceAll("<(\\w+Section)", "<Section xsi:type='ovf:$1_Type'")
                        .replaceAll("</\\w+Section>", "</Section>")
                        .replaceAll(
                                "<(VirtualSystem(Collection)?) ", "<Content xsi:type='$1_Type' ")
                        .replaceAll("</VirtualSystem(Collection)?>", "</Content>");

        assertThat(VmDescriptionParser.parse(legacyOvf.getBytes(UTF_8))).isEqualTo(vms);
    }

    @Test
    void rejectsUndeclaredDisksAndDeltaDisks() {
        assertThat(expectImportError(OVF.replace("fileRef=\"f2\"", "fileRef=\"f9\"")))
                .contains("file 'f9'");
        assertThat(expectImportError(OVF.replace("/disk/app", "/disk/lost")))
                .contains("disk 'lost'");
        assertThat(expectImportError(OVF.replace("capacity=\"4096\"", "parentRef=\"db\"")))
                .contains("changes");
    }

    private static ForeignVm parseVmWithTwoDisks(
            String secondDiskAttributes, String systemElements, String items) {
        return SampleDescriptions.parseSingleVm(
                """
                <Envelope>
                  <DiskSection><Disk diskId="a" capacity="1"/><Disk diskId="b" capacity="1" %s/></DiskSection>
                  <VirtualSystem>%s<VirtualHardwareSection>
                    <Item><ResourceType>4</ResourceType><VirtualQuantity>64</VirtualQuantity></Item>%s
                  </VirtualHardwareSection></VirtualSystem>
                </Envelope>
                """
                        .formatted(secondDiskAttributes, systemElements, items));
    }

    @Test
    void readsOvirtExtensions() {
        var vm =
                parseVmWithTwoDisks(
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
                .containsExactly(tuple(Optional.of("56:6f:00:00:00:07"), NicModel.VIRTIO));
    }

    @Test
    void readsXenCenterExtensions() {
        var items =
                """
                <Item><ResourceType>19</ResourceType><InstanceID>b</InstanceID><Connection>b,device=1</Connection></Item>
                <Item><ResourceType>19</ResourceType><InstanceID>a</InstanceID><Connection>a,device=0</Connection></Item>
                <VirtualSystemOtherConfigurationData Name="HVM_boot_params">
                  <Value>order=dc;firmware=uefi</Value>
                </VirtualSystemOtherConfigurationData>
                """;
        var vm = parseVmWithTwoDisks("", "", items);

        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI);
        assertThat(vm.disks()).extracting(Disk::id).containsExactly("a", "b");
        assertThat(parseVmWithTwoDisks("isBootable='true'", "", items).disks())
                .extracting(Disk::id)
                .containsExactly("b", "a");
    }

    @Test
    void rejectsInvalidDiskSizes() {
        assertThat(expectImportError(OVF.replace("${db.spool}", "${other}")))
                .contains("disk size", "${other}");
        assertThat(expectImportError(OVF.replace("10^9", "10^99"))).contains("unit", "10^99");
        assertThat(expectImportError(OVF.replace("10^9", "2^62"))).contains("disk size");
    }

    @Test
    void rejectsZeroOrTooManyVms() {
        assertThat(expectImportError("<Envelope/>")).contains("no VM");
        assertThat(expectImportError("<Envelope>" + "<VirtualSystem/>".repeat(51) + "</Envelope>"))
                .contains("50 VMs");
    }
}
