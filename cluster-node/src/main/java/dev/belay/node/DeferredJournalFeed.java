package dev.belay.node;

import dev.belay.cluster.JournalFeed;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A placeholder for the real {@link JournalFeed}, which cannot be created until the actor system
 * exists. Calls to {@link #read} complete after the delegate is set.
 */
final class DeferredJournalFeed implements JournalFeed {
    private final CompletableFuture<JournalFeed> delegate = new CompletableFuture<>();

    void setDelegate(JournalFeed feed) {
        delegate.complete(feed);
    }

    @Override
    public CompletionStage<List<Entry>> read(long from, int max) {
        return delegate.thenCompose(feed -> feed.read(from, max));
    }

    @Override
    public long newestOffset() {
        return delegate.isDone() ? delegate.join().newestOffset() : 0;
    }

    @Override
    public Runnable onAppend(Runnable listener) {
        return delegate.join().onAppend(listener);
    }
}
