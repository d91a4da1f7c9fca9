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

/** Files as people write them: what is wrong is said with its line and what to write. */
class ConfigFileTest {
    /** The setting that is tried stands in line 3. */
    private static final String THREE =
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

    @TempDir private Path folder;

    private ConfigFile read(String text) throws IOException {
        return read(text, StandardCharsets.UTF_8);
    }

    private ConfigFile read(String text, Charset charset) throws IOException {
        return ConfigFile.read(Files.writeString(folder.resolve("belay.conf"), text, charset));
    }

    private List<String> mistakes(String text) {
        return assertThrows(BadConfiguration.class, () -> read(text)).mistakes();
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
    void aValueThatCannotBeMeantIsRefusedWithTheRightOne(String setting, String remedy) {
        assertThat(mistakes(THREE.formatted(setting)))
                .singleElement()
                .asString()
                .startsWith("line 3: ")
                .contains(remedy);
    }

    @ParameterizedTest
    @CsvSource({
        "membership.confirm-refused = 30000, membership.confirm-refused, 30000",
        "calm.cool-down = 60000, calm.cool-down, 60000",
        "lockstep.silence = 300, lockstep.silence, 300",
        "detour.trust-after = \"45 seconds\", detour.trust-after, 45000",
        "lease.margin = 0, lease.margin, 0"
    })
    void aNumberWithoutUnitIsStillOneOfMilliseconds(String setting, String key, long millis)
            throws IOException {
        assertThat(read(THREE.formatted(setting)).config().getDuration("belay." + key).toMillis())
                .isEqualTo(millis);
    }

    @ParameterizedTest
    @ValueSource(strings = {"off", "Off", "no", "false"})
    void whatIsSwitchedOffMayBeSaidInSeveralWays(String word) throws IOException {
        assertThat(
                        read(THREE.formatted("fencing.after-silence = " + word))
                                .timeOrOff("belay.fencing.after-silence"))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Winter#2026",
                "2026#1",
                "a//b",
                "'geheim'",
                "“geheim”",
                "geheim!",
                "ab=cd",
                "a:b",
                "pa$word"
            })
    void aPasswordThatWouldBeCutOrKeepItsQuotesIsRefusedAndNotShown(String password)
            throws IOException {
        var agent = "fencing.agents.bravo { program = /bin/true, options {\n password = %s\n } }";

        assertThat(mistakes(THREE.formatted(agent.formatted(password))))
                .singleElement()
                .asString()
                .startsWith("line 4: put the value of 'password' in double quotes")
                .doesNotContain(password);

        var quoted = read(THREE.formatted(agent.formatted("\"" + password + "\"")));
        assertThat(quoted.fenceAgents().agents().values())
                .singleElement()
                .satisfies(
                        read -> assertThat(read.options()).isEqualTo(Map.of("password", password)));
    }

    @Test
    void commentsAndTextsWithQuotesInsideAreFine() throws IOException {
        var own =
                read(
                        THREE.formatted(
                                """
                                http.port = 7350#the usual
                                  # uplinks { br0 = 'eth0' }
                                  node.data-dir = /srv/o'neill // where it is
                                """));

        assertThat(own.config().getString("belay.node.data-dir")).isEqualTo("/srv/o'neill");
    }

    static Stream<Arguments> textsThatHoconRefuses() {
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
                        "belay {\n x { password = #geheim\n }\n}",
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
    @MethodSource("textsThatHoconRefuses")
    void aSlipOfThePenIsNamedAndNotWhatItsReaderStumblesOver(
            String text, String line, String cause) {
        assertThat(mistakes(text)).first().asString().startsWith(line).contains(cause);
    }

    @Test
    void whatStandsOutsideTheBracesIsMissedByNobody() throws IOException {
        var good = THREE.formatted("");

        assertThat(mistakes("http.address = 0.0.0.0\n" + good))
                .singleElement()
                .asString()
                .startsWith("line 1: 'http'")
                .contains("outside belay { }");
        assertThat(mistakes(good + "nodes = 3\n")).singleElement().asString().contains("'nodes'");
        assertThat(mistakes(good.replace("belay", "Belay")))
                .anySatisfy(told -> assertThat(told).contains("mean belay?"));

        // Others refer to it, or libraries read it.
        assertThat(read("net = \"10.0.9\"\n" + THREE.formatted("gateways.br0 = ${net}.1")))
                .isNotNull();
        assertThat(read(good + "pekko.loglevel = DEBUG\n")).isNotNull();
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
    void aNodeInTheListThatCannotBeMeantIsRefused(String node, String cause) {
        assertThat(
                        mistakes(
                                THREE.formatted("")
                                        .replace(
                                                "name = witness, address = 10.0.0.13, role = witness",
                                                node)))
                .singleElement()
                .asString()
                .startsWith("line 7: ")
                .contains(cause);
    }

    @Test
    void ipv6AddressesNeedNoBracketsAndMayHaveThem() throws IOException {
        var text = THREE.formatted("").replaceAll("10\\.0\\.0\\.(..)", "\"fd00::$1\"");

        for (var form : List.of(text, text.replaceAll("fd00::..", "[$0]"))) {
            assertThat(read(form).nodes().nodes())
                    .extracting(Node::address)
                    .containsExactly("[fd00::11]", "[fd00::12]", "[fd00::13]");
        }
    }

    @Test
    void aNodeThatIsNotInTheListIsToldWhoIs() {
        assertThat(mistakes(THREE.formatted("").replace("node.name = alpha", "node.name = alhpa")))
                .singleElement()
                .asString()
                .startsWith("line 2: ")
                .contains("alpha, bravo, witness", "Did you mean alpha?");
    }

    @Test
    void theAgentOfAServerThatHasLeftDoesNoHarm() throws IOException {
        var own = read(THREE.formatted("fencing.agents.old-one { program = /bin/true }"));

        assertThat(own.fenceAgents().forNobody()).containsExactly("old-one");
        assertThat(own.fenceAgents().agents()).containsKey(new ServerName("old-one"));
    }

    /** As Windows and old Macs save them, too. */
    @Test
    void itIsReadHoweverEditorsSaveIt() throws IOException {
        var text = THREE.formatted("http.port = 7351");

        for (var saved : List.of(text, text.replace("\n", "\r\n"), text.replace("\n", "\r"))) {
            assertThat(read(saved).config().getInt("belay.http.port")).isEqualTo(7351);
            assertThat(read(saved, StandardCharsets.UTF_16).config().getInt("belay.http.port"))
                    .isEqualTo(7351);
        }
        assertThat(read("\uFEFF" + text).config().getInt("belay.http.port")).isEqualTo(7351);
        assertThat(read(text + "# Büro\n", StandardCharsets.ISO_8859_1)).isNotNull();
    }

    @Test
    void anEmptyFileAndNoneAreToldApart() {
        assertThat(mistakes("\n"))
                .anySatisfy(told -> assertThat(told).contains("belay.node.name"))
                .anySatisfy(told -> assertThat(told).contains("belay.cluster.nodes is missing"));
        assertThat(
                        assertThrows(
                                        BadConfiguration.class,
                                        () -> ConfigFile.read(folder.resolve("none.conf")))
                                .mistakes())
                .singleElement()
                .asString()
                .contains("missing or unreadable");
    }

    @Test
    void filesThatItIncludesAreRead() throws IOException {
        Files.writeString(folder.resolve("port.conf"), "http.port = 7352\nhttp.prot = 1\n");

        assertThat(mistakes(THREE.formatted("include \"port.conf\"")))
                .singleElement()
                .asString()
                .contains("port.conf, line 2", "belay.http.prot");
    }
}
