package dev.belay.doctor;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;

/**
 * Runs diagnostic checks concurrently, with an overall timeout.
 *
 * @param progressInterval how often the pending checks are reported
 * @param maxIntervals the timeout as a number of progress intervals. The runner waits longer if a
 *     pending check enforces its own timeout.
 */
record CheckRunner(Duration progressInterval, int maxIntervals) {
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofMillis(500);

    /**
     * Runs the checks and returns their findings, worst first.
     *
     * @param progressListener receives the subjects of the pending checks
     */
    List<Finding> run(List<Check> checks, Consumer<List<String>> progressListener)
            throws InterruptedException {
        // Some checks block in the kernel, which would pin a virtual thread's carrier.
        var executor =
                Executors.newCachedThreadPool(
                        Thread.ofPlatform().daemon().name("check-", 0).factory());
        try {
            var results = new LinkedHashMap<Check, CompletableFuture<List<Finding>>>();
            for (var check : checks) {
                results.put(check, CompletableFuture.supplyAsync(() -> runSafely(check), executor));
            }
            awaitResults(results, progressListener);
            var timedOut = pendingChecks(results);
            var findings = new ArrayList<Finding>();
            results.forEach((check, result) -> {
                // A check that completed just after the deadline counts as timed out too.
                if (!timedOut.contains(check)) {
                    findings.addAll(result.join());
                }
            });
            if (timedOut.size() * 2 > checks.size()) {
                findings.add(machineBusyFinding(timedOut));
            } else {
                timedOut.forEach(check -> findings.add(check.timeoutFinding()));
            }
            findings.sort(Comparator.comparing(Finding::verdict));
            return List.copyOf(findings);
        } finally {
            executor.shutdownNow();
            // Give the interrupted checks time to terminate their child processes.
            executor.awaitTermination(SHUTDOWN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    private void awaitResults(
            LinkedHashMap<Check, CompletableFuture<List<Finding>>> results,
            Consumer<List<String>> progressListener)
            throws InterruptedException {
        var allDone = CompletableFuture.allOf(results.values().toArray(CompletableFuture[]::new));
        for (int elapsedIntervals = 0;
                elapsedIntervals < maxIntervals
                        || pendingChecks(results).stream().anyMatch(Check::hasOwnTimeout);
                elapsedIntervals++) {
            try {
                allDone.get(progressInterval.toMillis(), TimeUnit.MILLISECONDS);
                return;
            } catch (TimeoutException _) {
                progressListener.accept(subjects(pendingChecks(results)));
            } catch (ExecutionException e) {
                throw new IllegalStateException("A check failed unexpectedly", e);
            }
        }
    }

    private static List<Check> pendingChecks(
            LinkedHashMap<Check, CompletableFuture<List<Finding>>> results) {
        return results.entrySet().stream()
                .filter(result -> !result.getValue().isDone())
                .map(Map.Entry::getKey)
                .toList();
    }

    private static List<String> subjects(List<Check> checks) {
        return checks.stream().map(Check::subject).toList();
    }

    /** If most checks time out, the likely cause is overload. */
    private static Finding machineBusyFinding(List<Check> timedOut) {
        return Finding.unknown(
                "machine",
                "The machine is so busy that these checks timed out: %s."
                        .formatted(String.join(", ", subjects(timedOut))),
                "Try again when the load is lower. Use top to find the cause.");
    }

    private static List<Finding> runSafely(Check check) {
        try {
            return check.run();
        } catch (RuntimeException e) {
            return List.of(
                    Finding.unknown(
                            check.subject(),
                            "The check failed: " + e + ".",
                            "If this happens as root, please report it as a bug."));
        }
    }
}
