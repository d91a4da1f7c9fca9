package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Polls and caches each node's latest {@link NodeReport}, which lists that node's local problems.
 */
public final class NodeReports extends PeerPoller<NodeReports.ReceivedReport> {
    /** A failed node's report is kept long enough for another node to take over its alerts. */
    private static final Duration RETENTION = Duration.ofMinutes(2);

    record ReceivedReport(NodeReport report, TimeMark receivedAt) {}

    private final Supplier<NodeReport> localReport;

    public NodeReports(
            NodeDirectory directory, int livenessPort, Supplier<NodeReport> localReport) {
        super(directory, livenessPort, NodeReport.REQUEST, EvictionPolicy.NEVER);
        this.localReport = localReport;
    }

    /**
     * Returns the node's latest report, or empty if it has not reported recently and its problems
     * are therefore unknown.
     */
    public Optional<NodeReport> reportOf(ServerName node) {
        return node.equals(nodeDirectory.self())
                ? Optional.of(localReport.get())
                : cachedValue(node)
                        .filter(received -> !received.receivedAt().isOlderThan(RETENTION))
                        .map(ReceivedReport::report);
    }

    /** Waits longer than other polls, because a report about a slow link has to cross that link. */
    @Override
    int timeoutMillis() {
        return 2000;
    }

    @Override
    Optional<ReceivedReport> whenUnchanged(ReceivedReport cached, NodeSummary summary) {
        return Optional.of(new ReceivedReport(cached.report(), TimeMark.now()));
    }

    @Override
    Optional<ReceivedReport> onReply(ServerName peer, String reply, Duration roundTrip) {
        return NodeReport.parse(reply).map(report -> new ReceivedReport(report, TimeMark.now()));
    }
}
