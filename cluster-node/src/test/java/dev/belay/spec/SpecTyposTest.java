package dev.belay.spec;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.DocumentParser.Syntax;
import dev.belay.model.spec.KernelBoot;
import dev.belay.spec.SpecParser.InvalidFields;
import dev.belay.spec.SpecParser.Malformed;
import dev.belay.spec.SpecParser.Parsed;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the error messages for common typos in VM specs, and for files that belong to other
 * products. In the test data, a semicolon stands for a line break.
 */
class SpecTyposTest {
    private static final String DISKS = "disks: [{name: root, kind: mirrored, sizeMiB: 64}]\n";
    private static final String BASE_SPEC = "name: web\nmemoryMiB: 64\n";

    private static String errorText(String yaml) {
        return switch (SpecParser.parse(yaml, Syntax.YAML)) {
            case Malformed(var reason) -> reason;
            case InvalidFields(var errors) ->
                    errors.stream()
                            .map(error -> error.field() + ": " + error.reason())
                            .collect(Collectors.joining("\n"));
            case Parsed _, SpecParser.ParsedList _ -> "no error";
        };
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "name:web;memoryMiB:64 | after the colon on line 1; use name: web",
                "name: web;disks:;  -name: root;   kind: mirrored | after the dash on line 3; use - name:",
                "name: web;disks:;  - name: root;    kind: mirrored;   sizeMiB: 64 | line 5 is indented one space less",
                "name: web;disks:;  - name: root;      kind: mirrored | line 4 is indented 2 spaces more",
                "name: web;disks:;  - name: root;    kind: mirrored; nics: | line 5 is indented one space more",
                "name: web; memoryMiB: 64 | line 2 is indented one space more than",
                "```yaml;name: web;``` | line 1 contains a Markdown code fence",
                "name: web;commandLine: quiet foo: bar | line 2 contains a second colon; put the value of commandLine",
                "# Serveur\u00A0: Anne;name: web;disks:;  - name: root;   kind: mirrored | line 5 is indented one space less",
            })
    void reportsRootCauseOfSyntaxError(String content, String expectedMessage) {
        assertThat(errorText(content.replace(';', '\n'))).contains(expectedMessage);
    }

    @Test
    void stripsTrailingNewlineFromBlockScalars() {
        var result =
                SpecParser.parse(
                        BASE_SPEC.replace("name: web", "name: |\n  web")
                                + "kernel: /k\ninitrd: /i\ncommandLine: >\n  console=ttyS0\n  quiet\n",
                        Syntax.YAML);

        assertThat(result)
                .isInstanceOfSatisfying(
                        Parsed.class,
                        parsed -> {
                            assertThat(parsed.spec().name().value()).isEqualTo("web");
                            assertThat(parsed.spec().kernelBoot())
                                    .contains(new KernelBoot("/k", "/i", "console=ttyS0 quiet"));
                        });
        assertThat(errorText(BASE_SPEC + "kernel: /k\ninitrd: /i\ncommandLine: |\n  a\n  b\n"))
                .contains("> instead of |");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "memory: 2097152 | use memoryMiB: 2048 if you meant 2097152 KiB",
                "memory: 2147483648 | use memoryMiB: 2048 if you meant 2147483648 bytes",
                "memoryGB: 2 | use memoryMiB: 2048",
                "cdrom: /srv/netinst.iso | use cdroms: [{name: install, image: /srv/netinst.iso}]",
                "sockets: 2;cores: 4 | sockets: unknown field; use cpus: 8",
                "placement: alpha | use placement: {only: [alpha]}",
                "nics: [br0] | use nics: [{bridge: br0}]",
            })
    void suggestsCorrectionsForTopLevelFields(String extraLines, String expectedHint) {
        assertThat(errorText(BASE_SPEC + DISKS + extraLines.replace(';', '\n')))
                .contains(expectedHint);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "image: 'file:///srv/web.qcow2' | use /srv/web.qcow2",
                "image: 'https://example.org/web.qcow2' | curl -fLo",
                "image: 's3://images/web' | mount the storage",
                "file: /srv/web.qcow2 | use image: /srv/web.qcow2",
                "size: 67108864 | use sizeMiB: 64 if you meant 67108864 bytes",
            })
    void suggestsCorrectionsForMirroredDiskFields(String field, String expectedHint) {
        var message =
                errorText(BASE_SPEC + "disks: [{name: root, kind: mirrored, %s}]".formatted(field));

        assertThat(message).contains(expectedHint).hasLineCount(1);
    }

    @Test
    void reportsSingleErrorWhenDiskIsGivenAsPlainPath() {
        assertThat(errorText(BASE_SPEC + "disks: [/srv/web.qcow2]"))
                .hasLineCount(1)
                .contains("use disks: [{name: root, kind: mirrored, image: /srv/web.qcow2}]");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "vms:;  - name: web;    memoryMiB: 64 | one level too deep, under 'vms:'. Remove",
                "web:;  memoryMiB: 64;  disks: [] | Use name: web",
                "version: 1;vm:;  name: web;  memory: 2G | under 'vm:'. Remove",
                "vms:;  web:;    memoryMiB: 64;  db:;    memoryMiB: 64 | under 'web:'. Use name: web",
                "apiVersion: kubevirt.io/v1;kind: VirtualMachine | Kubernetes",
                "services: {web: {image: nginx}} | Docker Compose",
                "config: {};devices: {};name: web | Incus",
                "name: web;cores: 2;scsi0: local-lvm:vm-100-disk-0 | Proxmox",
                "<domain type='kvm'/> | XML",
            })
    void recognizesForeignFormatsAndWronglyNestedSpecs(String content, String expectedMessage) {
        assertThat(errorText(content.replace(';', '\n'))).contains(expectedMessage);
    }

    /** Persian spelling and some emoji require zero-width joiners or non-joiners. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "/srv/ایمیج\u200Cها/web",
                "/srv/\uD83D\uDC69\u200D\uD83D\uDCBB",
                "/srv/図\u3000面"
            })
    void acceptsInvisibleCharactersOnlyWithinNonAsciiText(String path) {
        var disk = "disks: [{name: root, kind: mirrored, image: %s}]".formatted(path);

        assertThat(SpecParser.parse(BASE_SPEC + disk, Syntax.YAML))
                .isInstanceOfSatisfying(
                        Parsed.class,
                        parsed ->
                                assertThat(parsed.spec().disks().getFirst().path()).contains(path));
        assertThat(errorText(BASE_SPEC + disk.replace(path, "/srv/web\u200D")))
                .contains("line 3", "U+200D");
    }
}
