package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Somebody at the switch between a lab's nodes, who hears all and may speak to each. */
final class Eavesdropper {
    private static final Pattern COUNTED = Pattern.compile("packets (\\d+) bytes");
    private static final String ADDRESS = "10.90.%s.250/24";

    private final Lab lab;

    Eavesdropper(Lab lab) {
        this.lab = lab;
        var network = lab.clusterAddress("alpha").split("\\.")[2];
        assertThat(
                        inSwitch(
                                "ip",
                                "address",
                                "replace",
                                ADDRESS.formatted(network),
                                "dev",
                                "cluster"))
                .isZero();
    }

    /**
     * Begins to count what nodes send each other, apart from what the tunnel encrypts. A kernel
     * that boots may also say (ICMP) that the tunnel is not there yet.
     */
    void listen() throws IOException {
        feed(
                """
                add table bridge ear
                delete table bridge ear
                table bridge ear {
                  chain heard {
                    type filter hook forward priority -400; policy accept;
                    udp sport 7354 udp dport 7354 counter return comment "encrypted"
                    ip protocol { tcp, udp } counter comment "readable"
                  }
                }
                """);
    }

    long encrypted() throws IOException {
        return counted("encrypted");
    }

    long readable() throws IOException {
        return counted("readable");
    }

    private long counted(String comment) throws IOException {
        var process = start("nft", "list", "table", "bridge", "ear");
        var rules = new String(process.getInputStream().readAllBytes());
        return rules.lines()
                .filter(line -> line.contains('"' + comment + '"'))
                .flatMap(line -> COUNTED.matcher(line).results())
                .mapToLong(found -> Long.parseLong(found.group(1)))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no such counter in " + rules));
    }

    /** Whether a node's port answers a stranger on the cluster's network. */
    boolean reaches(String node, int port) {
        return inSwitch(
                        "timeout",
                        "1",
                        "bash",
                        "-c",
                        "exec 3<>/dev/tcp/%s/%d".formatted(lab.clusterAddress(node), port))
                == 0;
    }

    private int inSwitch(String... command) {
        try {
            var process = start(command);
            assertThat(process.waitFor(10, TimeUnit.SECONDS)).isTrue();
            return process.exitValue();
        } catch (IOException e) {
            throw new AssertionError(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError(e);
        }
    }

    private void feed(String rules) throws IOException {
        var process = start("nft", "-f", "-");
        try (var input = process.outputWriter()) {
            input.write(rules);
        }
        var said = new String(process.getInputStream().readAllBytes());
        assertThat(process.onExit().join().exitValue()).as(said).isZero();
    }

    private Process start(String... command) throws IOException {
        var all = new java.util.ArrayList<>(List.of("ip", "netns", "exec", lab.switchNamespace()));
        all.addAll(List.of(command));
        return new ProcessBuilder(all).redirectErrorStream(true).start();
    }
}
