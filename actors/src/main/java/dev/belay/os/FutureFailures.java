package dev.belay.os;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** Finds the real cause of a failed future. */
public final class FutureFailures {
    private FutureFailures() {}

    /** Removes the wrappers that futures put around an exception. */
    public static Throwable unwrap(Throwable thrown) {
        var cause = thrown.getCause();
        return (thrown instanceof CompletionException || thrown instanceof ExecutionException)
                        && cause != null
                ? unwrap(cause)
                : thrown;
    }
}
