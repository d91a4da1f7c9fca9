package dev.belay.qemu.relay;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The connections that lockstep needs. When one fails, all are closed, so that both QEMUs notice at
 * once and no later checkpoint can hide a lost disk write.
 */
final class PairConnections {
    private final EventLoop loop;
    private final Runnable onBroken;
    private final List<Connection> toPrimary = new ArrayList<>();
    private final List<Connection> toSecondary = new ArrayList<>();
    private Optional<String> failure = Optional.empty();

    PairConnections(EventLoop loop, Runnable onBroken) {
        this.loop = loop;
        this.onBroken = onBroken;
    }

    Connection connectionToPrimary(String purpose) {
        return newConnection(toPrimary, "the primary's " + purpose);
    }

    Connection connectionToSecondary(String purpose) {
        return newConnection(toSecondary, "the secondary's " + purpose);
    }

    private Connection newConnection(List<Connection> connections, String description) {
        var connection = new Connection(loop, reason -> fail(description + " failed: " + reason));
        if (failure.isPresent()) {
            connection.close();
        } else {
            connections.add(connection);
        }
        return connection;
    }

    void fail(String reason) {
        failInFavorOfPrimary(reason);
        toSecondary.forEach(Connection::close);
    }

    /** Lets only the primary notice, so that it is the first to ask to continue (safety rule 7). */
    void failInFavorOfPrimary(String reason) {
        if (failure.isEmpty()) {
            failure = Optional.of(reason);
            toPrimary.forEach(Connection::close);
            onBroken.run();
        }
    }

    Optional<String> failure() {
        return failure;
    }
}
