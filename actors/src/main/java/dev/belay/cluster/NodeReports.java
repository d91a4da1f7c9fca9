package dev.belay.cluster;

import dev.belay.model.ServerName;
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

    /** Polls the other nodes until the process ends. */
    public void start() {
        AskingOthers.start("node-reports", directory, this::ask);
    }

    public NodeReport of(ServerName node) {
        return node.equals(directory.self())
                ? own.get()
                : Optional.ofNullable(others.get(node))
                        .map(Received::report)
                        .orElse(NodeReport.EMPTY);
    }

    private void ask(NodeDirectory.Node other) {
        try {
            others.put(
                    other.name(),
                    new Received(
                            NodeReport.of(AskingOthers.answer(other, port, NodeReport.ASK)),
                            System.nanoTime()));
        } catch (IOException _) {
            others.values().removeIf(old -> System.nanoTime() - old.at() > KEPT.toNanos());
        }
    }
}
