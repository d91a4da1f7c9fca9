package dev.belay.chaos;

import dev.belay.lab.Lab;
import dev.belay.lab.LinkFault;

/**
 * Breaks the link that a node is using. Overlapping faults hit the same link, so that the other
 * always works.
 */
final class SingleLinkFaults {
    private final Lab lab;
    private int activeCount;
    private int link;

    SingleLinkFaults(Lab lab) {
        this.lab = lab;
    }

    /** Returns the action that undoes the fault. */
    synchronized TargetCluster.Action inject(
            String node, LinkFault fault, Lab.Direction direction) {
        if (activeCount == 0) {
            link =
                    lab.linkInUse(
                            node,
                            lab.servers().stream()
                                    .filter(server -> !server.equals(node))
                                    .findFirst()
                                    .orElseThrow());
        }
        lab.cutLink(node, link, fault, direction);
        activeCount++;
        return () -> heal(node);
    }

    private synchronized void heal(String node) {
        activeCount--;
        lab.healLink(node, link);
    }
}
