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
 * Runs all checks at once, in bounded time.
 *
 * @param pause how often it is told which checks still run
 * @param pauses after how many of these times the examination is over, unless a check with its own
 *     limit is still running
 */
record Examination(Duration pause, int pauses) {
    private static final Duration ENDING = Duration.ofMillis(500);

    /**
     * Returns what was found, worst first.
     *
     * @param progress gets the names of the checks that still run
     */
    List<Finding> of(List<Check> checks, Consumer<List<String>> progress)
            throws InterruptedException {
        // Some wait for the kernel, which would hold up a virtual thread's carrier.
        var threads =
                Executors.newCachedThreadPool(
                        Thread.ofPlatform().daemon().name("check-", 0).factory());
        try {
            var looks = new LinkedHashMap<Check, CompletableFuture<List<Finding>>>();
            for (var check : checks) {
                looks.put(check, CompletableFuture.supplyAsync(() -> look(check), threads));
            }
            await(looks, progress);
            var late = unfinished(looks);
            var findings = new ArrayList<Finding>();
            looks.forEach((check, look) -> {
                // A check that has ended since then is late all the same.
                if (!late.contains(check)) {
                    findings.addAll(look.join());
                }
            });
            if (late.size() * 2 > checks.size()) {
                findings.add(busy(late));
            } else {
                late.forEach(check -> findings.add(check.late()));
            }
            findings.sort(Comparator.comparing(Finding::verdict));
            return List.copyOf(findings);
        } finally {
            threads.shutdownNow();
            // The checks need a moment to end the programs that they have started.
            threads.awaitTermination(ENDING.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    private void await(
            LinkedHashMap<Check, CompletableFuture<List<Finding>>> looks,
            Consumer<List<String>> progress)
            throws InterruptedException {
        var all = CompletableFuture.allOf(looks.values().toArray(CompletableFuture[]::new));
        for (int waited = 0;
                waited < pauses || unfinished(looks).stream().anyMatch(Check::hasOwnLimit);
                waited++) {
            try {
                all.get(pause.toMillis(), TimeUnit.MILLISECONDS);
                return;
            } catch (TimeoutException _) {
                progress.accept(names(unfinished(looks)));
            } catch (ExecutionException e) {
                throw new IllegalStateException("A check failed unexpectedly", e);
            }
        }
    }

    private static List<Check> unfinished(
            LinkedHashMap<Check, CompletableFuture<List<Finding>>> looks) {
        return looks.entrySet().stream()
                .filter(look -> !look.getValue().isDone())
                .map(Map.Entry::getKey)
                .toList();
    }

    private static List<String> names(List<Check> checks) {
        return checks.stream().map(Check::about).toList();
    }

    /** When most checks take too long, the machine is to blame, and not what they look at. */
    private static Finding busy(List<Check> late) {
        return Finding.unknown(
                "machine",
                "The machine is so busy that these checks timed out: %s."
                        .formatted(String.join(", ", names(late))),
                "Try again when the load is lower. Use top to find the cause.");
    }

    /** Runs one check. If it fails, that is what it finds, and the others go on. */
    private static List<Finding> look(Check check) {
        try {
            return check.look();
        } catch (RuntimeException e) {
            return List.of(
                    Finding.unknown(
                            check.about(),
                            "The check failed: " + e + ".",
                            "If this happens as root, please report it as a bug."));
        }
    }
}
