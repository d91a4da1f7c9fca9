package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that errors in hand-written configuration files are reported with a line number and a
 * correction.
 */
class ConfigFileTest {
    /** The setting under test is inserted on line 3. */
    private static final String CONFIG_TEMPLATE =
            """
            belay {
              node.name = alpha
              %s
              cluster.nodes = [
                { name = alpha,   address = 10.0.0.11, role = server }
                { name = bravo,   address = 10.0.0.12, role = server }
                { name = witness, address = 10.0.0.13, role = witness }
              ]
            }
            """;

    @TempDir private Path directory;

    private ConfigFile read(String text) throws IOException {
        return read(text, StandardCharsets.UTF_8);
    }

    private ConfigFile read(String text, Charset charset) throws IOException {
        return ConfigFile.read(Files.writeString(directory.resolve("belay.conf"), text, charset));
    }

    private List<String> errorsIn(String text) {
        return assertThrows(InvalidConfigException.class, () -> read(text)).errors();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '~',
            value = {
                "membership.confirm-refused = 30      | use 30s",
                "calm.cool-down = 3600                | use 3600s",
                "lease.margin = 1                     | use 1s",
                "fencing.after-silence = 2            | use 2s",
                "calm.cool-down = 10min               | use 10m",
                "mirror.silence = 2 Sec               | use 2s",
                "lease.duration = soon                | such as 30s",
                "server.memory-mib = 16G              | use 16384",
                "server.memory-mib = 16.384           | use 16384",
                "server.starts-at-once = 1.5          | integer",
                "http.port = 70000                    | 0 and 65535",
                "journal.port = 7355                  | belay.cluster.port",
                "cluster.voters = 4                   | 3 or 5",
                "cluster.voters = 5                   | belay.cluster.nodes",
                "http.address = \"0.0.0.0:8080\"      | use 0.0.0.0 without a port; set the port in belay.http.port",
                "alerts.mail.to = ops                 | email addresses",
                "alerts.mail.to = \"ops@example.org\" | belay.alerts.mail.server must",
                "alerts.mail.server = \"mail:587\"    | belay.alerts.mail.port",
                "alerts.mail.tls = ssl                | starttls or on or off",
                "alerts.mail { to = \"a@b.org\", server = b.org, user = a } | belay.alerts.mail.password-file must",
                "alerts.mail { to = \"a@b.org\", server = b.org, user = a, password-file = p, tls = off } | unencrypted",
                "detour.allowed = Yes                 | on or off",
                "qemu.accel = KVM                     | use kvm",
                "qemu.cpu = Host                      | use host",
                "lockstep.preflight = maybe           | prove or trust",
                "leases.duration = 5s                 | Did you mean belay.lease.duration?",
                "lease = 5s                           | settings in braces",
                "http.port { number = 7350 }          | a single value",
                "uplinks = eth0                       | { <bridge> =",
                "fencing.agents { brave { program = /bin/true } } | Did you mean bravo?",
                "fencing.agents.bravo { program = /bin/true, timeout = 60 } | use 60s"
            })
    void rejectsInvalidValueAndSuggestsCorrection(String setting, String suggestion) {
        assertThat(errorsIn(CONFIG_TEMPLATE.formatted(setting)))
                .singleElement()
                .asString()
                .startsWith("line 3: ")
                .contains(suggestion);
    }

    @ParameterizedTest
    @CsvSource({
        "membership.confirm-refused = 30000, membership.confirm-refused, 30000",
        "calm.cool-down = 60000, calm.cool-down, 60000",
        "lockstep.silence = 300, lockstep.silence, 300",
        "detour.trust-after = \"45 seconds\", detour.trust-after, 45000",
        "lease.margin = 0, lease.margin, 0"
    })
    void durationUnitDefaultsToMilliseconds(String setting, String key, long millis)
            throws IOException {
        assertThat(
                        read(CONFIG_TEMPLATE.formatted(setting))
                                .config()
                                .getDuration("belay." + key)
                                .toMillis())
                .isEqualTo(millis);
    }

    @ParameterizedTest
    @ValueSource(strings = {"off", "Off", "no", "false"})
    void acceptsSynonymsForOff(String value) throws IOException {
        assertThat(
                        read(CONFIG_TEMPLATE.formatted("fencing.after-silence = " + value))
                                .optionalDuration("belay.fencing.after-silence"))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Winter#2026",
                "2026#1",
                "a//b",
                "'secret'",
                "“secret”",
                "secret!",
                "ab=cd",
                "a:b",
                "pa$word"
            })
    void rejectsMisquotedPasswordWithoutRevealingIt(String password) throws IOException {
        var agentTemplate =
                "fencing.agents.bravo { program = /bin/true, options {\n password = %s\n } }";

        assertThat(errorsIn(CONFIG_TEMPLATE.formatted(agentTemplate.formatted(password))))
                .singleElement()
                .asString()
                .startsWith("line 4: put the value of 'password' in double quotes")
                .doesNotContain(password);

        var quotedConfig =
                read(CONFIG_TEMPLATE.formatted(agentTemplate.formatted("\"" + password + "\"")));
        assertThat(quotedConfig.fenceAgents().agents().values())
                .singleElement()
                .satisfies(settings ->
                        assertThat(settings.options()).isEqualTo(Map.of("password", password)));
    }

    @Test
    void acceptsCommentsAndEmbeddedQuotes() throws IOException {
        var configFile =
                read(
                        CONFIG_TEMPLATE.formatted(
                                """
                                http.port = 7350#the usual
                                  # uplinks { br0 = 'eth0' }
                                  node.data-dir = /srv/o'neill // where it is
                                """));

        assertThat(configFile.config().getString("belay.node.data-dir")).isEqualTo("/srv/o'neill");
    }

    static Stream<Arguments> invalidHocon() {
        return Stream.of(
                Arguments.of("{ name = alpha address = 10.0.0.11 }", "line 1", "missing comma"),
                Arguments.of("belay {\n node.name = alpha\n", "line 1", "unclosed {"),
                Arguments.of(
                        "belay {\n cluster.nodes = [\n { name = a\n { name = b }\n ]\n}",
                        "line 3",
                        "unclosed {"),
                Arguments.of("belay {\n}\n}\n", "line 3", "unmatched }"),
                Arguments.of("belay {\n node.name = \"alpha\n}", "line 2", "double quote"),
                Arguments.of("belay {\n http.port 7350\n}", "line 2", "missing equals sign"),
                Arguments.of(
                        "belay {\n node.data-dir = //srv\n http.port = 7350\n}",
                        "line 2",
                        "'node.data-dir' has no value"),
                Arguments.of(
                        "belay {\n x { password = #secret\n }\n}",
                        "line 2",
                        "'password' has no value"),
                Arguments.of("belay:\n  node:\n    name: alpha\n", "line 1", "put them in braces"),
                Arguments.of("[belay]\nnode.name = alpha\n", "line 1", "inside belay {"),
                Arguments.of(
                        "belay {\n server.memory-mib = 16,384\n}",
                        "line 2",
                        "cannot contain commas"),
                Arguments.of(
                        "belay {\n x { api = http://10.0.0.11:7350 }\n}",
                        "line 2",
                        "put the value of 'api' in double quotes"));
    }

    @ParameterizedTest
    @MethodSource("invalidHocon")
    void reportsRootCauseOfSyntaxError(String text, String expectedLine, String expectedText) {
        assertThat(errorsIn(text))
                .first()
                .asString()
                .startsWith(expectedLine)
                .contains(expectedText);
    }

    @Test
    void rejectsUnusedSettingsOutsideBelayBlock() throws IOException {
        var validConfig = CONFIG_TEMPLATE.formatted("");

        assertThat(errorsIn("http.address = 0.0.0.0\n" + validConfig))
                .singleElement()
                .asString()
                .startsWith("line 1: 'http'")
                .contains("outside belay { }");
        assertThat(errorsIn(validConfig + "nodes = 3\n"))
                .singleElement()
                .asString()
                .contains("'nodes'");
        assertThat(errorsIn(validConfig.replace("belay", "Belay")))
                .anySatisfy(error -> assertThat(error).contains("mean belay?"));

        // A top-level key is allowed if it is used in a substitution or belongs to a library.
        assertThat(
                        read(
                                "net = \"10.0.9\"\n"
                                        + CONFIG_TEMPLATE.formatted("gateways.br0 = ${net}.1")))
                .isNotNull();
        assertThat(read(validConfig + "pekko.loglevel = DEBUG\n")).isNotNull();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '~',
            value = {
                "name = witness, address = 10.0.0.13, role = witness, vote = no | mean voter?",
                "name = witness, address = 10.0.0.13, role = witness, port = 1  | belay.cluster.port",
                "name = witness, address = 10.0.0.13, role = voter              | server or witness",
                "name = witness, address = 10.0.0.13                            | witness, has no role",
                "name = Witness, address = 10.0.0.13, role = witness            | a-z",
                "name = bravo, address = 10.0.0.13, role = witness              | two nodes have the name bravo",
                "name = witness, address = 10.0.0.12, role = witness            | two nodes have the address 10.0.0.12",
                "name = witness, address = 10.0.0.312, role = witness           | 10.0.0.312",
                "name = witness, address = 10.0.0.13/24, role = witness         | use 10.0.0.13 without",
                "name = witness, address = \"10.0.0.13:7355\", role = witness   | use 10.0.0.13 without",
                "name = witness, address = 10.0.0. 13, role = witness           | such as 10.0.0.11",
                "name = witness, address = 0.0.0.0, role = witness              | cannot connect to 0.0.0.0",
                "name = witness, address = 127.0.0.1, role = witness            | loopback"
            })
    void rejectsInvalidNodeEntry(String node, String expectedText) {
        assertThat(
                        errorsIn(
                                CONFIG_TEMPLATE
                                        .formatted("")
                                        .replace(
                                                "name = witness, address = 10.0.0.13, role = witness",
                                                node)))
                .singleElement()
                .asString()
                .startsWith("line 7: ")
                .contains(expectedText);
    }

    @Test
    void acceptsIpv6AddressesWithOrWithoutBrackets() throws IOException {
        var text = CONFIG_TEMPLATE.formatted("").replaceAll("10\\.0\\.0\\.(..)", "\"fd00::$1\"");

        for (var variant : List.of(text, text.replaceAll("fd00::..", "[$0]"))) {
            assertThat(read(variant).nodeDirectory().nodes())
                    .extracting(Node::address)
                    .containsExactly("[fd00::11]", "[fd00::12]", "[fd00::13]");
        }
    }

    @Test
    void listsValidNamesWhenNodeNameIsUnknown() {
        assertThat(
                        errorsIn(
                                CONFIG_TEMPLATE
                                        .formatted("")
                                        .replace("node.name = alpha", "node.name = alhpa")))
                .singleElement()
                .asString()
                .startsWith("line 2: ")
                .contains("alpha, bravo, witness", "Did you mean alpha?");
    }

    @Test
    void acceptsFenceAgentOfRemovedServer() throws IOException {
        var configFile =
                read(CONFIG_TEMPLATE.formatted("fencing.agents.old-one { program = /bin/true }"));

        assertThat(configFile.fenceAgents().unknownServers()).containsExactly("old-one");
        assertThat(configFile.fenceAgents().agents()).containsKey(new ServerName("old-one"));
    }

    @Test
    void acceptsCommonEncodingsAndLineEndings() throws IOException {
        var text = CONFIG_TEMPLATE.formatted("http.port = 7351");

        for (var variant : List.of(text, text.replace("\n", "\r\n"), text.replace("\n", "\r"))) {
            assertThat(read(variant).config().getInt("belay.http.port")).isEqualTo(7351);
            assertThat(read(variant, StandardCharsets.UTF_16).config().getInt("belay.http.port"))
                    .isEqualTo(7351);
        }
        assertThat(read("\uFEFF" + text).config().getInt("belay.http.port")).isEqualTo(7351);
        assertThat(read(text + "# Büro\n", StandardCharsets.ISO_8859_1)).isNotNull();
    }

    @Test
    void distinguishesEmptyFileFromMissingFile() {
        assertThat(errorsIn("\n"))
                .anySatisfy(error -> assertThat(error).contains("belay.node.name"))
                .anySatisfy(error -> assertThat(error).contains("belay.cluster.nodes is missing"));
        assertThat(
                        assertThrows(
                                        InvalidConfigException.class,
                                        () -> ConfigFile.read(directory.resolve("none.conf")))
                                .errors())
                .singleElement()
                .asString()
                .contains("missing or unreadable");
    }

    @Test
    void reportsErrorsInIncludedFiles() throws IOException {
        Files.writeString(directory.resolve("port.conf"), "http.port = 7352\nhttp.prot = 1\n");

        assertThat(errorsIn(CONFIG_TEMPLATE.formatted("include \"port.conf\"")))
                .singleElement()
                .asString()
                .contains("port.conf, line 2", "belay.http.prot");
    }
}
