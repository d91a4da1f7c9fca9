package dev.belay.feature.vm;

import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Checks VMs one at a time, and asks again if a server answers late. A server that has just copied
 * large disks is slow, and failing then would discard hours of work.
 */
final class SequentialChecks {
    /** Each attempt that fails has already waited for some seconds. */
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
                if (attempt == MAX_ATTEMPTS || !isTimeout(e.problem())) {
                    throw e;
                }
            }
        }
    }

    private static boolean isTimeout(Problem problem) {
        return problem.code() == Problem.Code.NOT_ANSWERING
                || problem.detail().contains(VmQueries.NO_RESPONSE.problems().getFirst());
    }
}
