package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the firewall rules that isolate a server to simulate its failure. The rules are applied in
 * a separate network namespace, which requires root. {@code ServerDrillTest} covers isolation end
 * to end.
 */
@Tag("network")
@Timeout(300)
class KernelIsolationTest {
    /**
     * Connects to a closed port, and prints "refused" if the address is reachable or "silent" if
     * the packets are dropped.
     */
    private static final String PROBE_COMMAND =
            "timeout 1 bash -c 'exec 3<>/dev/tcp/%s/9' 2>/dev/null; [ $? = 124 ] && echo silent || echo refused\n";

    @Test
    void dropsTrafficToPeersUntilRulesExpire() {
        var rules =
                KernelIsolation.rules(
                        List.of(
                                InetAddress.ofLiteral("127.0.0.2"),
                                InetAddress.ofLiteral("fd00::2")),
                        Duration.ofSeconds(4));

        var result =
                Tool.run(
                        Duration.ofSeconds(60),
                        "ip link set lo up\n%snft -f - <<'END'\n%sEND\n%s%suntil %s do :; done\n%s"
                                .formatted(
                                        PROBE_COMMAND.formatted("127.0.0.2"),
                                        rules,
                                        PROBE_COMMAND.formatted("127.0.0.2"),
                                        PROBE_COMMAND.formatted("127.0.0.3"),
                                        "! nft list table inet belay_drill | grep -q expires;",
                                        PROBE_COMMAND.formatted("127.0.0.2")),
                        List.of("unshare", "--net", "sh", "-s"));

        assertThat(result.output().lines())
                .containsExactly("refused", "silent", "refused", "refused");
    }

    @Test
    void refusesIsolationWhenPeerSharesLocalAddress() {
        var isolation = new KernelIsolation(() -> List.of("127.0.0.1"));

        assertThat(isolation.findMissingPrerequisite().toCompletableFuture().join())
                .hasValueSatisfying(
                        reason -> assertThat(reason).contains("127.0.0.1", "shares the address"));
    }
}
