package dev.belay.qemu.libvirt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.http.Json;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.TestProgram;
import dev.belay.qemu.host.TestSettings;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A start definition is the domain XML as Belay rewrites it for one start of the VM. */
class DomainDefinitionTest {
    private static final String XML =
            """
            <domain type='kvm'><name>Web &amp; DB</name><uuid>be1a9000-0000-4000-8000-000000000004</uuid>
              <memory unit='KiB'>2097152</memory><vcpu>2</vcpu><cpu mode='host-passthrough'/>
              <os firmware='efi'><type arch='x86_64' machine='pc-q35-7.2'>hvm</type></os>
              <devices>
                <disk type='file' device='disk'><driver type='qcow2' cache='none' io='native'/><source file='/srv/a &amp; b.qcow2'/>
                  <target dev='sda' bus='scsi'/><address type='drive' controller='0' bus='0' target='0' unit='3'/></disk>
                <interface type='network'><mac address='52:54:00:00:00:01'/><source network='lan'/><model type='e1000e'/></interface>
                <graphics type='vnc' passwd='s3cret'/>%s
              </devices>
            </domain>
            """;

    private static VmSpec parseSpec(String xml) {
        return new DomainDefinition(xml)
                .toSpec(
                        new VmName("web"),
                        network ->
                                "<network><forward mode='%s'/><bridge name='br7'/></network>"
                                        .formatted(network.equals("lan") ? "bridge" : "nat"));
    }

    @Test
    void specDescribesVmWithoutExposingPassword() {
        var spec = parseSpec(XML.formatted(""));
        assertThat(spec.memoryMiB()).isEqualTo(2048);
        assertThat(spec.nics().getFirst().bridge()).isEqualTo("br7");
        assertThat(spec.files())
                .containsExactly(
                        "/srv/a & b.qcow2", "/var/lib/libvirt/qemu/nvram/Web & DB_VARS.fd");
        assertThat(spec + Json.serialize(spec)).contains("Web & DB").doesNotContain("s3cret");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            textBlock =
                    """
                    <hostdev type='pci'/> | passed-through pci
                    <filesystem/> | NFS or SMB
                    <interface type='network'><source network='default'/></interface> | NAT
                    <interface type='direct'/> | macvtap
                    <interface type='bridge'><source bridge='b'/><filterref/></interface> | filterref
                    <disk type='network' device='disk'/> | type network
                    <disk type='file' device='disk'><shareable/></disk> | shareable
                    <disk type='file' device='disk'><source><encryption/></source></disk> | encryption
                    <disk type='block' device='lun'><source dev='/dev/sdb'/></disk> | passed-through
                    <tpm><backend type='passthrough'/></tpm> | emulated, unencrypted TPM
                    <serial type='tcp'/> | type tcp
                    <future/> | <future>
                    """)
    void rejectsDevicesThatCannotFailOver(String device, String reason) {
        assertThatThrownBy(() -> parseSpec(XML.formatted(device))).hasMessageContaining(reason);
    }

    @Test
    void rejectsXenHvmAndOversizedXmlAndDoctype() {
        assertThatThrownBy(() -> parseSpec(XML.replace("'kvm'", "'xen'")))
                .hasMessageContaining("HVM");
        assertThatThrownBy(() -> parseSpec(XML.formatted(" ".repeat(DomainDefinition.MAX_BYTES))))
                .hasMessageContaining("32 KiB");
        assertThatThrownBy(() -> parseSpec("<!DOCTYPE domain>" + XML))
                .hasMessageContaining("DOCTYPE");
    }

    @Test
    void startDefinitionKeepsDiskIdButOmitsFile() {
        assertThat(
                        new StartDefinition(
                                        parseSpec(XML.formatted("")),
                                        StartDirectory.withRandomName())
                                .forQemu(List.of("tap0"), List.of())
                                .toXml())
                .contains("drive-scsi0-0-0-3", "tap0")
                .doesNotContain("b.qcow2", "native");
    }

    @Test
    void startDefinitionUsesQmpOptionInsteadOfMonOption() {
        assertThat(
                        new StartDefinition(
                                        parseSpec(XML.formatted("")),
                                        StartDirectory.withRandomName())
                                .forQemu(List.of("tap0"), List.of())
                                .toXml())
                .containsSubsequence("-qmp", "chardev:qmp0")
                .doesNotContain("-mon");
    }

    @Test
    void escapesXmlCharactersWhenReplacingDiskPaths() {
        var pathWithMarkup = "/srv/'\"/><x>&";
        assertThat(
                        parseSpec(
                                        new DomainDefinition(XML)
                                                .xmlWithReplacedPaths(
                                                        Map.of(
                                                                "/srv/a & b.qcow2",
                                                                Path.of(pathWithMarkup))))
                                .files())
                .contains(pathWithMarkup);
    }

    @Test
    void damagedXmlIsRejectedOrYieldsValidStartDefinition() {
        var random = new Random(51);
        int usableCount = 0;
        for (int round = 0; round < 1000; round++) {
            int position = random.nextInt(XML.length());
            try {
                var spec =
                        parseSpec(
                                new StringBuilder(XML)
                                        .delete(position, position + random.nextInt(12))
                                        .toString());
                assertThat(
                                new StartDefinition(spec, StartDirectory.withRandomName())
                                        .forQemu(List.of("tap0"), List.of())
                                        .toXml())
                        .contains("ticket");
                usableCount++;
            } catch (HypervisorException e) {
                assertThat(e).message().isNotBlank();
            }
        }
        assertThat(usableCount).isBetween(50, 950);
    }

    @ParameterizedTest
    @CsvSource({"default-v1, false", "null, true", "'', true"})
    void usesHostSwtpmOnlyIfTpmHasProfile(
            String profile, boolean usesBundledEmulator, @TempDir Path directory) {
        var bundledEmulator = directory.resolve("swtpm");
        TestProgram.writeScript(bundledEmulator, "#!/bin/sh\n");
        var tpm =
                "<tpm><backend type='emulator'><profile name='%s'/></backend></tpm>"
                        .formatted(profile);

        var command =
                TpmEmulator.command(
                        TestSettings.builderIn(directory).build(),
                        parseSpec(XML.formatted(tpm)),
                        directory);

        assertThat(command.contains(bundledEmulator.toString())).isEqualTo(usesBundledEmulator);
    }

    @Test
    void rejectsOldLibvirtAndQemuVersions() {
        var output = "Running hypervisor: QEMU 7.2.1\nRunning against daemon: ";
        assertThat(Virsh.requireSupportedVersion(output + "9.0.0", false)).isEqualTo("9.0.0");
        assertThatThrownBy(() -> Virsh.requireSupportedVersion(output + "8.10.0", false))
                .hasMessageContaining("too old");
        assertThatThrownBy(() -> Virsh.requireSupportedVersion(output + "9.0.0", true))
                .hasMessageContaining("QEMU 10.0");
    }

    @Test
    void addsAppArmorRuleOnceAndKeepsLocalRules(@TempDir Path appArmorDir) throws IOException {
        var localRules = appArmorDir.resolve("local/abstractions/libvirt-qemu");
        DurableFile.write(
                appArmorDir.resolve("abstractions/libvirt-qemu"),
                "#include <local/abstractions/libvirt-qemu>");
        DurableFile.write(localRules, "/srv/** r,");
        LibvirtHook.addAppArmorRule(appArmorDir);
        LibvirtHook.addAppArmorRule(appArmorDir);
        assertThat(localRules)
                .content()
                .startsWith("/srv/** r,\n")
                .containsOnlyOnce("belay-libvirt");
    }
}
