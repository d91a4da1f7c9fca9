package dev.belay.feature.vm;

import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.os.Failures;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Checks VMs one at a time, and asks again if a server answers late. A server that has just copied
 * large disks is slow, and failing then would discard hours of work.
 */
final class SerialChecks {
    /** Each attempt that fails has already waited for some seconds. */
    private static final int MAX_ATTEMPTS = 40;

    private SerialChecks() {}

    static <A, B> CompletionStage<List<B>> all(
            List<A> items, Function<A, CompletionStage<B>> check) {
        CompletionStage<List<B>> results = CompletableFuture.completedFuture(List.of());
        for (var item : items) {
            results =
                    results.thenCompose(before ->
                            retrying(() -> check.apply(item), MAX_ATTEMPTS)
                                    .thenApply(next ->
                                            Stream.concat(before.stream(), Stream.of(next))
                                                    .toList()));
        }
        return results;
    }

    private static <B> CompletionStage<B> retrying(
            Supplier<CompletionStage<B>> check, int attempts) {
        return check.get()
                .exceptionallyCompose(failure ->
                        attempts > 1 && isLate(failure)
                                ? retrying(check, attempts - 1)
                                : CompletableFuture.failedFuture(failure));
    }

    private static boolean isLate(Throwable failure) {
        return Failures.unwrap(failure) instanceof ProblemException e
                && (e.problem().code() == Problem.Code.NOT_ANSWERING
                        || e.problem().detail().contains(VmQueries.SILENT.problems().getFirst()));
    }
}
