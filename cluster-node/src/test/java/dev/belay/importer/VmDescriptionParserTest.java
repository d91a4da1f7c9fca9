package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.LIBVIRT_XML;
import static dev.belay.importer.SampleDescriptions.MINIMAL_VM;
import static dev.belay.importer.SampleDescriptions.VMX;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.importer.ForeignVm.Nic;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class VmDescriptionParserTest {
    @Test
    void recognizesEveryFormatByContent() {
        for (var content :
                List.of(
                        MINIMAL_VM.ovf(),
                        MINIMAL_VM.vmx(),
                        MINIMAL_VM.vmcx(),
                        MINIMAL_VM.hyperVXml(),
                        MINIMAL_VM.proxmox(),
                        MINIMAL_VM.libvirt(),
                        MINIMAL_VM.xva())) {
            var vm = parseSingleVm(content);

            assertThat(vm.name()).contains(MINIMAL_VM.name());
            assertThat(vm.cpus()).isEqualTo(1);
            assertThat(vm.memoryMiB()).isEqualTo(768);
            assertThat(vm.firmware()).isEqualTo(Firmware.BIOS);
            assertThat(vm.disks()).hasSize(1);
            assertThat(vm.nics())
                    .extracting(Nic::network, Nic::mac)
                    .containsExactly(tuple("lan", Optional.of(MINIMAL_VM.mac())));
        }
    }

    @Test
    void detectsGuestOsInEveryFormatExceptHyperV() {
        assertThat(
                        List.of(
                                MINIMAL_VM.ovf(),
                                MINIMAL_VM.vmx(),
                                MINIMAL_VM.proxmox(),
                                MINIMAL_VM.libvirt(),
                                MINIMAL_VM.xva()))
                .allSatisfy(content ->
                        assertThat(parseSingleVm(content).guestOs()).contains(GuestOs.LINUX));
        assertThat(parseSingleVm(MINIMAL_VM.vmcx()).guestOs()).isEmpty();
    }

    @Test
    void doesNotMistakeOtherGuestOsForWindowsOrLinux() {
        assertThat(GuestOsDetector.fromLabels("darwin20-64", "Oracle Solaris 11", "freebsd13-64"))
                .isEmpty();
    }

    @Test
    void rejectsXmlEntities() {
        var xml = "<!DOCTYPE domain [<!ENTITY n 'web'>]><domain><name>&n;</name></domain>";

        assertThat(expectImportError(xml)).contains("Remove the DOCTYPE");
        assertThat(expectImportError(xml.getBytes(UTF_16))).contains("Remove the DOCTYPE");
    }

    @Test
    void acceptsXmlWithManyEscapedCharacters() {
        var description = "<description>" + "&lt;".repeat(110_000) + "</description><name>";

        assertThat(parseSingleVm(LIBVIRT_XML.replace("<name>", description)).name())
                .contains("ledger");
    }

    @Test
    void rejectsDeeplyNestedXml() {
        assertThat(expectImportError("<value>".repeat(100_000))).contains("64 levels");
    }

    @Test
    void rejectsTooManyElementsOrLines() {
        assertThat(expectImportError("<domain>" + "<a/>".repeat(200_000)))
                .contains("200000 elements");
        assertThat(expectImportError(VMX + "\n".repeat(20_000))).contains("20000 lines");
    }

    @Test
    void rejectsOversizedFile() {
        assertThat(expectImportError(new byte[VmDescriptionParser.MAX_BYTES + 1]))
                .contains("4 MiB");
    }

    @Test
    void rejectsTruncatedFile() {
        for (var content :
                List.of(
                        MINIMAL_VM.ovf(),
                        MINIMAL_VM.vmx(),
                        MINIMAL_VM.vmcx(),
                        MINIMAL_VM.hyperVXml(),
                        MINIMAL_VM.libvirt(),
                        MINIMAL_VM.xva())) {
            assertThat(expectImportError(Arrays.copyOf(content, content.length - 20)))
                    .contains("truncated");
        }
    }

    @Test
    void rejectsUnknownFormatAndListsSupportedFormats() {
        assertThat(expectImportError("")).contains("empty", ".vmx");
        assertThat(expectImportError("name: web\nmemoryMiB: 512\n"))
                .contains("not a VM description");
        assertThat(expectImportError("QFI\0\nmemsize = 512\n")).contains("not a VM description");
        assertThat(expectImportError("<html/>")).contains("'html'");
    }

    @Test
    void usesDeclaredEncoding() {
        var xml =
                "<?xml version='1.0' encoding='ISO-8859-1'?>"
                        + LIBVIRT_XML.replace("ledger<", "café<");

        assertThat(parseSingleVm(xml.getBytes(ISO_8859_1)).name()).contains("café");
        assertThat(expectImportError(xml.replace("ISO-8859-1", "runes")))
                .contains("encoding 'runes'");
    }

    @Test
    void shortensAndSanitizesInputQuotedInErrors() {
        var memory = "\u001b[2J" + "9".repeat(100_000);

        assertThat(expectImportError("memsize = " + memory))
                .contains("memory size")
                .doesNotContain("\u001b")
                .hasSizeLessThan(200);
    }
}
