package dev.belay.lab;

import java.util.ArrayList;
import java.util.List;

/**
 * Adds an iptables rule that allows forwarding on a lab's bridge, because Docker makes iptables
 * drop bridged traffic. Docker may start at any time, so the rule is added even if Docker is not
 * running.
 */
final class BridgeFirewall {
    private static final String IPTABLES = "iptables";

    private BridgeFirewall() {}

    static void addAcceptRule(String bridge) {
        changeRule("-I", bridge);
    }

    static void removeAcceptRule(String bridge) {
        changeRule("-D", bridge);
    }

    private static void changeRule(String operation, String bridge) {
        if (!Shell.isInstalled(IPTABLES)) {
            return; // Without iptables, there is no iptables rule to override.
        }
        var command = new ArrayList<>(List.of(IPTABLES, "--wait", "10", operation, "FORWARD"));
        command.addAll(List.of("-i", bridge, "-o", bridge, "-j", "ACCEPT"));
        // Ignore failures: the kernel may lack iptables support, or the rule may already be
        // deleted.
        Shell.tryRun("", command.toArray(String[]::new));
    }
}
