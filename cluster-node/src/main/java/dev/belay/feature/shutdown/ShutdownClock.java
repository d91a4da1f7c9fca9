package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.shutdown.ShutdownObserver;
import dev.belay.feature.NodeContext;
import dev.belay.os.TimeMark;
import java.time.Instant;
import java.util.Optional;

/** Feeds this node's {@link ShutdownObserver} with the cluster's state and the time. */
final class ShutdownClock {
    private final NodeContext node;
    private final TimeMark origin = TimeMark.now();
    private Optional<ShutdownObserver> observer = Optional.empty();

    ShutdownClock(NodeContext node) {
        this.node = node;
    }

    /**
     * Returns empty while the cluster log is replayed, because that passes through past shutdowns.
     */
    synchronized Optional<ShutdownObserver> read() {
        if (node.isStartupReplayDone().getAsBoolean()) {
            var shutdown = node.reader().state(Singletons.SHUTDOWN);
            var time = origin.elapsed();
            var wallClock = Instant.now();
            observer =
                    Optional.of(
                            observer.isPresent()
                                    ? observer.get()
                                            .observe(
                                                    shutdown,
                                                    node.reader().isCaughtUp(),
                                                    time,
                                                    wallClock)
                                    : ShutdownObserver.start(shutdown, time, wallClock));
        }
        return observer;
    }
}
