package dev.belay.health;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.os.Tool;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Uses imitated answers. {@code ServerHardwareTest} has a real ipmitool and OpenIPMI's simulator.
 */
class BmcSensorTest {
    private static final String SUPPLIES =
            """
            Status           | 62h | ok  | 10.1 | Presence detected
            Status           | 63h | ok  | 10.2 | %s
            Status           | 64h | ok  | 10.3 |\s
            Current 1        | 6Ah | ns  | 10.1 | No Reading
            """;

    @TempDir private Path directory = Path.of("");

    private final Map<String, String> answers = new HashMap<>();
    private final AtomicInteger logins = new AtomicInteger();

    private BmcAccount account(String address, String fingerprint, String... ignored) {
        return new BmcAccount(
                address,
                "monitor",
                directory.resolve("password"),
                fingerprint,
                Set.of(ignored),
                Duration.ofMinutes(1));
    }

    private BmcSensor ipmi(String... ignored) throws IOException {
        Files.writeString(directory.resolve("ipmi0"), "");
        var account = account("local", "", ignored);
        return new BmcSensor(
                account,
                new Ipmi(
                        account,
                        directory,
                        command ->
                                new Tool.Result(0, answers.getOrDefault(command.getLast(), ""))));
    }

    private static List<String> problems(BmcSensor sensor) {
        return sensor.poll().stream()
                .filter(Component::isUnhealthy)
                .map(component -> component.name() + ": " + component.reason())
                .toList();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    Presence detected, Power Supply AC lost | Status (10.2): the controller reports Power Supply AC lost
                    Presence detected, Failure detected     | Status (10.2): the controller reports Failure detected
                    Redundancy Lost                         | Status (10.2): the controller reports Redundancy Lost
                    ''                                      | Status (10.2): it was removed
                    0 Watts                                 | Status (10.2): it was removed
                    Presence detected, Predictive Failure Deasserted |
                    Presence detected, Fully Redundant      |
                    """)
    void reportsSupplyThatStopsWorkingButNoEmptyBay(String state, String problem)
            throws IOException {
        var sensor = ipmi();
        answers.put("Power Supply", SUPPLIES.formatted("Presence detected"));
        assertThat(sensor.poll())
                .extracting(Component::name)
                .containsExactly("Current 1", "Status (10.1)", "Status (10.2)", "");

        answers.put("Power Supply", SUPPLIES.formatted(state));

        assertThat(problems(sensor)).isEqualTo(Stream.ofNullable(problem).toList());
        assertThat(problems(ipmi("Status (10.2)"))).isEmpty();
    }

    @Test
    void secondPartOfTheSameNameLeavesNoStaleOne() throws IOException {
        var sensor = ipmi();
        answers.put("Fan", "Fan | 01h | ok | 7.1 | Device Present");
        assertThat(sensor.poll()).extracting(Component::name).contains("Fan");

        answers.merge("Fan", "\nFan | 02h | ok | 7.2 | Device Present", String::concat);

        assertThat(sensor.poll())
                .extracting(Component::name)
                .containsExactly("Fan (7.1)", "Fan (7.2)", "");
    }

    @Test
    void missingControllerIsUnknown() {
        var account = account("local", "");
        var sensor =
                new BmcSensor(
                        account,
                        new Ipmi(
                                account,
                                directory,
                                _ -> {
                                    throw new AssertionError("nothing is asked");
                                }));

        assertThat(sensor.poll())
                .extracting(Component::health)
                .containsExactly(Health.UNKNOWN, Health.UNKNOWN);
        assertThat(BmcSensor.of(account("off", "")).poll()).isEmpty();
    }

    @Test
    void anyOutputGivesFewShortPrintableComponents() throws IOException {
        var random = new Random(1);
        for (int round = 0; round < 200; round++) {
            var output =
                    new StringBuilder(
                            SUPPLIES.formatted("Failure detected").repeat(random.nextInt(1, 200)));
            for (int change = 0; change < 20; change++) {
                output.setCharAt(random.nextInt(output.length()), (char) random.nextInt(256));
            }
            answers.put("Fan", output.toString());

            assertThat(ipmi().poll())
                    .hasSizeLessThanOrEqualTo(BmcSensor.MAX_COMPONENTS + 2)
                    .allSatisfy(component ->
                            assertThat(component.name() + component.reason())
                                    .matches("[ -~]{0,400}"));
        }
    }

    @Test
    void redfishGetsThePasswordOnlyWhenTrustedAndBothSchemasAreRead() throws Exception {
        answers.put(
                "Chassis",
                "{'Members': [{'@odata.id': '/redfish/v1/old'}, {'@odata.id': '/redfish/v1/new'}]}");
        answers.put("old", "{'Power': {'@odata.id': '/redfish/v1/power'}}");
        answers.put(
                "power",
                "{'PowerSupplies': [{'Name': 'PS1', 'Status': {'Health': 'Critical'}}, {'Name': 'PS2', 'Status': {'State': 'Absent', 'Health': null}}]}");
        answers.put("new", "{'ThermalSubsystem': {'@odata.id': '/redfish/v1/thermal'}}");
        answers.put("thermal", "{'Fans': {'@odata.id': '/redfish/v1/fans'}}");
        answers.put("fans", "{'Members': [{'@odata.id': '/redfish/v1/fan'}]}");
        answers.put(
                "fan", "{'Name': 'Fan 1', 'Status': {'State': 'Enabled', 'Health': 'Warning'}}");
        var server = startRedfish();
        try {
            var address = "https://127.0.0.1:" + server.getAddress().getPort();
            Files.writeString(directory.resolve("password"), "wrong\n");
            var untrusted = BmcSensor.of(account(address, "")).poll().getFirst().reason();
            assertThat(untrusted).contains("belay.bmc.fingerprint = ");
            assertThat(logins).hasValue(0);

            var sensor = BmcSensor.of(account(address, untrusted.replaceFirst(".* ", "")));
            assertThat(sensor.poll())
                    .isEqualTo(sensor.poll())
                    .allMatch(component -> component.reason().contains("refuses the login"));
            assertThat(logins).hasValue(1);

            Files.writeString(directory.resolve("password"), "secret\n");
            assertThat(problems(sensor))
                    .containsExactly(
                            "PS1: the controller rates its health as Critical",
                            "Fan 1: the controller rates its health as Warning");
            var fan = answers.remove("fan");
            assertThat(sensor.poll())
                    .filteredOn(component -> component.kind() == Component.Kind.FAN)
                    .extracting(Component::health)
                    .containsExactly(Health.UNKNOWN);
            answers.put("fan", fan);
            answers.put("fans", "{'Members': []}");
            assertThat(problems(sensor)).contains("Fan 1: it was removed");
            for (var answer :
                    List.of(
                            "<html>",
                            " ".repeat(2 << 20),
                            "{'Members': [{'@odata.id': '//127.0.0.1:1/redfish/v1/fan'}]}")) {
                answers.put("fans", answer);
                assertThat(sensor.poll())
                        .extracting(Component::health)
                        .containsOnly(Health.UNKNOWN);
            }
        } finally {
            server.stop(0);
        }
    }

    private HttpsServer startRedfish() throws Exception {
        var server =
                HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(
                new HttpsConfigurator(
                        SelfSignedCertificate.loadOrCreate(
                                        directory, "bmc.test", "127.0.0.1", Instant.now())
                                .sslContext()));
        server.createContext(
                "/redfish/v1/",
                exchange -> {
                    try (exchange) {
                        logins.incrementAndGet();
                        var body =
                                answers.getOrDefault(
                                                exchange.getRequestURI()
                                                        .getPath()
                                                        .replaceFirst(".*/", ""),
                                                "")
                                        .replace('\'', '"')
                                        .getBytes(StandardCharsets.UTF_8);
                        exchange.sendResponseHeaders(
                                "Basic bW9uaXRvcjpzZWNyZXQ="
                                                .equals(
                                                        exchange.getRequestHeaders()
                                                                .getFirst("Authorization"))
                                        ? (body.length > 0 ? 200 : 404)
                                        : 401,
                                body.length);
                        exchange.getResponseBody().write(body);
                    }
                });
        server.start();
        return server;
    }
}
