package dev.belay.node;

import dev.belay.cluster.JournalFeed;
import dev.belay.os.FutureFailures;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * A {@link JournalFeed} that silently retries failed reads during startup, when Raft may not have a
 * quorum yet. After the first successful read, failures are passed to the caller.
 */
final class StartupRetryingFeed implements JournalFeed, AutoCloseable {
    private final JournalFeed delegate;
    private final Executor retryExecutor;
    private volatile boolean shouldRetry = true;

    StartupRetryingFeed(JournalFeed delegate, Duration retryDelay) {
        this.delegate = delegate;
        this.retryExecutor =
                CompletableFuture.delayedExecutor(
                        retryDelay.toMillis(), TimeUnit.MILLISECONDS, Thread::startVirtualThread);
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromOffset, int maxEntries) {
        return delegate.read(fromOffset, maxEntries)
                .thenApply(entries -> {
                    shouldRetry = false;
                    return entries;
                })
                .exceptionallyCompose(failure ->
                        shouldRetry && !(FutureFailures.unwrap(failure) instanceof TrimmedException)
                                ? CompletableFuture.runAsync(() -> {}, retryExecutor)
                                        .thenCompose(_ -> read(fromOffset, maxEntries))
                                : CompletableFuture.failedStage(failure));
    }

    @Override
    public Optional<Checkpoint> loadCheckpoint(String projection, long minOffset) {
        return delegate.loadCheckpoint(projection, minOffset);
    }

    @Override
    public ArchivePage readArchive(long from, Optional<Instant> since, long trimmedTo) {
        return delegate.readArchive(from, since, trimmedTo);
    }

    @Override
    public long newestOffset() {
        return delegate.newestOffset();
    }

    @Override
    public Runnable addAppendListener(Runnable listener) {
        return delegate.addAppendListener(listener);
    }

    /** Stops retrying, because the journal is shutting down with this process. */
    @Override
    public void close() {
        shouldRetry = false;
    }
}
