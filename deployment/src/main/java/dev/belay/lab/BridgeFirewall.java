package dev.belay.lab;

import java.util.ArrayList;
import java.util.List;

/**
 * Docker has iptables drop what this machine's bridges forward, from the moment that it starts. A
 * lab's own bridge is let through, whether Docker is there yet or not.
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
            return; // Then nobody filters with it either.
        }
        var command = new ArrayList<>(List.of(IPTABLES, "--wait", "10", operation, "FORWARD"));
        command.addAll(List.of("-i", bridge, "-o", bridge, "-j", "ACCEPT"));
        // This fails where the kernel lacks such filters, and where there is nothing to delete.
        Shell.tryRun("", command.toArray(String[]::new));
    }
}
