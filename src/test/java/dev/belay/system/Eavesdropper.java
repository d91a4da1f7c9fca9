package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Simulates an outsider who is attached to the network switch of a test cluster. The outsider sees
 * all traffic and can try to connect to each node.
 */
final class Eavesdropper {
    private static final Pattern PACKET_COUNTER = Pattern.compile("packets (\\d+) bytes");
    private static final String ADDRESS_FORMAT = "10.90.%s.250/24";

    private final Lab lab;

    Eavesdropper(Lab lab) {
        this.lab = lab;
        var subnetOctet = lab.clusterAddress("alpha").split("\\.")[2];
        assertThat(
                        runInSwitchNamespace(
                                "ip",
                                "address",
                                "replace",
                                ADDRESS_FORMAT.formatted(subnetOctet),
                                "dev",
                                "cluster"))
                .isZero();
    }

    /**
     * Starts counting encrypted and plaintext packets between nodes, in an nftables table named
     * "ear". ICMP is not counted, because a booting node sends "port unreachable" in plaintext
     * until its encrypted tunnel is up. Neither is the join port, which has its own TLS, and on
     * which nodes look for a recovered cluster.
     */
    void startCounting() throws IOException {
        loadRules(
                """
                add table bridge ear
                delete table bridge ear
                table bridge ear {
                    set flows {
                        typeof ip saddr . th sport . ip daddr . th dport
                        flags dynamic
                        counter
                    }
                    chain heard {
                    type filter hook forward priority -400; policy accept;
                    udp sport 7354 udp dport 7354 counter return comment "encrypted"
                    tcp sport 7360 return
                        tcp dport 7360 return
                        ip protocol { tcp, udp } counter comment "readable"
                        ip protocol { tcp, udp } add @flows { ip saddr . th sport . ip daddr . th dport }
                  }
                }
                """);
    }

    long encryptedPacketCount() throws IOException {
        return packetCount("encrypted");
    }

    void assertNoPlaintext() throws IOException {
        assertThat(packetCount("readable")).as("plaintext packets: %s", listTable()).isZero();
    }

    private String listTable() throws IOException {
        var process = startInSwitchNamespace("nft", "list", "table", "bridge", "ear");
        return new String(process.getInputStream().readAllBytes());
    }

    private long packetCount(String ruleComment) throws IOException {
        var rules = listTable();
        return rules.lines()
                .filter(line -> line.contains('"' + ruleComment + '"'))
                .flatMap(line -> PACKET_COUNTER.matcher(line).results())
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no such counter in " + rules));
    }

    boolean canConnect(String node, int port) {
        return runInSwitchNamespace(
                        "timeout",
                        "1",
                        "bash",
                        "-c",
                        "exec 3<>/dev/tcp/%s/%d".formatted(lab.clusterAddress(node), port))
                == 0;
    }

    private int runInSwitchNamespace(String... command) {
        try {
            var process = startInSwitchNamespace(command);
            assertThat(process.waitFor(10, TimeUnit.SECONDS)).isTrue();
            return process.exitValue();
        } catch (IOException e) {
            throw new AssertionError(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError(e);
        }
    }

    private void loadRules(String rules) throws IOException {
        var process = startInSwitchNamespace("nft", "-f", "-");
        try (var input = process.outputWriter()) {
            input.write(rules);
        }
        var output = new String(process.getInputStream().readAllBytes());
        assertThat(process.onExit().join().exitValue()).as(output).isZero();
    }

    private Process startInSwitchNamespace(String... command) throws IOException {
        var args = new java.util.ArrayList<>(List.of("ip", "netns", "exec", lab.switchNamespace()));
        args.addAll(List.of(command));
        return new ProcessBuilder(args).redirectErrorStream(true).start();
    }
}
