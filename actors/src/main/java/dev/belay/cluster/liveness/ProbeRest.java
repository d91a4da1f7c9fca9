package dev.belay.cluster.liveness;

import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Lets a {@link LivenessProbe} sleep while the server's beacons show that nothing has changed. */
final class ProbeRest {
    /** Shorter than the time after which the {@link LivenessPort} closes an idle connection. */
    private static final Duration MAX_REST = Duration.ofSeconds(30);

    /** The timeouts for a server that lacks its lease or membership depend on recent probes. */
    private static final Duration MAX_REST_WHILE_JOINING = Duration.ofSeconds(3);

    private final Beacons beacons;
    private final ServerName server;
    private final BooleanSupplier isMember;

    ProbeRest(Beacons beacons, ServerName server, BooleanSupplier isMember) {
        this.beacons = beacons;
        this.server = server;
        this.isMember = isMember;
    }

    boolean isPossible() {
        return beacons.isPrompt(server);
    }

    boolean isServerOverdue() {
        return beacons.isOverdue(server);
    }

    /** Waits until a probe is needed, and returns whether the connection is still open. */
    boolean await(SocketChannel connection, LivenessPort.StatusReply lastReply) throws IOException {
        var startedAt = TimeMark.now();
        boolean hadLease = lastReply.remainingLeaseMillis() > 0;
        try (var selector = Selector.open()) {
            connection.configureBlocking(false).register(selector, SelectionKey.OP_READ);
            var unsubscribe =
                    beacons.onTick(() -> {
                        if (!isPossible()
                                || hasLease() != hadLease
                                || (!(hadLease && isMember.getAsBoolean())
                                        && startedAt.isOlderThan(MAX_REST_WHILE_JOINING))) {
                            selector.wakeup();
                        }
                    });
            try {
                return selector.select(MAX_REST.toMillis()) == 0;
            } finally {
                unsubscribe.run();
            }
        } finally {
            connection.configureBlocking(true);
        }
    }

    private boolean hasLease() {
        return beacons.summaryOf(server).filter(NodeSummary::hasLease).isPresent();
    }
}
