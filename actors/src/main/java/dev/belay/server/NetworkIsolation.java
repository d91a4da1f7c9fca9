package dev.belay.server;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Blocks traffic between this server and the other nodes, in both directions, for a failover drill.
 */
public interface NetworkIsolation {
    /** Returns the reason why this server cannot be isolated, or empty if it can. */
    CompletionStage<Optional<String>> findMissingPrerequisite();

    /**
     * Starts the isolation. The kernel ends it after the given duration, even if this process
     * exits.
     */
    CompletionStage<Void> isolate(Duration duration);

    /** Removes the filter rules of an expired isolation. */
    CompletionStage<Void> cleanUp();
}
