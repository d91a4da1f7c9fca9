package dev.belay.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.belay.feature.vm.AddressConflicts;
import dev.belay.http.Caller;
import dev.belay.http.Json;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CloudInitReaderTest {
    private static final String SSH_KEY_BASE64 = "AAAAC3NzaC1lZDI1NTE5AAAAI" + "A".repeat(43);
    private static final String SSH_KEY = "ssh-ed25519 " + SSH_KEY_BASE64;

    private static SpecParser.Result parse(Map<String, ?> cloudInit) {
        return SpecReader.read(
                Json.MAPPER.valueToTree(
                        Map.of(
                                "name",
                                "web",
                                "memoryMiB",
                                64,
                                "kernel",
                                "/k",
                                "initrd",
                                "/i",
                                "nics",
                                List.of(Map.of("bridge", "br0")),
                                "cloudInit",
                                cloudInit)));
    }

    private static String warningsOrErrors(String field, String value) {
        var result = parse(Map.of(field, value));
        return result instanceof SpecParser.Parsed(var spec)
                ? String.join(" ", CloudInitSection.warnings(spec))
                : result.toString();
    }

    @Test
    void acceptsCommonInputFormatsWithoutWarnings() {
        for (var text :
                List.of(
                        "\n#cloud-config\na: b",
                        "\uFEFF#cloud-config \r\na: &x [1]\r\nb: *x",
                        "#cloud-config\n---\na: b",
                        "#!/bin/sh\nid",
                        "## template: jinja\n#cloud-config\n{% if x %}",
                        "#include\nhttps://example.org/a",
                        "#ps1_sysnative\ndir",
                        "Content-Type: multipart/mixed\nMIME-Version: 1.0\n")) {
            assertThat(warningsOrErrors("userData", text)).as(text).isEmpty();
        }
        for (var text :
                List.of(
                        SSH_KEY,
                        SSH_KEY + " ada at home\r\n# old\n" + SSH_KEY,
                        "from=\"10.0.0.1\",no-pty " + SSH_KEY,
                        "ssh-ed25519\t" + SSH_KEY_BASE64,
                        "---- BEGIN SSH2 PUBLIC KEY ----\nComment: a\\\nb\n"
                                + SSH_KEY_BASE64
                                + "\n---- END SSH2 PUBLIC KEY ----")) {
            assertThat(warningsOrErrors("sshKeys", text)).as(text).isEmpty();
        }
        assertThat(warningsOrErrors("networkConfig", "network:\n  version: 2\n  ethernets: {}"))
                .isEmpty();
    }

    @Test
    void suggestsFixForSettingsThatGuestWouldIgnore() {
        Map.of(
                        "# web\n#cloud-config\na: b",
                        "first line",
                        "# cloud-config\na: b",
                        "first line",
                        "#cloud-config a: b",
                        "userData: |",
                        "#cloud-config\na:\n  - b\n - c",
                        "line 4",
                        "#cloud-config\na:b",
                        "space",
                        "#cloud-config\nnetwork: {}",
                        "networkConfig",
                        "#!/bin/sh\r\nid",
                        "dos2unix")
                .forEach((text, remedy) ->
                        assertThat(warningsOrErrors("userData", text))
                                .contains("cloudInit.userData", remedy));
        assertThat(warningsOrErrors("sshKeys", "-----BEGIN OPENSSH PRIVATE KEY-----\nsecret"))
                .contains("ssh-keygen -y")
                .doesNotContain("secret");
        assertThat(warningsOrErrors("sshKeys", SSH_KEY + " a " + SSH_KEY)).contains("several keys");
        assertThat(warningsOrErrors("ssh_authorized_keys", SSH_KEY)).contains("use sshKeys");
        assertThat(warningsOrErrors("address", "192.0.2.7")).contains("/24");
        assertThat(warningsOrErrors("gateway", "192.0.2.1")).contains("cloudInit.address");
        assertThat(warningsOrErrors("networkConfig", "ethernets: {}")).contains("version: 2");
        for (int length = 0; length < SSH_KEY.length(); length++) {
            assertThat(warningsOrErrors("sshKeys", SSH_KEY.substring(0, length)))
                    .contains("sshKeys");
        }
    }

    @Test
    void staticAddressSurvivesSpecRoundTrip() {
        var parsed =
                (SpecParser.Parsed)
                        parse(
                                Map.of(
                                        "address",
                                        "192.0.2.7/24",
                                        "gateway",
                                        "192.0.2.1",
                                        "dns",
                                        "192.0.2.2, 192.0.2.3",
                                        "refreshNetwork",
                                        false));
        assertThat(parsed.spec().firstAddress()).contains("192.0.2.7");
        assertThat(parsed.spec().cloudNetwork().dns()).hasSize(2);
        assertThat(SpecReader.read(SpecFields.toJson(parsed.spec()))).isEqualTo(parsed);
    }

    @Test
    void neverThrowsOnRandomInput() {
        var random = new Random(44);
        var fragments =
                List.of(
                        "\n", " ", ":", "- ", "[", "{", "&a ", "*a", "!!x ", "\"", "\\", "/",
                        "AAAA", "////", "=", SSH_KEY, "network", "---");
        for (int round = 0; round < 300; round++) {
            var text =
                    random.ints(random.nextInt(12), 0, fragments.size())
                            .mapToObj(fragments::get)
                            .collect(Collectors.joining());
            Map.of(
                            "userData",
                            "#cloud-config\n",
                            "sshKeys",
                            "ssh-rsa ",
                            "networkConfig",
                            "",
                            "address",
                            "::1")
                    .forEach((field, prefix) ->
                            assertThatCode(() -> warningsOrErrors(field, prefix + text))
                                    .as(text)
                                    .doesNotThrowAnyException());
        }
    }

    @Test
    void warnsAboutDuplicateAddress() {
        var web = ((SpecParser.Parsed) parse(Map.of("address", "192.0.2.7/24"))).spec();
        assertThat(
                        AddressConflicts.warnings(
                                web.withName(new VmName("clone")), Stream.of(web), Caller.ROOT))
                .hasSize(1);
    }

    @Test
    void warnsAboutStaticAddressThatIsInvalidForItsSubnet() {
        var gateway = Optional.of("192.0.2.1");
        for (var validAddress : List.of("192.0.2.7/24", "192.0.2.255/23", "198.51.100.7/32")) {
            assertThat(CloudInitSection.subnetWarnings(validAddress, gateway))
                    .as(validAddress)
                    .isEmpty();
        }
        for (var invalidAddress : List.of("192.0.2.0/24", "192.0.2.255/24", "192.0.2.130/25")) {
            assertThat(CloudInitSection.subnetWarnings(invalidAddress, gateway))
                    .singleElement()
                    .asString()
                    .contains(invalidAddress);
        }
    }
}
