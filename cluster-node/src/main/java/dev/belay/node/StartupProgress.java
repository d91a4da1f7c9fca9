package dev.belay.node;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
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

    private final Supplier<CompletionStage<Long>> latestOffsetReader;
    private final BooleanSupplier hasQuorumContact;
    private final Supplier<OptionalLong> newestOwnOffset;
    private final LongPredicate hasReadUpTo;
    private final Thread thread;
    private final CompletableFuture<Void> caughtUp = new CompletableFuture<>();
    private volatile boolean hasQuorumReadFailed;
    private volatile BooleanSupplier isMember = () -> false;

    /**
     * Creates the tracker.
     *
     * @param latestOffsetReader reads the offset of the latest event from a quorum
     * @param newestOwnOffset empty while this node is still applying its own copy of the log
     * @param hasReadUpTo tests whether this node has read all events up to an offset
     */
    StartupProgress(
            Supplier<CompletionStage<Long>> latestOffsetReader,
            BooleanSupplier hasQuorumContact,
            Supplier<OptionalLong> newestOwnOffset,
            LongPredicate hasReadUpTo) {
        this.latestOffsetReader = latestOffsetReader;
        this.hasQuorumContact = hasQuorumContact;
        this.newestOwnOffset = newestOwnOffset;
        this.hasReadUpTo = hasReadUpTo;
        this.thread = Thread.ofVirtual().name("arrival").unstarted(this::awaitCatchUp);
    }

    void start(BooleanSupplier hasJoined) {
        isMember = hasJoined;
        thread.start();
    }

    @Override
    public void close() {
        thread.interrupt();
    }

    private void awaitCatchUp() {
        try {
            long targetOffset = fetchLatestOffset();
            hasQuorumReadFailed = false;
            var probe = CompletableFuture.completedFuture(false);
            var nextProbeAt = TimeMark.after(RETRY_INTERVAL);
            while (!hasReadUpTo.test(targetOffset)) {
                // The quorum may be lost before this node has received everything.
                if (probe.isDone() && nextProbeAt.hasPassed()) {
                    nextProbeAt = TimeMark.after(RETRY_INTERVAL);
                    probe =
                            latestOffsetReader
                                    .get()
                                    .handle((_, failure) -> hasQuorumReadFailed = failure != null)
                                    .toCompletableFuture();
                }
                Thread.sleep(POLL_INTERVAL);
            }
            caughtUp.complete(null);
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
                hasQuorumReadFailed = true;
                Thread.sleep(RETRY_INTERVAL);
            }
        }
    }

    /**
     * Returns whether this node has read all events that were committed before its process started.
     */
    boolean isCaughtUp() {
        return caughtUp.isDone();
    }

    CompletionStage<Void> whenCaughtUp() {
        return caughtUp;
    }

    /**
     * Returns whether this node is about to learn newer state (safety rule 51). Without a quorum,
     * its own copy of the log is the best that it can know, and operators must still be able to use
     * their tokens and sessions.
     */
    boolean isCatchingUp() {
        boolean knowsAllThatItCan =
                hasQuorumReadFailed
                        && !hasQuorumContact.getAsBoolean()
                        && newestOwnOffset.get().stream().anyMatch(hasReadUpTo);
        return !isCaughtUp() && !knowsAllThatItCan;
    }

    /** Returns what this node is still waiting for, or empty if it has joined and caught up. */
    Optional<String> notReadyReason() {
        if (!isMember.getAsBoolean()) {
            return Optional.of("not a member of the cluster yet");
        }
        return isCaughtUp()
                ? Optional.empty()
                : Optional.of("still catching up on the cluster log");
    }
}
