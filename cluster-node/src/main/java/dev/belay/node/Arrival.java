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
final class Arrival implements AutoCloseable {
    private static final Duration BETWEEN_TRIES = Duration.ofMillis(300);
    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(20);

    private final BooleanSupplier member;
    private final Supplier<CompletionStage<Long>> newest;
    private final LongPredicate hasRead;
    private final Thread thread;
    private volatile boolean knowsAll;

    /**
     * @param member whether this node is a member now
     * @param newest asks a majority for the offset of the newest event
     * @param hasRead whether this node knows all events up to an offset
     */
    Arrival(BooleanSupplier member, Supplier<CompletionStage<Long>> newest, LongPredicate hasRead) {
        this.member = member;
        this.newest = newest;
        this.hasRead = hasRead;
        this.thread = Thread.ofVirtual().name("arrival").unstarted(this::readAll);
    }

    void start() {
        thread.start();
    }

    @Override
    public void close() {
        thread.interrupt();
    }

    private void readAll() {
        try {
            long there = newest();
            while (!hasRead.test(there)) {
                Thread.sleep(BETWEEN_LOOKS);
            }
            knowsAll = true;
        } catch (InterruptedException _) {
            // The process ends.
        }
    }

    private long newest() throws InterruptedException {
        while (true) {
            try {
                return newest.get().toCompletableFuture().get();
            } catch (ExecutionException _) {
                // Whoever asks why this node is not ready hears what the journal lacks.
                Thread.sleep(BETWEEN_TRIES);
            }
        }
    }

    /** Whether this node knows all that had happened when its process began. */
    boolean knowsAll() {
        return knowsAll;
    }

    /** What this node still waits for, in a clause; empty: it has arrived. */
    Optional<String> missing() {
        if (!member.getAsBoolean()) {
            return Optional.of("not a member of the cluster yet");
        }
        return knowsAll ? Optional.empty() : Optional.of("still catching up on the cluster log");
    }
}
