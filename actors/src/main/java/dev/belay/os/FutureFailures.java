package dev.belay.os;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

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

    /** Returns the message, without the class name that a wrapper of a checked exception adds. */
    public static String describe(@Nullable Throwable thrown) {
        if (thrown == null) {
            return "unknown error";
        }
        var cause = thrown.getCause();
        return cause != null
                        && cause.getMessage() != null
                        && cause.toString().equals(thrown.getMessage())
                ? describe(cause)
                : String.valueOf(thrown.getMessage());
    }
}
