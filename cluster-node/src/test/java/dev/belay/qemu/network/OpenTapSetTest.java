package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the nftables set of tap devices that may pass traffic. Timeouts are in milliseconds. Each
 * operation returns an error, or empty on success. The tests use this machine's kernel and require
 * root.
 */
@Tag("network")
@Timeout(300)
class OpenTapSetTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private final String table = "belay_test" + ProcessHandle.current().pid();
    private final OpenTapSet openTaps = new OpenTapSet(table, "open");

    @BeforeEach
    void createSet() {
        nft(
                "add table netdev %1$s\nadd set netdev %1$s open { type ifname; flags timeout; }\n"
                        .formatted(table));
    }

    @AfterEach
    void removeSet() {
        nft("delete table netdev %s\n".formatted(table));
    }

    @Test
    void addsTapThenChangesItsTimeoutThenRemovesIt() {
        assertThat(openTaps.renew(Map.of("tap0", 1_000_000L, "tap1", 1_000_000L))).isEmpty();
        assertThat(listSet()).contains("\"tap0\" timeout 16m40s").contains("\"tap1\"");
        assertThat(openTaps.renew(Map.of("tap0", 2_000_000L))).isEmpty();
        assertThat(listSet()).contains("\"tap0\" timeout 33m20s");
        assertThat(openTaps.renew(Map.of("tap0", 500_000L))).isEmpty();
        assertThat(listSet()).contains("\"tap0\" timeout 8m20s");
        assertThat(openTaps.remove(List.of("tap0", "never-added"))).isEmpty();
        assertThat(listSet()).doesNotContain("tap0").contains("\"tap1\"");
    }

    @Test
    void renewsManyTapsInOneUpdate() {
        var timeoutsByTap = new java.util.HashMap<String, Long>();
        for (var i = 0; i < 400; i++) {
            timeoutsByTap.put("blytap-%08d".formatted(i), 1_000_000L);
        }
        assertThat(openTaps.renew(timeoutsByTap)).isEmpty();
        assertThat(listSet()).contains("blytap-00000399");
    }

    @Test
    void deletesChainTogetherWithItsRules() {
        nft(
                "add chain netdev %1$s tap0\nadd rule netdev %1$s tap0 iifname @open accept\n"
                        .formatted(table));
        assertThat(openTaps.deleteChain("tap0")).isEmpty();
        assertThat(nft("list table netdev %s\n".formatted(table))).doesNotContain("tap0");
        assertThat(openTaps.deleteChain("tap0")).as("already deleted").isPresent();
        assertThat(openTaps.renew(Map.of("tap1", 1000L))).isEmpty();
    }

    @Test
    void reportsMissingSetAndRecoversWhenItIsRecreated() {
        nft("delete table netdev %s\n".formatted(table));
        assertThat(openTaps.renew(Map.of("tap0", 1000L))).isPresent();
        createSet();
        assertThat(openTaps.renew(Map.of("tap0", 1_000_000L))).isEmpty();
    }

    private String listSet() {
        return nft("list set netdev %s open\n".formatted(table));
    }

    private static String nft(String commands) {
        var result = Tool.run(TIMEOUT, commands, List.of("nft", "-f", "-"));
        assertThat(result.isSuccess()).as(result.errorMessage()).isTrue();
        return result.output();
    }
}
