package dev.belay.cluster;

import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

/** The latest {@link NodeReport} of each node. */
public final class NodeReports extends PeerPoller<NodeReports.Received> {
    /** A report outlasts its node long enough for another to take over its alerts. */
    private static final Duration KEPT = Duration.ofMinutes(2);

    record Received(NodeReport report, TimeMark at) {}

    private final Supplier<NodeReport> own;

    public NodeReports(NodeDirectory directory, int lifelinePort, Supplier<NodeReport> own) {
        super(directory, lifelinePort, NodeReport.ASK, Eviction.NEVER);
        this.own = own;
    }

    /** Returns nothing if the node has not reported lately: its problems are then unknown. */
    public Optional<NodeReport> of(ServerName node) {
        return node.equals(directory.self())
                ? Optional.of(own.get())
                : cached(node).filter(last -> !last.at().isOlderThan(KEPT)).map(Received::report);
    }

    @Override
    Optional<Received> onReply(ServerName peer, String reply, Duration roundTrip) {
        return NodeReport.of(reply).map(report -> new Received(report, TimeMark.now()));
    }
}
