package dev.belay.feature.vm;

import dev.belay.http.ProblemException;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs the checks for an API request one at a time, and retries a check if a server times out. A
 * server responds slowly just after it has copied large disks for the request. Failing the request
 * at that point would discard hours of copying.
 */
final class SequentialChecks {
    /** No backoff is needed, because each failed attempt has already waited several seconds. */
    private static final int MAX_ATTEMPTS = 40;

    private SequentialChecks() {}

    static <A, B> List<B> runAll(List<A> items, Function<A, B> check) {
        return items.stream().map(item -> withRetries(() -> check.apply(item))).toList();
    }

    private static <B> B withRetries(Supplier<B> check) {
        for (int attempt = 1; ; attempt++) {
            try {
                return check.get();
            } catch (ProblemException e) {
                if (attempt == MAX_ATTEMPTS || !e.isTimeout()) {
                    throw e;
                }
            }
        }
    }
}
