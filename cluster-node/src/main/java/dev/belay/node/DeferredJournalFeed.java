package dev.belay.node;

import dev.belay.cluster.JournalFeed;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A placeholder for the real {@link JournalFeed}, which cannot be created until the actor system
 * exists. Until the delegate is set, reads stay pending and {@link #addAppendListener} blocks.
 */
final class DeferredJournalFeed implements JournalFeed {
    private final CompletableFuture<JournalFeed> delegate = new CompletableFuture<>();

    void setDelegate(JournalFeed feed) {
        delegate.complete(feed);
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromOffset, int maxEntries) {
        return delegate.thenCompose(feed -> feed.read(fromOffset, maxEntries));
    }

    @Override
    public Optional<Checkpoint> loadCheckpoint(String projection, long minOffset) {
        return delegate.join().loadCheckpoint(projection, minOffset);
    }

    @Override
    public ArchivePage readArchive(long from, Optional<Instant> since, long trimmedTo) {
        return delegate.join().readArchive(from, since, trimmedTo);
    }

    @Override
    public long newestOffset() {
        return delegate.isDone() ? delegate.join().newestOffset() : 0;
    }

    @Override
    public Runnable addAppendListener(Runnable listener) {
        return delegate.join().addAppendListener(listener);
    }
}
