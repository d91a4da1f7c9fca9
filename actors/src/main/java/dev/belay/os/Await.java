package dev.belay.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;

/** Blocking helpers for code that runs on virtual threads. */
public final class Await {
    /** The default time between two checks of a condition. */
    public static final long POLL_MILLIS = 3;

    private Await() {}

    /**
     * Waits for the stage's value. If the stage fails with a RuntimeException, that exception is
     * rethrown directly. The stage must enforce its own timeout.
     */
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
     * Runs two steps concurrently and waits for both, even if one fails. The caller's cleanup
     * therefore never races with a running step. If both steps fail, the foreground step's
     * exception is thrown.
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

    /** Polls the condition and returns whether it became true in time. */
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

    /** Sleeps, and returns false if the thread is interrupted. */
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
