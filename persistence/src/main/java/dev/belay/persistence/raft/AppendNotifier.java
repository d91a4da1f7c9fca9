package dev.belay.persistence.raft;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notifies listeners of new journal events. The listeners run on a dedicated thread, so they never
 * block the Raft state machine. Notifications that arrive while the listeners are busy are
 * coalesced.
 */
final class AppendNotifier implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AppendNotifier.class);

    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private final AtomicBoolean isRunScheduled = new AtomicBoolean();
    private final ExecutorService executor =
            Executors.newSingleThreadExecutor(
                    Thread.ofPlatform().name("journal-news").daemon().factory());

    /** Adds the listener and returns an action that removes it. */
    Runnable addListener(Runnable listener) {
        listeners.add(listener);
        return () -> listeners.remove(listener);
    }

    void notifyListeners() {
        if (!executor.isShutdown() && isRunScheduled.compareAndSet(false, true)) {
            executor.execute(this::runListeners);
        }
    }

    private void runListeners() {
        // Reset the flag first, so that a concurrent append triggers another round.
        isRunScheduled.set(false);
        for (var listener : listeners) {
            try {
                listener.run();
            } catch (RuntimeException e) {
                LOG.warn("Cluster log listener failed", e);
            }
        }
    }

    @Override
    public void close() {
        executor.shutdown();
    }
}
