package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ForwardRulesTest {
    /**
     * Adds a rule to Docker's default rule set, and returns the tables that would drop VM traffic.
     */
    private static List<String> blockingTablesWithDocker(String extraRule) {
        return ForwardRules.findBlockingTables(
                """
                table ip nat {
                	chain POSTROUTING {
                		type nat hook postrouting priority srcnat; policy accept;
                	}
                }
                table ip filter {
                	chain INPUT {
                		type filter hook input priority filter; policy drop;
                		tcp dport 22 counter packets 7 bytes 420 accept
                	}
                	chain DOCKER-USER {
                		%s
                		counter packets 7 bytes 420 return
                	}
                	chain FORWARD {
                		type filter hook forward priority filter; policy drop;
                		counter packets 7 bytes 420 jump DOCKER-USER
                		ct state related,established counter packets 0 bytes 0 accept
                		iifname "docker0" oifname != "docker0" counter packets 0 bytes 0 accept
                	}
                }
                """
                        .formatted(extraRule),
                Set.of("br0"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "iifname \"virbr*\" counter packets 0 bytes 0 accept",
                "meta l4proto icmp counter packets 0 bytes 0 accept"
            })
    void reportsTableThatDropsVmTraffic(String extraRule) {
        assertThat(blockingTablesWithDocker(extraRule)).containsExactly("ip filter");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "iifname \"br0\" oifname \"br0\" counter packets 7 bytes 420 accept",
                "iifname \"br*\" counter packets 7 bytes 420 accept",
                "iifname { \"br0\", \"br1\" } accept",
                "xt match \"physdev\" counter packets 7 bytes 420 accept",
                "ip saddr 10.0.0.0/8 accept",
                "counter packets 7 bytes 420 accept"
            })
    void ignoresTableThatMayAcceptVmTraffic(String extraRule) {
        assertThat(blockingTablesWithDocker(extraRule)).isEmpty();
    }

    @Test
    void treatsFinalRejectRuleAsDropPolicy() {
        assertThat(
                        ForwardRules.findBlockingTables(
                                """
                                table inet firewalld {
                                	chain filter_FORWARD {
                                		type filter hook forward priority filter + 10; policy accept;
                                		ct state { established, related } accept
                                		ct status dnat accept
                                		iifname "lo" accept
                                		jump filter_FORWARD_ZONES
                                		reject with icmpx admin-prohibited
                                	}
                                	chain filter_FORWARD_ZONES {
                                		goto filter_FWD_public
                                	}
                                	chain filter_FWD_public {
                                		meta l4proto { icmp, ipv6-icmp } accept
                                	}
                                }
                                """,
                                Set.of("br0")))
                .containsExactly("inet firewalld");
    }

    @Test
    void ignoresTableThatForwardsEverything() {
        assertThat(
                        ForwardRules.findBlockingTables(
                                """
                                table inet filter {
                                	chain forward {
                                		type filter hook forward priority filter; policy accept;
                                	}
                                	chain input {
                                		type filter hook input priority filter; policy drop;
                                	}
                                }
                                """,
                                Set.of("br0")))
                .isEmpty();
    }
}
