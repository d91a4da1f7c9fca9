package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Watches a VM until it is in a wished state, and tells each change on stderr. */
record VmProgress(Session session, String name, WaitLimit limit) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(10);

    /**
     * @param condition what must be true of the VM, too
     */
    Response awaitState(Set<String> targetStates, Predicate<Response> condition) throws InterruptedException {
        var startNanos = TimeMark.now();
        var lastExplanation = "";
        var lastReportedAt = Duration.ZERO;
        while (true) {
            var response = session.client().find(ApiPaths.vm(name)).orElseThrow(this::deletedError);
            var vm = VmStatus.of(response.body());
            var state = vm.state();
            var explanation = (response.isCurrent() ? "" : "(not current) ") + vm.explanation();
            // An answer that is not current may be out of date.
            if (targetStates.contains(state) && condition.test(response) && response.isCurrent()) {
                return response;
            }
            var elapsed = startNanos.elapsed();
            boolean isCopying = response.body().hasNonNull("transfer");
            // The figures of a copy change with every poll.
            var normalizedExplanation = isCopying ? explanation.replaceAll("[0-9.]+", "") : explanation;
            boolean hasChanged = !normalizedExplanation.equals(lastExplanation);
            if (hasChanged || elapsed.minus(lastReportedAt).compareTo(REPORT_INTERVAL) >= 0) {
                lastExplanation = normalizedExplanation;
                lastReportedAt = elapsed;
                var detail = hasChanged || isCopying ? ". " + explanation : ", still waiting";
                session.report(elapsed, name + ": " + state + detail);
            }
            if (limit.isExceeded(elapsed, isCopying)) {
                long seconds = limit.seconds();
                throw new CliException(
                        "VM '%s' did not reach state %s within %d s. Its state is %s: %s"
                                .formatted(name, mainTargetState(targetStates), seconds, state, explanation),
                        "The request remains in effect. To check progress: belay vm show " + name);
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    /** The one of these states that people wish for by name. */
    private static String mainTargetState(Set<String> targetStates) {
        return Stream.of("Running", "Lockstep", "Stopped")
                .filter(targetStates::contains)
                .findFirst()
                .orElseThrow();
    }

    private CliException deletedError() {
        return new CliException(
                "VM '%s' no longer exists.".formatted(name), "To see who deleted it: belay events");
    }
}
