package dev.belay.cluster;

import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** The latest {@link NodeReport} of each node. */
public final class NodeReports {
    /** A report outlasts its node long enough for another to take over its alerts. */
    private static final Duration KEPT = Duration.ofMinutes(2);

    private record Received(NodeReport report, long at) {}

    private final NodeDirectory directory;
    private final int port;
    private final Supplier<NodeReport> own;
    private final Map<ServerName, Received> others = new ConcurrentHashMap<>();

    public NodeReports(NodeDirectory directory, int lifelinePort, Supplier<NodeReport> own) {
        this.directory = directory;
        this.port = lifelinePort;
        this.own = own;
    }

    /** Returns the task that polls the other nodes. */
    public PeriodicTask task() {
        return AskingOthers.task("node-reports", directory, this::ask);
    }

    /** Returns nothing if the node has not reported lately: its problems are then unknown. */
    public Optional<NodeReport> of(ServerName node) {
        return node.equals(directory.self())
                ? Optional.of(own.get())
                : Optional.ofNullable(others.get(node))
                        .filter(last -> System.nanoTime() - last.at() < KEPT.toNanos())
                        .map(Received::report);
    }

    private void ask(NodeDirectory.Node other) {
        try {
            NodeReport.of(AskingOthers.answer(other, port, NodeReport.ASK))
                    .ifPresent(report ->
                            others.put(other.name(), new Received(report, System.nanoTime())));
        } catch (IOException _) {
            // Its last report expires by itself.
        }
    }
}
