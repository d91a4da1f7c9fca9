package dev.belay.importer;

import static dev.belay.importer.TestVmDescriptions.xvaObject;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Provides sample VM descriptions (the configuration files of other hypervisors), and helpers that
 * parse them. Each sample uses most features of its format.
 */
final class SampleDescriptions {
    static final long GIB = 1L << 30;
    static final String UUID = "0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9";
    static final TestVmDescriptions MINIMAL_VM =
            new TestVmDescriptions(
                    "Web & \"Mail\"", 768, "52:54:00:aa:bb:cc", "lan", "web.vmdk", GIB);

    static final String VMX =
            """
            #!/usr/bin/vmware
            .encoding = "UTF-8"
            DisplayName = "The |22B|C3|BCro|22 server"
            guestOS = "windows2022srvNext-64"
            NUMVCPUS = 4
            memsize = "8192"
            firmware = "efi"
            uefi.secureBoot.enabled = "TRUE"
            vtpm.present = "TRUE"
            uuid.bios = "0a 1b 2c 3d 4e 5f 60 71-82 93 a4 b5 c6 d7 e8 f9"
            bios.hddOrder = "nvme0:0"
            scsi0.virtualDev = "lsisas1068"
            scsi0:10.present = "TRUE"
            scsi0:10.fileName = "logs-000002.vmdk"
            scsi0:2.present = "TRUE"
            scsi0:2.fileName = "data.vmdk"
            scsi0:2.sharing = "multi-writer"
            scsi0:3.present = "FALSE"
            scsi0:3.fileName = "removed.vmdk"
            scsi1.present = "FALSE"
            scsi1:0.present = "TRUE"
            nvme0:0.present = "true"
            nvme0:0.fileName = "system.vmdk"
            sata0:1.present = "TRUE"
            sata0:1.deviceType = "cdrom-image"
            sata0:1.fileName = "D:\\media\\setup.iso"
            ethernet1.present = "TRUE"
            ethernet1.connectionType = "nat"
            ethernet1.startConnected = "FALSE"
            ethernet0.present = "TRUE"
            ethernet0.virtualDev = "vmxnet3"
            ethernet0.networkName = "Office LAN"
            ethernet0.addressType = "static"
            ethernet0.address = "00:50:56:00:00:01"
            ethernet0.generatedAddress = "00:0c:29:00:00:02"
            serial0.present = "TRUE"
            serial0.fileType = "file"
            serial0.fileName = "console.log"
            pciPassthru0.present = "TRUE"
            checkpoint.vmState = "office.vmss"
            """;

    static final String PROXMOX_CONFIG =
            """
            #A note
            agent: enabled=1,fstrim_cloned_disks=1
            bios: ovmf
            boot: order=ide2;sata1;net0
            cores: 3
            efidisk0: tank:vm-7-disk-9,efitype=4m,pre-enrolled-keys=1,size=1M
            hostpci0: 0000:03:00.0,pcie=1
            ide0: tank:vm-7-cloudinit,media=cdrom
            ide2: local:iso/rescue.iso,media=cdrom
            memory: current=3072
            name: shop
            net0: virtio=BC:24:11:00:00:07,bridge=vmbr1,tag=30
            net1: model=e1000,macaddr=BC:24:11:00:00:08,bridge=vmbr0,trunks=5;6
            ostype: l26
            parent: before
            sata1: file=tank:vm-7-disk-1,size=1.5G
            scsi10: /dev/disk/by-id/wwn-7,size=2T
            scsi2: tank:vm-7-disk-0,size=512M
            scsihw: virtio-scsi-single
            smbios1: uuid=0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9
            sockets: 2
            tpmstate0: tank:vm-7-disk-8,size=4M,version=v2.0
            unused0: tank:vm-7-disk-5
            usb0: spice

            [before]
            memory: 1024
            virtio0: tank:vm-7-disk-6,size=1G
            """;

    static final String LIBVIRT_XML =
            """
            <domain type='kvm'>
              <name>ledger</name>
              <uuid>0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9</uuid>
              <memory unit='GB'>2</memory>
              <vcpu current='2'>8</vcpu>
              <os firmware='efi'>
                <type arch='x86_64'>hvm</type>
                <firmware><feature enabled='yes' name='enrolled-keys'/></firmware>
                <loader secure='yes' type='pflash'>/firmware/code.fd</loader>
              </os>
              <features><hyperv/></features>
              <devices>
                <controller type='scsi' index='1' model='virtio-scsi'/>
                <disk type='block'>
                  <source dev='/dev/vg/data'/><target dev='sda' bus='scsi'/>
                  <address controller='1'/><shareable/>
                </disk>
                <disk type='volume'><source pool='fast' volume='logs'/><target dev='hda'/></disk>
                <disk type='network'>
                  <source protocol='rbd' name='vms/cache'/><target dev='sdb' bus='sata'/>
                </disk>
                <disk type='file' device='disk'>
                  <driver type='qcow2'/><source file='/vms/ledger.img'/>
                  <target dev='vda' bus='virtio'/><boot order='2'/>
                </disk>
                <disk type='file' device='cdrom'><source file='/iso/tools.iso'/></disk>
                <interface type='bridge'>
                  <mac address='52:54:00:00:00:09'/><source bridge='br0'/><model type='e1000e'/>
                  <vlan><tag id='12'/></vlan>
                </interface>
                <interface type='network'>
                  <source network='wan'/><vlan trunk='yes'><tag id='13'/></vlan>
                </interface>
                <interface type='hostdev'/>
                <hostdev type='usb'/>
                <channel type='unix'><target name='org.qemu.guest_agent.0'/></channel>
                <tpm model='tpm-crb'/>
              </devices>
            </domain>
            """;

    static final String OVF =
            """
            <Envelope>
              <References>
                <File ovf:id="f1" ovf:href="db.vmdk.gz" ovf:compression="gzip"/>
                <File ovf:id="f2" ovf:href="app.img"/>
                <File ovf:id="f3" ovf:href="seed.iso"/>
              </References>
              <DiskSection>
                <Disk ovf:diskId="db" ovf:fileRef="f1" ovf:capacity="3"
                    ovf:capacityAllocationUnits="byte * 2^30" ovf:format="urn:vmdk"/>
                <Disk ovf:diskId="spool=1" ovf:capacity="${db.spool}"
                    ovf:capacityAllocationUnits="byte * 10^9"/>
                <Disk ovf:diskId="app" ovf:fileRef="f2" ovf:capacity="4096"/>
              </DiskSection>
              <DeploymentOptionSection>
                <Configuration ovf:id="tiny"/><Configuration ovf:id="big" ovf:default="true"/>
              </DeploymentOptionSection>
              <VirtualSystemCollection ovf:id="shop">
                <StartupSection>
                  <Item ovf:id="app" ovf:order="2"/><Item ovf:id="vm" ovf:order="1"/>
                </StartupSection>
                <ProductSection ovf:class="db">
                  <Property ovf:key="spool" ovf:value="1">
                    <Value ovf:configuration="tiny" ovf:value="2"/>
                    <Value ovf:configuration="big" ovf:value="5"/>
                  </Property>
                </ProductSection>
                <VirtualSystem ovf:id="app">
                  <OperatingSystemSection ovf:id="94"/>
                  <VirtualHardwareSection>
                    <System><VirtualSystemType>virtualbox-2.2</VirtualSystemType></System>
                    <Item>
                      <ResourceType>4</ResourceType><VirtualQuantity>300</VirtualQuantity>
                      <AllocationUnits>MegaBytes</AllocationUnits>
                    </Item>
                    <StorageItem>
                      <ResourceType>17</ResourceType><HostResource>/disk/app</HostResource>
                    </StorageItem>
                    <EthernetPortItem>
                      <ResourceType>10</ResourceType><ResourceSubType>PCNet32</ResourceSubType>
                      <Connection>NAT</Connection>
                    </EthernetPortItem>
                  </VirtualHardwareSection>
                  <vbox:Machine uuid="{0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9}">
                    <Hardware>
                      <Firmware type="EFI"/>
                      <Network>
                        <Adapter slot="0" MACAddress="080027000001"/>
                        <Adapter slot="1" enabled="true" MACAddress="080027000002"/>
                      </Network>
                    </Hardware>
                  </vbox:Machine>
                </VirtualSystem>
                <VirtualSystem ovf:id="vm">
                  <Name>Database</Name>
                  <OperatingSystemSection ovf:id="1" vmw:osType="windows2019srv_64Guest"/>
                  <vmw:BootOrderSection vmw:instanceId="5" vmw:type="disk"/>
                  <VirtualHardwareSection>
                    <Item><ResourceType>3</ResourceType><VirtualQuantity>2</VirtualQuantity></Item>
                    <Item ovf:bound="max">
                      <ResourceType>3</ResourceType><VirtualQuantity>16</VirtualQuantity>
                    </Item>
                    <Item>
                      <InstanceID>2</InstanceID><ResourceType>4</ResourceType>
                      <AllocationUnits>byte * 2^30</AllocationUnits><VirtualQuantity>1</VirtualQuantity>
                    </Item>
                    <Item ovf:configuration="huge big">
                      <InstanceID>2</InstanceID><VirtualQuantity>6</VirtualQuantity>
                    </Item>
                    <Item ovf:configuration="tiny">
                      <InstanceID>2</InstanceID><VirtualQuantity>2</VirtualQuantity>
                    </Item>
                    <Item>
                      <InstanceID>3</InstanceID><ResourceType>6</ResourceType>
                      <ResourceSubType>VirtualSCSI</ResourceSubType>
                    </Item>
                    <Item>
                      <InstanceID>4</InstanceID><ResourceType>17</ResourceType>
                      <Parent>3</Parent><HostResource>ovf:/disk/spool=1</HostResource>
                    </Item>
                    <Item>
                      <InstanceID>5</InstanceID><ResourceType>17</ResourceType>
                      <Parent>3</Parent><HostResource>ovf:/disk/db</HostResource>
                    </Item>
                    <Item><ResourceType>15</ResourceType><HostResource>ovf:/file/f3</HostResource></Item>
                    <Item><ResourceType>10</ResourceType><Connection>Backend</Connection></Item>
                    <Item><ResourceSubType>vmware.vtpm</ResourceSubType></Item>
                    <Item><ResourceSubType>vmware.pci.passthrough</ResourceSubType></Item>
                    <vmw:Config vmw:key="firmware" vmw:value="efi"/>
                    <vmw:Config vmw:key="bootOptions.efiSecureBootEnabled" vmw:value="true"/>
                  </VirtualHardwareSection>
                </VirtualSystem>
              </VirtualSystemCollection>
            </Envelope>
            """;

    private SampleDescriptions() {}

    /** Returns the settings of a generation 2 VM with two SCSI controllers and a checkpoint. */
    static Map<String, Object> hyperVSettings() {
        var settings = MINIMAL_VM.hyperVSettings();
        settings.keySet().removeIf(path -> path.contains("controller0"));
        var biosPrefix = "_ac6b8dc1-3257-4a70-b1b2-a9c9215659ad_/";
        settings.put("properties/subtype", 1);
        settings.put("security/settings/tpm_enabled", true);
        settings.put("settings/memory/bank/limit", 1048576);
        settings.put("settings/memory/bank/dynamic_memory_enabled", true);
        settings.put(biosPrefix + "secure_boot_enabled", true);
        settings.put(biosPrefix + "bios_guid", "{0A1B2C3D-4E5F-6071-8293-A4B5C6D7E8F9}");
        settings.put("manifest/vdev001/instance", "bb");
        settings.put("manifest/vdev002/instance", "aa");
        addDrive(settings, "_bb_/controller0/drive10/", "VHD", "C:\\VMs\\data.vhdx");
        addDrive(settings, "_bb_/controller0/drive2/", "VHD", "C:\\VMs\\system_1.avhdx");
        addDrive(settings, "_bb_/controller0/drive3/", "ISO", "C:\\Media\\setup.iso");
        addDrive(settings, "_aa_/controller0/drive0/", "VHD", "E:\\logs.vhdx");
        settings.put(
                "_11111111-2222-3333-4444-555555555555_/Connection/Feature_952C5004-4465-451C-8CB8-FA9AB382B773/Flags",
                0);
        return settings;
    }

    private static void addDrive(
            Map<String, Object> settings, String keyPrefix, String type, String path) {
        settings.put(keyPrefix + "type", type);
        settings.put(keyPrefix + "pathname", path);
    }

    /**
     * Returns the {@code ova.xml} of a XenServer export. The given fields override the VM's
     * defaults.
     */
    static byte[] xvaDescription(Map<String, Object> overrides) {
        var vmFields = new HashMap<String, Object>();
        vmFields.put("name_label", "Files");
        vmFields.put("uuid", UUID);
        vmFields.put("HVM_boot_policy", "BIOS order");
        vmFields.put("HVM_boot_params", Map.of("firmware", "uefi"));
        vmFields.put("platform", Map.of("secureboot", "true", "viridian", "true"));
        vmFields.put("VCPUs_at_startup", 2);
        vmFields.put("VCPUs_max", 4);
        vmFields.put("memory_static_max", 2 * GIB);
        vmFields.put("VBDs", List.of("Ref:10", "Ref:11", "Ref:12", "Ref:13"));
        vmFields.put("VIFs", List.of("Ref:31", "Ref:30"));
        vmFields.put("VTPMs", List.of("Ref:40"));
        vmFields.putAll(overrides);
        return TestVmDescriptions.ovaXml(
                List.of(
                        xvaObject(
                                "VM",
                                "Ref:0",
                                Map.of("is_a_snapshot", true, "is_a_template", true)),
                        xvaObject("VM", "Ref:1", vmFields),
                        xvaObject(
                                "VM_guest_metrics",
                                "Ref:2",
                                Map.of("os_version", Map.of("distro", "ubuntu"))),
                        virtualBlockDevice("Ref:10", "Disk", 10, false, "Ref:20"),
                        virtualBlockDevice("Ref:11", "Disk", 2, false, "Ref:21"),
                        virtualBlockDevice("Ref:12", "CD", 3, true, "Ref:22"),
                        virtualBlockDevice("Ref:13", "Disk", 4, true, "Ref:23"),
                        virtualBlockDevice("Ref:14", "Disk", 5, false, "../Ref:24"),
                        xvaObject("VDI", "Ref:20", Map.of("virtual_size", GIB)),
                        xvaObject(
                                "VDI", "Ref:21", Map.of("virtual_size", 2 * GIB, "sharable", true)),
                        xvaObject("VDI", "Ref:22", Map.of("name_label", "guest-tools.iso")),
                        xvaObject("VDI", "Ref:23", Map.of("virtual_size", 3 * GIB)),
                        xvaObject("VDI", "../Ref:24", Map.of("virtual_size", GIB)),
                        xvaObject(
                                "VIF",
                                "Ref:30",
                                Map.of(
                                        "device",
                                        0,
                                        "MAC",
                                        "6a:00:00:00:00:01",
                                        "network",
                                        "Ref:32")),
                        xvaObject(
                                "VIF", "Ref:31", Map.of("device", 1, "network", "OpaqueRef:NULL")),
                        xvaObject("network", "Ref:32", Map.of("name_label", "Pool network 0"))));
    }

    private static Map<String, Object> virtualBlockDevice(
            String id, String type, int position, boolean bootable, String vdi) {
        return xvaObject(
                "VBD",
                id,
                Map.of("type", type, "userdevice", position, "bootable", bootable, "VDI", vdi));
    }

    static ForeignVm parseSingleVm(byte[] content) {
        var vms = VmDescriptionParser.parse(content);
        assertThat(vms).hasSize(1);
        return vms.getFirst();
    }

    static ForeignVm parseSingleVm(String text) {
        return parseSingleVm(text.getBytes(UTF_8));
    }

    static String warnings(ForeignVm vm) {
        return String.join("\n", vm.warnings());
    }

    /** Runs the action, expects an {@link ImportException}, and returns its message and remedy. */
    static String expectImportError(Runnable action) {
        try {
            action.run();
        } catch (ImportException e) {
            return e.getMessage() + " " + e.remedy();
        }
        throw new AssertionError("Expected an ImportException");
    }

    static String expectImportError(byte[] content) {
        return expectImportError(() -> VmDescriptionParser.parse(content));
    }

    static String expectImportError(String text) {
        return expectImportError(text.getBytes(UTF_8));
    }
}
