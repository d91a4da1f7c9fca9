package dev.belay.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;

/** Waiting on virtual threads for stages that end by their own time limit. */
public final class Waiting {
    /** The default time between two checks of a condition. */
    public static final long POLL_MILLIS = 3;

    private Waiting() {}

    /** The stage's value, or its own exception and not the wrapper of it. */
    public static <T> T reply(CompletionStage<T> stage) {
        try {
            return stage.toCompletableFuture().join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw e;
        }
    }

    public interface Step {
        void take() throws IOException;
    }

    /**
     * Takes both steps side by side and returns when both have ended, however they ended: whoever
     * cleans up after a failure finds nothing still at work. Fails as the first of them does.
     */
    public static void both(Step here, Step beside) throws IOException {
        var other = new CompletableFuture<Void>();
        Thread.ofVirtual()
                .start(() -> {
                    try {
                        beside.take();
                        other.complete(null);
                    } catch (IOException e) {
                        other.completeExceptionally(new UncheckedIOException(e));
                    } catch (RuntimeException | Error e) {
                        other.completeExceptionally(e);
                    }
                });
        try {
            here.take();
        } catch (IOException | RuntimeException | Error e) {
            other.exceptionally(_ -> null).join();
            throw e;
        }
        try {
            reply(other);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** False when it does not come true in time. */
    public static boolean until(Duration limit, BooleanSupplier condition) {
        return until(limit, POLL_MILLIS, condition);
    }

    public static boolean until(Duration limit, long pollMillis, BooleanSupplier condition) {
        for (var end = TimeMark.after(limit); ; ) {
            if (condition.getAsBoolean()) {
                return true;
            }
            if (end.hasPassed() || !millis(pollMillis)) {
                return false;
            }
        }
    }

    /** False when interrupted. */
    public static boolean millis(long millis) {
        try {
            Thread.sleep(millis);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
