package dev.belay.spec;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.DocumentParser.Syntax;
import dev.belay.model.FieldError;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CloudInit;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.OnPowerOff;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.ShutdownPolicy;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecParser.InvalidFields;
import dev.belay.spec.SpecParser.Parsed;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SpecParserTest {
    @Test
    void readsEveryField() {
        var spec =
                parseValid(
                        """
                        name: web
                        cpus: 2
                        memoryMiB: 512
                        level: Restart
                        priority: 900
                        latencyBudgetMillis: 250
                        onPowerOff: Restart
                        shutdownSeconds: 30
                        placement: {only: [alpha, beta], prefer: [beta], avoid: []}
                        kernel: /boot/vmlinuz
                        initrd: /boot/initrd
                        commandLine: console=ttyS0
                        disks:
                          - {name: root, kind: SHARED, path: /srv/root.img}
                          - {name: tmp, kind: ephemeral, image: /srv/base.qcow2}
                          - {name: scratch, kind: ephemeral, sizeMiB: 64}
                          - {name: data, kind: local, path: /dev/vg/data, readOnly: true}
                          - {name: odd, kind: local, path: /srv/odd, format: QCOW2}
                        nics:
                          - {bridge: br0, mac: "52:54:00:AB:CD:EF", address: 192.0.2.7}
                          - {bridge: br1, address: "2001:db8::7"}
                        """);

        assertThat(spec)
                .isEqualTo(
                        VmSpec.of(new VmName("web"), 512)
                                .withCpus(2)
                                .withKernelBoot(
                                        Optional.of(
                                                new KernelBoot(
                                                        "/boot/vmlinuz",
                                                        "/boot/initrd",
                                                        "console=ttyS0")))
                                .withDisks(
                                        List.of(
                                                new DiskSpec(
                                                        "root",
                                                        DiskKind.SHARED,
                                                        Optional.of("/srv/root.img"),
                                                        "",
                                                        0),
                                                new DiskSpec(
                                                        "tmp",
                                                        DiskKind.EPHEMERAL,
                                                        Optional.of("/srv/base.qcow2"),
                                                        "",
                                                        0),
                                                new DiskSpec(
                                                        "scratch",
                                                        DiskKind.EPHEMERAL,
                                                        Optional.empty(),
                                                        "raw",
                                                        64),
                                                new DiskSpec(
                                                        "data",
                                                        DiskKind.LOCAL,
                                                        Optional.of("/dev/vg/data"),
                                                        "",
                                                        0,
                                                        true),
                                                new DiskSpec(
                                                        "odd",
                                                        DiskKind.LOCAL,
                                                        Optional.of("/srv/odd"),
                                                        "qcow2",
                                                        0)))
                                .withNics(
                                        List.of(
                                                new NicSpec(
                                                        "br0",
                                                        "52:54:00:ab:cd:ef",
                                                        Optional.of("192.0.2.7")),
                                                new NicSpec("br1", "", Optional.of("2001:db8::7"))))
                                .withPlacement(
                                        new Placement(
                                                List.of(
                                                        new ServerName("alpha"),
                                                        new ServerName("beta")),
                                                List.of(new ServerName("beta")),
                                                List.of()))
                                .withPriority(900)
                                .withLatencyBudgetMillis(Optional.of(250))
                                .withShutdown(new ShutdownPolicy(OnPowerOff.RESTART, 30)));
    }

    @Test
    void usesDefaultsForOmittedFields() {
        var spec =
                parseValid(
                        "{name: web, memoryMiB: 128, kernel: /k, initrd: /i, nics: [{bridge: br0}, {bridge: br0}]}");

        assertThat(spec.cpus()).isEqualTo(1);
        assertThat(spec.level()).isEqualTo(ProtectionLevel.RESTART);
        assertThat(spec.priority()).isEqualTo(100);
        assertThat(spec.shutdown()).isEqualTo(new ShutdownPolicy(OnPowerOff.STOP, 600));
        assertThat(spec.placement()).isEqualTo(Placement.ANYWHERE);
        assertThat(spec.nics()).extracting(NicSpec::mac).containsExactly("", "");
    }

    @Test
    void acceptsMultilineUserDataUpToSizeLimit() {
        var yaml =
                """
                name: web
                memoryMiB: 128
                kernel: /k
                initrd: /i
                cloudInit:
                  sshKeys: [ssh-ed25519 AAAA me@here]
                  userData: |
                    #cloud-config
                    packages: [nginx]
                """;
        assertThat(parseValid(yaml).cloudInit())
                .contains(
                        new CloudInit(
                                Optional.empty(),
                                List.of("ssh-ed25519 AAAA me@here"),
                                Optional.of("#cloud-config\npackages: [nginx]"),
                                Optional.empty()));
        assertThat(errorsIn(yaml + "    #" + "é".repeat(8 * 1024)).getFirst().reason())
                .contains("16384 bytes");
    }

    /** YAML 1.1 would read such a MAC address as a base-60 number. */
    @Test
    void readsUnquotedAllDigitMacAsText() {
        var spec =
                parseValid(
                        "{name: web, memoryMiB: 128, kernel: /k, initrd: /i, nics: [{bridge: br0, mac: 52:54:00:12:34:56}]}");

        assertThat(spec.nics().getFirst().mac()).isEqualTo("52:54:00:12:34:56");
    }

    @Test
    void nullCountsAsAbsent() {
        assertThat(
                        parseValid(
                                        "{name: web, memoryMiB: 128, kernel: /k, initrd: /i, commandLine: null, disks: null, cpus: ~}")
                                .cpus())
                .isEqualTo(1);
    }

    @Test
    void reportsAllErrorsAtOnce() {
        assertThat(
                        errorsIn(
                                "{name: Web, memoryMiB: 0, cpus: many, disks: [{kind: floppy}], colour: red}"))
                .extracting(FieldError::field)
                .containsExactly(
                        "name", "cpus", "memoryMiB", "disks[0].name", "disks[0].kind", "colour");
    }

    /** Each row's invalid line is merged into an otherwise valid specification. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "name: ~ | name | missing",
                "name: Web | name | VM name",
                "name: \"\" | name | 1 to",
                "name: 17 | name | 'vm-17'",
                "name: 170.vm02 | name | 'vm-170-vm02'",
                "name: RHEL65 | name | 'rhel65'",
                "name: Büro_1 | name | 'buro-1'",
                "name: [] | name | a list",
                "name: a2345678901234567890123456789012345678901 | name | 1 to 40",
                "name: ../etc | name | with a letter",
                "memoryMiB: ~ | memoryMiB | missing; expected a whole number from 16",
                "memoryMiB: 0 | memoryMiB | the number 0",
                "memoryMiB: -128 | memoryMiB | the number -128",
                "memoryMiB: 128.5 | memoryMiB | the number 128.5",
                "memoryMiB: 2.000 | memoryMiB | the number 2.000",
                "memoryMiB: 2,000 | memoryMiB | the text '2,000'",
                "memoryMiB: 100K | memoryMiB | the text '100K'",
                "cpus: 2G | cpus | the text '2G'",
                "memoryMiB: 99999999999999999999 | memoryMiB | from 16 to",
                "memoryMiB: true | memoryMiB | the text 'true'",
                "cpus: 0 | cpus | from 1 to 64",
                "cpus: -1 | cpus | from 1 to 64",
                "cpus: 65 | cpus | from 1 to 64",
                "level: FULL | level | one of restart, component, system, but got",
                "level: [] | level | text",
                "priority: 1001 | priority | from 0 to 1000",
                "latencyBudgetMillis: 1 | latencyBudgetMillis | from 50 to 10000",
                "onPowerOff: destroy | onPowerOff | one of stop, restart, but got",
                "shutdownSeconds: 0 | shutdownSeconds | from 1 to 86400",
                "shutdownSeconds: 86401 | shutdownSeconds | from 1 to 86400",
                "placement: alpha | placement | an object",
                "placement: {only: alpha} | placement.only | a list",
                "placement: {only: [Alpha!]} | placement.only[0] | server name",
                "placement: {avoid: [\"\"]} | placement.avoid[0] | server name",
                "placement: {never: []} | placement.never | valid fields: only, prefer, avoid",
                "memory: 5 | memory | use memoryMiB: 5",
                "colour: red | colour | unknown field; valid fields: name, cpus, memoryMiB",
                "kernel: boot/vmlinuz | kernel | absolute",
                "initrd: ~ | initrd | missing",
                "kernel: ~ | kernel | initrd or commandLine",
                "disks: {} | disks | a list",
                "disks: [root] | disks[0] | an object",
                "disks: [{kind: shared, path: /a.img}] | disks[0].name | missing",
                "disks: [{name: 'a b', kind: shared, path: /a.img}] | disks[0].name | letters",
                "disks: [{name: a, path: /a.img}] | disks[0].kind | missing; expected one of shared",
                "disks: [{name: a, kind: nfs, path: /a.img}] | disks[0].kind | one of shared, ephemeral, local",
                "disks: [{name: a, kind: shared}] | disks[0].path | missing; a shared disk needs",
                "disks: [{name: a, kind: local}] | disks[0].path | missing; a local disk needs",
                "disks: [{name: a, kind: ephemeral}] | disks[0].sizeMiB | required",
                "disks: [{name: a, kind: ephemeral, sizeMiB: -1}] | disks[0].sizeMiB | from 0",
                "disks: [{name: a, kind: shared, path: a.img}] | disks[0].path | absolute",
                "disks: [{name: a, kind: shared, path: /a.img, image: /b.img}] | disks[0].image | either",
                "disks: [{name: a, kind: shared, path: /a.img, sizeMiB: 5}] | disks[0].sizeMiB | only for",
                "disks: [{name: a, kind: mirrored, image: /a.img, readOnly: true}] | disks[0].readOnly | only for a shared",
                "disks: [{name: a, kind: shared, path: /a.img, readOnly: 2}] | disks[0].readOnly | true or false",
                "disks: [{name: a, kind: mirrored, image: 'https://x/a.img'}] | disks[0].image | curl",
                "disks: [{name: a, kind: shared, path: /a.img, format: vmdk}] | disks[0].format | qemu-img convert",
                "disks: [{name: a, kind: shared, path: /a.img, cache: none}] | disks[0].cache | unknown field",
                "disks: [{name: a, kind: shared, path: /a.img}, {name: a, kind: shared, path: /b.img}] | disks[1].name | unique",
                "nics: [{}] | nics[0].bridge | missing",
                "nics: [{bridge: this-name-is-too-long}] | nics[0].bridge | at most 15",
                "nics: [{bridge: br0, mac: nonsense}] | nics[0].mac | 52:54:00:12:34:56",
                "nics: [{bridge: br0, mac: '53:54:00:12:34:56'}] | nics[0].mac | unicast",
                "nics: [{bridge: br0, mac: '00:00:00:00:00:00'}] | nics[0].mac | MAC",
                "nics: [{bridge: b, mac: '52:54:00:12:34:56'}, {bridge: b, mac: '52:54:00:12:34:56'}] | nics[1].mac | unique",
                "cdroms: [{name: a}, {name: a}] | cdroms[1].name | unique",
                "firmware: efi | firmware | one of bios, uefi, uefi-secure, but got",
                "firmware: [] | firmware | text",
                "disks: [{name: uefi-variables, kind: mirrored, bus: flash}] | disks[0].bus | flash is reserved",
                "cloudInit: {hostname: a_b} | cloudInit.hostname | letters, digits",
                "cloudInit: {sshKeys: [-----BEGIN]} | cloudInit.sshKeys[0] | .pub file",
                "cloudInit: {userData: 'packages: []'} | cloudInit.userData | #cloud-config",
                "cloudInit: {userData: {packages: []}} | cloudInit.userData | indent the text",
                "cloudInit: {password: x} | cloudInit.password | into userData",
                "nics: [{bridge: br0, address: 300.1.1.1}] | nics[0].address | IP address",
                "nics: [{bridge: br0, address: \"10.1\"}] | nics[0].address | IP address",
                "nics: [{bridge: br0, address: web.example}] | nics[0].address | IP address",
                "nics: [{bridge: br0, ip: 10.0.0.1}] | nics[0].ip | use address: 10.0.0.1",
                "nics: [{bridge: br0, speed: 1}] | nics[0].speed | unknown field; valid fields: bridge, mac, address",
            })
    void reportsFieldAndReasonForInvalidLine(String line, String field, String expectedReason) {
        var otherLines =
                "name: web\nmemoryMiB: 128\nkernel: /k\ninitrd: /i\n"
                        .lines()
                        .filter(validLine ->
                                !validLine.startsWith(line.substring(0, line.indexOf(':') + 1)))
                        .toList();

        var errors = errorsIn(String.join("\n", otherLines) + "\n" + line + "\n");

        assertThat(errors).hasSize(1);
        assertThat(errors.getFirst().field()).isEqualTo(field);
        assertThat(errors.getFirst().reason()).contains(expectedReason);
    }

    @Test
    void secureBootAddsUefiVariablesDiskOnlyOnce() {
        var template = "{name: web, memoryMiB: 128, firmware: uefi-secure, disks: [%s]}";
        var spec = parseValid(template.formatted("{name: root, kind: mirrored, sizeMiB: 8}"));

        assertThat(spec.disks()).hasSize(2).endsWith(DiskSpec.UEFI_VARIABLES);
        var serialized = SpecFields.toJson(spec);
        assertThat(parseValid(serialized.toString())).isEqualTo(spec);
        assertThat(
                        errorsIn(
                                template.formatted(
                                        "{name: uefi-variables, kind: mirrored, sizeMiB: 8}")))
                .extracting(FieldError::field)
                .containsExactly("disks[0].name");
        assertThat(
                        errorsIn(
                                template.formatted(
                                        "{name: uefi-variables, kind: mirrored, bus: flash, sizeMiB: 8}")))
                .extracting(FieldError::field)
                .containsExactly("disks[0].bus");
    }

    @Test
    void rejectsVmWithoutBootSource() {
        assertThat(errorsIn("{name: web, memoryMiB: 128}").getFirst().field()).isEqualTo("disks");
        assertThat(errorsIn("{name: web, memoryMiB: 128, disks: []}").getFirst().field())
                .isEqualTo("disks");
    }

    @Test
    void rejectsControlCharactersWithoutEchoingThem() {
        var result =
                SpecParser.parse(
                        "{\"name\":\"web\",\"memoryMiB\":128,\"kernel\":\"/k\\u0000\\n\",\"initrd\":\"/i\"}",
                        Syntax.JSON);

        assertThat(result)
                .isInstanceOfSatisfying(
                        InvalidFields.class,
                        invalid ->
                                assertThat(invalid.errors().getFirst().reason())
                                        .contains("control characters")
                                        .doesNotContain("\n", "\0"));
    }

    @Test
    void cephImageAndLunAreRawSharedDisks() {
        var vm = "{name: web, memoryMiB: 64, disks: [{name: root, %s}]}";

        assertThat(
                        parseValid(vm.formatted("kind: shared, path: 'rbd:vms/web'"))
                                .disks()
                                .getFirst()
                                .format())
                .isEqualTo("raw");
        for (var fields :
                List.of(
                        "kind: local, path: 'rbd:vms/web'",
                        "kind: shared, path: 'rbd:vms/web:conf=/x'",
                        "kind: shared, path: 'lun:sdb'",
                        "kind: shared, path: 'rbd:vms/web', format: qcow2")) {
            assertThat(errorsIn(vm.formatted(fields))).as(fields).hasSize(1);
        }
    }

    private static VmSpec parseValid(String yaml) {
        var result = SpecParser.parse(yaml, Syntax.YAML);
        assertThat(result).isInstanceOf(Parsed.class);
        return ((Parsed) result).spec();
    }

    private static List<FieldError> errorsIn(String yaml) {
        var result = SpecParser.parse(yaml, Syntax.YAML);
        assertThat(result).isInstanceOf(InvalidFields.class);
        return ((InvalidFields) result).errors();
    }
}
