package dev.belay.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;

/** Waiting on virtual threads for stages that end by their own time limit. */
public final class Await {
    /** The default time between two checks of a condition. */
    public static final long POLL_MILLIS = 3;

    private Await() {}

    /** The stage's value, or its own exception and not the wrapper of it. */
    public static <T> T result(CompletionStage<T> stage) {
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
        void run() throws IOException;
    }

    /**
     * Takes both steps side by side and returns when both have ended, however they ended: whoever
     * cleans up after a failure finds nothing still at work. Fails as the first of them does.
     */
    public static void runConcurrently(Step foreground, Step background) throws IOException {
        var backgroundResult = new CompletableFuture<Void>();
        Thread.ofVirtual()
                .start(() -> {
                    try {
                        background.run();
                        backgroundResult.complete(null);
                    } catch (IOException e) {
                        backgroundResult.completeExceptionally(new UncheckedIOException(e));
                    } catch (RuntimeException | Error e) {
                        backgroundResult.completeExceptionally(e);
                    }
                });
        try {
            foreground.run();
        } catch (IOException | RuntimeException | Error e) {
            backgroundResult.exceptionally(_ -> null).join();
            throw e;
        }
        try {
            result(backgroundResult);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** False when it does not come true in time. */
    public static boolean until(Duration timeout, BooleanSupplier condition) {
        return until(timeout, POLL_MILLIS, condition);
    }

    public static boolean until(Duration timeout, long pollMillis, BooleanSupplier condition) {
        for (var deadline = TimeMark.after(timeout); ; ) {
            if (condition.getAsBoolean()) {
                return true;
            }
            if (deadline.hasPassed() || !sleepMillis(pollMillis)) {
                return false;
            }
        }
    }

    /** False when interrupted. */
    public static boolean sleepMillis(long millis) {
        try {
            Thread.sleep(millis);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
