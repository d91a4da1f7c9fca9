package dev.belay.node;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Supplier;

/**
 * Tracks whether a starting node has joined the cluster and caught up with the cluster log. Until
 * then, the node's view of the cluster may be outdated.
 */
final class StartupProgress implements AutoCloseable {
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(300);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    private final BooleanSupplier isMember;
    private final Supplier<CompletionStage<Long>> latestOffsetReader;
    private final LongPredicate hasReadUpTo;
    private final Thread thread;
    private volatile boolean caughtUp;

    /**
     * Creates the tracker.
     *
     * @param latestOffsetReader reads the offset of the latest event from a quorum
     * @param hasReadUpTo tests whether this node has read all events up to an offset
     */
    StartupProgress(
            BooleanSupplier isMember,
            Supplier<CompletionStage<Long>> latestOffsetReader,
            LongPredicate hasReadUpTo) {
        this.isMember = isMember;
        this.latestOffsetReader = latestOffsetReader;
        this.hasReadUpTo = hasReadUpTo;
        this.thread = Thread.ofVirtual().name("arrival").unstarted(this::awaitCatchUp);
    }

    void start() {
        thread.start();
    }

    @Override
    public void close() {
        thread.interrupt();
    }

    private void awaitCatchUp() {
        try {
            long targetOffset = fetchLatestOffset();
            while (!hasReadUpTo.test(targetOffset)) {
                Thread.sleep(POLL_INTERVAL);
            }
            caughtUp = true;
        } catch (InterruptedException _) {
            // The process is shutting down.
        }
    }

    private long fetchLatestOffset() throws InterruptedException {
        while (true) {
            try {
                return latestOffsetReader.get().toCompletableFuture().get();
            } catch (ExecutionException _) {
                // Retry silently, because the node's readiness check already reports problems with
                // the cluster log.
                Thread.sleep(RETRY_INTERVAL);
            }
        }
    }

    /**
     * Returns whether this node has read all events that were committed before its process started.
     */
    boolean isCaughtUp() {
        return caughtUp;
    }

    /** Returns what this node is still waiting for, or empty if it has joined and caught up. */
    Optional<String> notReadyReason() {
        if (!isMember.getAsBoolean()) {
            return Optional.of("not a member of the cluster yet");
        }
        return caughtUp ? Optional.empty() : Optional.of("still catching up on the cluster log");
    }
}
