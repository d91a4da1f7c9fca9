package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests {@link BridgeFirewall} against the real iptables, and therefore requires root. */
@Tag("tools")
class BridgeFirewallTest {
    private static final String BRIDGE = "blyc-test";

    @Test
    void insertsAcceptRuleBeforeAllOtherRules() {
        assumeTrue(Shell.isInstalled("iptables"), "iptables is not installed");
        BridgeFirewall.addAcceptRule(BRIDGE);
        try {
            assertThat(forwardRules().lines().filter(rule -> rule.startsWith("-A")).findFirst())
                    .contains("-A FORWARD -i blyc-test -o blyc-test -j ACCEPT");
        } finally {
            BridgeFirewall.removeAcceptRule(BRIDGE);
        }
        assertThat(forwardRules()).doesNotContain(BRIDGE);
    }

    private static String forwardRules() {
        return Shell.run("iptables", "--wait", "10", "-S", "FORWARD");
    }
}
