package dev.belay.cluster;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this node's vote while its machine shuts down, as long as others need it. Machines that
 * shut down together, as with a UPS, would otherwise take the majority from the last guests: these
 * would be paused while they power off, and killed half a minute later.
 *
 * @param runsVms whether a server runs any, as far as this node knows
 * @param port that of the other nodes' lifelines
 */
public record LastVote(
        NodeDirectory directory, Predicate<ServerName> runsVms, Lifeline lifeline, int port) {
    private static final Logger LOG = LoggerFactory.getLogger(LastVote.class);
    private static final Duration PAUSE = Duration.ofMillis(500);

    /** A UPS may tell the other machines some seconds later. */
    private static final Duration FOR_OTHERS_TO_BEGIN = Duration.ofSeconds(20);

    /** What this node's vote is needed for. */
    enum Need {
        NOTHING,
        /** Another server that shuts down has guests that are powering off. */
        LEAVING_GUESTS,
        /** VMs run on servers that stay, or that are not told yet to shut down. */
        MAJORITY
    }

    /** Tells the other nodes, when they ask, that this one is about to go. */
    public void announce() {
        lifeline.leaves();
    }

    /** Returns when this node may go, at the latest after {@code limit}. Blocks. */
    public void keep(Duration limit) throws InterruptedException {
        var start = TimeMark.now();
        var told = Need.NOTHING;
        while (true) {
            var need = need();
            var longest = need == Need.MAJORITY ? FOR_OTHERS_TO_BEGIN : limit;
            if (need == Need.NOTHING || start.isOlderThan(longest) || start.isOlderThan(limit)) {
                return;
            }
            if (need != told) {
                LOG.warn(
                        need == Need.MAJORITY
                                ? "stopping this node will break quorum and pause all VMs; waiting briefly in case other nodes are also shutting down"
                                : "delaying shutdown: other nodes need this node's vote until their guests have powered off");
                told = need;
            }
            Thread.sleep(PAUSE);
        }
    }

    Need need() {
        if (!directory.selfNode().voter()) {
            return Need.NOTHING;
        }
        long voters = directory.nodes().stream().filter(Node::voter).count();
        int staying = 0;
        var need = Need.NOTHING;
        for (var node : directory.nodes()) {
            if (node.name().equals(directory.self())) {
                continue;
            }
            try {
                boolean leaves =
                        AskingOthers.answer(node, port, Lifeline.ASK_LEAVING)
                                .equals(Lifeline.LEAVING);
                staying += node.voter() && !leaves ? 1 : 0;
                if (runsVms.test(node.name()) && need != Need.LEAVING_GUESTS) {
                    need = leaves ? Need.LEAVING_GUESTS : Need.MAJORITY;
                }
            } catch (IOException _) {
                // It is off already, or nobody can wait for it.
            }
        }
        return 2L * staying > voters ? Need.NOTHING : need;
    }
}
