package dev.belay.server;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** Keeps this server from hearing the other nodes, and them from hearing it. */
public interface NetworkIsolation {
    /** Why that cannot be done here; empty: it can. */
    CompletionStage<Optional<String>> checkPrerequisites();

    /**
     * From now on they hear nothing of each other. The kernel ends that by itself after this time,
     * whatever becomes of this process.
     */
    CompletionStage<Void> isolate(Duration duration);

    /** Removes what is left of one that is over. */
    CompletionStage<Void> cleanUp();
}
