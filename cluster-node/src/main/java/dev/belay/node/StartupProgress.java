package dev.belay.node;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Supplier;

/**
 * This node comes into its cluster: it becomes a member, and reads what happened before. Until then
 * it would tell an earlier state for the present one.
 */
final class StartupProgress implements AutoCloseable {
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(300);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    private final BooleanSupplier isMember;
    private final Supplier<CompletionStage<Long>> latestOffset;
    private final LongPredicate hasReadUpTo;
    private final Thread thread;
    private volatile boolean caughtUp;

    /**
     * @param isMember whether this node is a member now
     * @param latestOffset asks a majority for the offset of the newest event
     * @param hasReadUpTo whether this node knows all events up to an offset
     */
    StartupProgress(BooleanSupplier isMember, Supplier<CompletionStage<Long>> latestOffset, LongPredicate hasReadUpTo) {
        this.isMember = isMember;
        this.latestOffset = latestOffset;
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
            // The process ends.
        }
    }

    private long fetchLatestOffset() throws InterruptedException {
        while (true) {
            try {
                return latestOffset.get().toCompletableFuture().get();
            } catch (ExecutionException _) {
                // Whoever asks why this node is not ready hears what the journal lacks.
                Thread.sleep(RETRY_INTERVAL);
            }
        }
    }

    /** Whether this node knows all that had happened when its process began. */
    boolean isCaughtUp() {
        return caughtUp;
    }

    /** What this node still waits for, in a clause; empty: it has arrived. */
    Optional<String> notReadyReason() {
        if (!isMember.getAsBoolean()) {
            return Optional.of("not a member of the cluster yet");
        }
        return caughtUp ? Optional.empty() : Optional.of("still catching up on the cluster log");
    }
}
