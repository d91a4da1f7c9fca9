package dev.belay.importer;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Generates the configuration of a Linux VM in the formats of other hypervisors. The VM has one
 * CPU, one disk and one NIC.
 *
 * @param diskFile the disk's path as it appears in the configuration; its extension determines the
 *     declared disk format
 */
public record TestVmDescriptions(
        String name,
        int memoryMiB,
        String mac,
        String network,
        String diskFile,
        long diskBytes,
        boolean uefi) {
    /** The archive directory that holds the disk's chunks in an XVA export. */
    public static final String XVA_DISK_REF = "Ref:7";

    public TestVmDescriptions(
            String name,
            int memoryMiB,
            String mac,
            String network,
            String diskFile,
            long diskBytes) {
        this(name, memoryMiB, mac, network, diskFile, diskBytes, false);
    }

    /**
     * Returns an OVF descriptor with the disk {@code vmdisk1}. If the disk's file name ends with
     * {@code .gz}, the descriptor declares gzip compression.
     */
    public byte[] ovf() {
        var format =
                diskFormat().equals("vmdk")
                        ? "http://www.vmware.com/interfaces/specifications/vmdk.html#streamOptimized"
                        : "urn:format:" + diskFormat();
        return """
        <?xml version="1.0" encoding="UTF-8"?>
        <Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1"
            xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
            xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData">
          <References><File ovf:id="file1" ovf:href="%s"%s/></References>
          <DiskSection>
            <Disk ovf:diskId="vmdisk1" ovf:fileRef="file1" ovf:capacity="%d" ovf:format="%s"/>
          </DiskSection>
          <VirtualSystem ovf:id="vm">
            <Name>%s</Name>
            <OperatingSystemSection ovf:id="96"/>
            <VirtualHardwareSection>
              <Item>
                <rasd:InstanceID>1</rasd:InstanceID>
                <rasd:ResourceType>3</rasd:ResourceType>
                <rasd:VirtualQuantity>1</rasd:VirtualQuantity>
              </Item>
              <Item>
                <rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits>
                <rasd:InstanceID>2</rasd:InstanceID>
                <rasd:ResourceType>4</rasd:ResourceType>
                <rasd:VirtualQuantity>%d</rasd:VirtualQuantity>
              </Item>
              <Item>
                <rasd:InstanceID>3</rasd:InstanceID>
                <rasd:ResourceSubType>lsilogicsas</rasd:ResourceSubType>
                <rasd:ResourceType>6</rasd:ResourceType>
              </Item>
              <Item>
                <rasd:HostResource>ovf:/disk/vmdisk1</rasd:HostResource>
                <rasd:InstanceID>4</rasd:InstanceID>
                <rasd:Parent>3</rasd:Parent>
                <rasd:ResourceType>17</rasd:ResourceType>
              </Item>
              <Item>
                <rasd:Address>%s</rasd:Address>
                <rasd:Connection>%s</rasd:Connection>
                <rasd:InstanceID>5</rasd:InstanceID>
                <rasd:ResourceSubType>VmxNet3</rasd:ResourceSubType>
                <rasd:ResourceType>10</rasd:ResourceType>
              </Item>
              <Config key="firmware" value="%s"/>
            </VirtualHardwareSection>
          </VirtualSystem>
        </Envelope>
        """
                .formatted(
                        escapeXml(diskFile),
                        diskFile.endsWith(".gz") ? " ovf:compression=\"gzip\"" : "",
                        diskBytes,
                        format,
                        escapeXml(name),
                        memoryMiB,
                        mac,
                        escapeXml(network),
                        uefi ? "efi" : "bios")
                .getBytes(UTF_8);
    }

    /** Returns a VMware configuration with the disk {@code scsi0:0}. */
    public byte[] vmx() {
        return """
        .encoding = "UTF-8"
        config.version = "8"
        displayName = "%s"
        guestOS = "debian12-64"
        memSize = "%d"
        scsi0.present = "TRUE"
        scsi0.virtualDev = "pvscsi"
        scsi0:0.present = "TRUE"
        scsi0:0.fileName = "%s"
        ethernet0.present = "TRUE"
        ethernet0.virtualDev = "vmxnet3"
        ethernet0.addressType = "static"
        ethernet0.address = "%s"
        ethernet0.networkName = "%s"
        firmware = "%s"
        """
                .formatted(
                        escapeVmx(name),
                        memoryMiB,
                        escapeVmx(diskFile),
                        mac,
                        escapeVmx(network),
                        uefi ? "efi" : "bios")
                .getBytes(UTF_8);
    }

    /**
     * Returns a binary Hyper-V configuration with the disk {@code ide0:0}. Hyper-V does not record
     * the guest OS.
     */
    public byte[] vmcx() {
        return VmcxWriter.write(hyperVSettings());
    }

    /** Returns the same configuration as {@link #vmcx} in the older XML format. */
    public byte[] hyperVXml() {
        return hyperVXml(hyperVSettings());
    }

    /**
     * Returns a Proxmox configuration with the disk {@code virtio0}. An absolute disk path is
     * declared as a file, and a relative path as a storage volume.
     */
    public byte[] proxmox() {
        return """
        bios: %s
        boot: order=virtio0
        memory: %d
        name: %s
        net0: virtio=%s,bridge=%s
        ostype: l26
        virtio0: %s,size=%d
        """
                .formatted(
                        uefi ? "ovmf" : "seabios",
                        memoryMiB,
                        name,
                        mac,
                        network,
                        diskFile.startsWith("/") ? diskFile : "local:100/" + diskFile,
                        diskBytes)
                .getBytes(UTF_8);
    }

    /** Returns a libvirt domain with the disk {@code vda}. */
    public byte[] libvirt() {
        return """
        <domain type="kvm">
          <name>%s</name>
          <metadata>
            <libosinfo:libosinfo xmlns:libosinfo="http://libosinfo.org/xmlns/libvirt/domain/1.0">
              <libosinfo:os id="http://debian.org/debian/13"/>
            </libosinfo:libosinfo>
          </metadata>
          <memory unit="MiB">%d</memory>
          <os%s><type arch="x86_64">hvm</type></os>
          <devices>
            <disk type="file" device="disk">
              <driver name="qemu" type="%s"/>
              <source file="%s"/>
              <target dev="vda" bus="virtio"/>
            </disk>
            <interface type="bridge">
              <mac address="%s"/>
              <source bridge="%s"/>
              <model type="virtio"/>
            </interface>
          </devices>
        </domain>
        """
                .formatted(
                        escapeXml(name),
                        memoryMiB,
                        uefi ? " firmware=\"efi\"" : "",
                        diskFormat(),
                        escapeXml(diskFile),
                        mac,
                        escapeXml(network))
                .getBytes(UTF_8);
    }

    /** Returns the {@code ova.xml} of an XVA export with the disk {@code xvda}. */
    public byte[] xva() {
        return ovaXml(
                List.of(
                        xvaObject(
                                "VM",
                                "Ref:1",
                                Map.of(
                                        "name_label",
                                        name,
                                        "HVM_boot_params",
                                        Map.of("firmware", uefi ? "uefi" : "bios"),
                                        "domain_type",
                                        "hvm",
                                        "is_a_snapshot",
                                        false,
                                        "VCPUs_at_startup",
                                        1,
                                        "memory_static_max",
                                        (long) memoryMiB << 20,
                                        "other_config",
                                        Map.of("base_template_name", "Debian 13"),
                                        "VBDs",
                                        List.of("Ref:6"),
                                        "VIFs",
                                        List.of("Ref:2"))),
                        xvaObject(
                                "VBD",
                                "Ref:6",
                                Map.of("VDI", XVA_DISK_REF, "userdevice", 0, "type", "Disk")),
                        xvaObject(
                                "VIF",
                                "Ref:2",
                                Map.of("device", 0, "MAC", mac, "network", "Ref:3")),
                        xvaObject("network", "Ref:3", Map.of("name_label", network)),
                        xvaObject("VDI", XVA_DISK_REF, Map.of("virtual_size", diskBytes))));
    }

    /** Returns a mutable map of the Hyper-V settings, keyed by path. */
    Map<String, Object> hyperVSettings() {
        var drivePrefix = "_83f8638b-8dca-4152-9eda-2ca8b33039b4_/controller0/drive0/";
        var nicPrefix = "_11111111-2222-3333-4444-555555555555_/";
        return new TreeMap<>(
                Map.of(
                        "properties/name",
                        name,
                        "properties/subtype",
                        uefi ? 1 : 0,
                        "settings/processors/count",
                        1,
                        "settings/memory/bank/size",
                        memoryMiB,
                        drivePrefix + "type",
                        "VHD",
                        drivePrefix + "pathname",
                        diskFile,
                        nicPrefix + "MacAddress",
                        mac.replace(':', '-').toUpperCase(Locale.ROOT),
                        nicPrefix + "Connection/AltSwitchName",
                        network));
    }

    static byte[] hyperVXml(Map<String, Object> settings) {
        var prolog = "\ufeff<?xml version=\"1.0\" encoding=\"UTF-16\" standalone=\"yes\"?>\r\n";
        return (prolog + toXmlElement("configuration", settings)).getBytes(UTF_16LE);
    }

    private static String toXmlElement(String tag, Map<String, Object> settings) {
        var content = new StringBuilder();
        var children = new TreeMap<String, Map<String, Object>>();
        settings.forEach((path, value) -> {
            var parts = path.split("/", 2);
            if (parts.length == 1) {
                content.append(
                        "<%1$s>%2$s</%1$s>\r\n".formatted(path, escapeXml(value.toString())));
            } else {
                children.computeIfAbsent(parts[0], _ -> new TreeMap<>()).put(parts[1], value);
            }
        });
        children.forEach(
                (child, childSettings) -> content.append(toXmlElement(child, childSettings)));
        return "<%1$s>\r\n%2$s</%1$s>\r\n".formatted(tag, content);
    }

    static Map<String, Object> xvaObject(String type, String id, Map<String, ?> fields) {
        return Map.of("class", type, "id", id, "snapshot", fields);
    }

    static byte[] ovaXml(List<Map<String, Object>> objects) {
        return toXmlRpc(Map.of("version", Map.of("export_vsn", 2), "objects", objects))
                .getBytes(UTF_8);
    }

    private static String toXmlRpc(Object value) {
        var text = new StringBuilder("<value>");
        switch (value) {
            case Map<?, ?> members -> {
                text.append("<struct>");
                // Sorting keeps the bytes the same in every run.
                new TreeMap<Object, Object>(members)
                        .forEach((key, member) ->
                                text.append(
                                        "<member><name>%s</name>%s</member>\n"
                                                .formatted(key, toXmlRpc(member))));
                text.append("</struct>");
            }
            case List<?> items -> {
                text.append("<array><data>");
                items.forEach(item -> text.append(toXmlRpc(item)));
                text.append("</data></array>");
            }
            case Boolean flag -> text.append("<boolean>").append(flag ? 1 : 0).append("</boolean>");
            default -> text.append(escapeXml(value.toString()));
        }
        return text.append("</value>").toString();
    }

    private String diskFormat() {
        var extension = DescriptionValues.extension(diskFile.replaceFirst("\\.gz$", ""));
        return List.of("qcow2", "vmdk", "vhdx", "vhd").contains(extension) ? extension : "raw";
    }

    private static String escapeXml(String text) {
        return text.replace("&", "&amp;").replace("<", "&lt;").replace("\"", "&quot;");
    }

    private static String escapeVmx(String text) {
        return text.replace("|", "|7C").replace("\"", "|22");
    }
}
