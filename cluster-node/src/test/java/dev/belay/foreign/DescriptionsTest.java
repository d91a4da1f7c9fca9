package dev.belay.foreign;

import static dev.belay.foreign.Samples.LIBVIRT;
import static dev.belay.foreign.Samples.SMALL;
import static dev.belay.foreign.Samples.VMX;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.foreign.ForeignVm.Nic;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DescriptionsTest {
    @Test
    void everyFormatIsRecognizedByItsContent() {
        for (var content :
                List.of(
                        SMALL.ovf(),
                        SMALL.vmx(),
                        SMALL.vmcx(),
                        SMALL.hyperVXml(),
                        SMALL.proxmox(),
                        SMALL.libvirt(),
                        SMALL.xva())) {
            var vm = only(content);

            assertThat(vm.name()).contains(SMALL.name());
            assertThat(vm.cpus()).isEqualTo(1);
            assertThat(vm.memoryMiB()).isEqualTo(768);
            assertThat(vm.firmware()).isEqualTo(Firmware.BIOS);
            assertThat(vm.disks()).hasSize(1);
            assertThat(vm.nics())
                    .extracting(Nic::network, Nic::mac)
                    .containsExactly(tuple("lan", Optional.of(SMALL.mac())));
        }
    }

    @Test
    void everyFormatExceptHyperVNamesTheSystem() {
        assertThat(List.of(SMALL.ovf(), SMALL.vmx(), SMALL.proxmox(), SMALL.libvirt(), SMALL.xva()))
                .allSatisfy(
                        content -> assertThat(only(content).system()).contains(GuestSystem.LINUX));
        assertThat(only(SMALL.vmcx()).system()).isEmpty();
    }

    @Test
    void otherSystemsAreNotTakenForWindowsOrLinux() {
        assertThat(Systems.named("darwin20-64", "Oracle Solaris 11", "freebsd13-64")).isEmpty();
    }

    @Test
    void xmlEntitiesAreRefused() {
        var xml = "<!DOCTYPE domain [<!ENTITY n 'web'>]><domain><name>&n;</name></domain>";

        assertThat(refusal(xml)).contains("Remove the DOCTYPE");
        assertThat(refusal(xml.getBytes(UTF_16))).contains("Remove the DOCTYPE");
    }

    @Test
    void manyEscapesAreNotMistakenForEntities() {
        var note = "<description>" + "&lt;".repeat(110_000) + "</description><name>";

        assertThat(only(LIBVIRT.replace("<name>", note)).name()).contains("ledger");
    }

    @Test
    void deepXmlIsRefused() {
        assertThat(refusal("<value>".repeat(100_000))).contains("64 levels");
    }

    @Test
    void tooManyElementsOrLinesAreRefused() {
        assertThat(refusal("<domain>" + "<a/>".repeat(200_000))).contains("200000 elements");
        assertThat(refusal(VMX + "\n".repeat(20_000))).contains("20000 lines");
    }

    @Test
    void aLargeFileIsRefused() {
        assertThat(refusal(new byte[Descriptions.MAX_BYTES + 1])).contains("4 MiB");
    }

    @Test
    void aTruncatedFileIsRefused() {
        for (var content :
                List.of(
                        SMALL.ovf(),
                        SMALL.vmx(),
                        SMALL.vmcx(),
                        SMALL.hyperVXml(),
                        SMALL.libvirt(),
                        SMALL.xva())) {
            assertThat(refusal(Arrays.copyOf(content, content.length - 20))).contains("truncated");
        }
    }

    @Test
    void anotherKindOfFileIsRefusedWithTheSupportedFormats() {
        assertThat(refusal("")).contains("empty", ".vmx");
        assertThat(refusal("name: web\nmemoryMiB: 512\n")).contains("not a VM description");
        assertThat(refusal("QFI\0\nmemsize = 512\n")).contains("not a VM description");
        assertThat(refusal("<html/>")).contains("'html'");
    }

    @Test
    void aDeclaredEncodingIsUsed() {
        var xml =
                "<?xml version='1.0' encoding='ISO-8859-1'?>" + LIBVIRT.replace("ledger<", "café<");

        assertThat(only(xml.getBytes(ISO_8859_1)).name()).contains("café");
        assertThat(refusal(xml.replace("ISO-8859-1", "runes"))).contains("encoding 'runes'");
    }

    @Test
    void sourceTextInAMessageIsShortAndHasNoControlCharacters() {
        var memory = "\u001b[2J" + "9".repeat(100_000);

        assertThat(refusal("memsize = " + memory))
                .contains("memory size")
                .doesNotContain("\u001b")
                .hasSizeLessThan(200);
    }
}
