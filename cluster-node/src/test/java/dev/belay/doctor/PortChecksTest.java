package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.doctor.ConnectivityCheck.PortStatus;
import dev.belay.doctor.DoctorContext.Ports;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.doctor.LocalPortCheck.RequiredPort;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how {@code belay doctor} checks the ports of the local node and of its peers. */
class PortChecksTest {
    private static final Ports PORTS = new Ports(7355, 7356, 7357, 7358, 7359, 7350);
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "10.0.0.12", 7355, true, "");
    private static final List<RequiredPort> REQUIRED_PORTS =
            List.of(
                    new RequiredPort("tcp", "10.0.0.11", 7356, "belay.journal.port"),
                    new RequiredPort("udp", "10.0.0.11", 7359, "belay.detour.port"));

    /** Evaluates lines of {@code ss} output, treating process 7 as a Belay node. */
    private static List<Finding> evaluateLocalPorts(boolean isRoot, String... lines) {
        return LocalPortCheck.evaluate(
                REQUIRED_PORTS,
                List.of(lines).stream()
                        .flatMap(line ->
                                LocalPortCheck.parseSsLine(
                                        line,
                                        pid ->
                                                pid == 7
                                                        ? List.of("java", "dev.belay.Main")
                                                        : List.of("other"))
                                        .stream())
                        .toList(),
                isRoot);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "tcp LISTEN 0 4096 10.0.0.11:7356 0.0.0.0:* users:((\"nginx\",pid=9,fd=6))",
                "tcp   LISTEN 0      511     *:7356  *:*    users:((\"nginx\",pid=9,fd=6))",
                "tcp LISTEN 0 1 [::ffff:10.0.0.11]:7356 *:* users:((\"nginx\",pid=9,fd=6),(\"nginx\",pid=8,fd=6))",
                "tcp LISTEN 0 1 10.0.0.11%eth0:7356 0.0.0.0:* users:((\"nginx\",pid=9,fd=6))"
            })
    void reportsProgramThatOccupiesPort(String line) {
        assertThat(evaluateLocalPorts(true, line, line))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.BAD);
                    assertThat(finding.subject()).isEqualTo("port 7356");
                    assertThat(finding.description()).contains("nginx (process 9)");
                    assertThat(finding.remedy()).contains("belay.journal.port");
                });
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "tcp LISTEN 0 1 127.0.0.1:7356 0.0.0.0:* users:((\"nginx\",pid=9,fd=6))",
                "udp UNCONN 0 0 0.0.0.0:7356 0.0.0.0:* users:((\"nginx\",pid=9,fd=6))",
                "tcp LISTEN 0 1 *:17356 *:* users:((\"nginx\",pid=9,fd=6))",
                "udp UNCONN 0 0 0.0.0.0:7359 0.0.0.0:*",
                "malformed line"
            })
    void ignoresKernelSocketsAndUnrelatedSockets(String line) {
        assertThat(evaluateLocalPorts(true, line))
                .extracting(Finding::verdict)
                .containsExactly(Verdict.GOOD);
    }

    @Test
    void acceptsPortsThatAreFreeOrUsedByBelay() {
        assertThat(
                        evaluateLocalPorts(
                                true, "tcp LISTEN 0 1 *:7356 *:* users:((\"java\",pid=7,fd=6))"))
                .extracting(Finding::description)
                .singleElement()
                .asString()
                .contains("in use by Belay", "7356, 7359");
        assertThat(evaluateLocalPorts(true))
                .extracting(Finding::description)
                .first()
                .asString()
                .contains("free: 7356");
    }

    @Test
    void portWithUnknownOwnerFailsCheckOnlyWhenRunAsRoot() {
        var line = "tcp LISTEN 0 1 *:7356 *:*";
        assertThat(evaluateLocalPorts(false, line))
                .extracting(Finding::verdict)
                .containsExactly(Verdict.UNKNOWN);
        assertThat(evaluateLocalPorts(true, line))
                .extracting(Finding::verdict)
                .containsExactly(Verdict.BAD);
    }

    /**
     * LOOPBACK means that the peer's host name resolves to a loopback address. POOR is a warning,
     * and BAD is a failure.
     */
    @ParameterizedTest
    @CsvSource({
        "OPEN,    OPEN,    OPEN,    OPEN,    GOOD, ports are reachable",
        "OPEN,    OPEN,    OPEN,    REFUSED, GOOD, ports are reachable",
        "OPEN,    OPEN,    OPEN,    NO_RESPONSE, BAD,  'dropping traffic to 10.0.0.12, port 7358'",
        "OPEN,    OPEN,    REFUSED, REFUSED, BAD,  refusing connections on port 7356",
        "REFUSED, REFUSED, REFUSED, REFUSED, POOR, not running",
        "REFUSED, REFUSED, REFUSED, OPEN,    POOR, not running",
        "NO_RESPONSE, NO_RESPONSE, NO_RESPONSE, NO_RESPONSE, BAD,  No response",
        "UNRESOLVED, UNRESOLVED, UNRESOLVED, UNRESOLVED, BAD,  Cannot resolve",
        "LOOPBACK, LOOPBACK, LOOPBACK, LOOPBACK, BAD,  loopback"
    })
    void derivesVerdictFromStatusOfPeerPorts(
            PortStatus clusterPort,
            PortStatus livenessPort,
            PortStatus journalPort,
            PortStatus replicaLivenessPort,
            Verdict verdict,
            String description) {
        var ports = ConnectivityCheck.portsToProbe(BRAVO, PORTS);
        var statuses = List.of(clusterPort, livenessPort, journalPort, replicaLivenessPort);
        Map<Integer, PortStatus> statusByPort = new LinkedHashMap<>();
        for (int i = 0; i < statuses.size(); i++) {
            statusByPort.put(ports.get(i), statuses.get(i));
        }
        var finding = ConnectivityCheck.evaluate(BRAVO, statusByPort, PORTS.replicaLiveness());
        assertThat(finding.verdict()).isEqualTo(verdict);
        assertThat(finding.description()).contains(description);
    }

    @Test
    void distinguishesOpenFromClosedPort() throws IOException {
        var loopback = InetAddress.getLoopbackAddress();
        try (var listeningSocket = new ServerSocket(0, 1, loopback);
                var boundSocket = new Socket()) {
            // Reserve the port without listening on it.
            boundSocket.bind(new InetSocketAddress(loopback, 0));
            assertThat(ConnectivityCheck.probe("127.0.0.1", listeningSocket.getLocalPort()))
                    .isEqualTo(PortStatus.OPEN);
            assertThat(ConnectivityCheck.probe("127.0.0.1", boundSocket.getLocalPort()))
                    .isEqualTo(PortStatus.REFUSED);
        }
    }
}
