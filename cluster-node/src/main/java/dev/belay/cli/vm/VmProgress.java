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

/** Polls a VM until it reaches a target state, and reports each change on stderr. */
record VmProgress(Session session, String vmName, WaitLimit waitLimit) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(10);

    /** Blocks until the VM is in one of the states and the additional condition holds. */
    Response awaitState(Set<String> targetStates, Predicate<Response> condition)
            throws InterruptedException {
        var startedAt = TimeMark.now();
        var lastExplanation = "";
        var elapsedAtLastReport = Duration.ZERO;
        long firstEpoch = Long.MAX_VALUE;
        while (true) {
            var response =
                    session.client()
                            .getIfExists(ApiPaths.vm(vmName))
                            .orElseThrow(this::deletedError);
            var vm = VmStatus.of(response.body());
            var state = vm.state();
            var explanation = (response.isUpToDate() ? "" : "(not current) ") + vm.explanation();
            // A possibly stale response must not end the wait.
            if (targetStates.contains(state) && condition.test(response) && response.isUpToDate()) {
                return response;
            }
            if (targetStates.contains("Lockstep")
                    && !targetStates.contains("Running")
                    && response.isUpToDate()
                    && response.body().hasNonNull("declined")) {
                throw new CliException(
                        "VM '%s' did not enter lockstep. %s".formatted(vmName, explanation),
                        "To stop trying, choose a lower level, for example: belay vm protect %s --level component"
                                .formatted(vmName));
            }
            firstEpoch = Math.min(firstEpoch, response.body().path("epoch").asLong(0));
            if (!targetStates.contains("Stopped")) {
                requireNotStopped(response);
                requireUsableCopy(response, firstEpoch);
            }
            var elapsed = startedAt.elapsed();
            boolean isCopying = response.body().hasNonNull("transfer");
            // While data is being copied, the numbers in the explanation change with every poll. Do
            // not report that as a change.
            var normalizedExplanation =
                    isCopying ? explanation.replaceAll("[0-9.]+", "") : explanation;
            boolean hasChanged = !normalizedExplanation.equals(lastExplanation);
            if (hasChanged || elapsed.minus(elapsedAtLastReport).compareTo(REPORT_INTERVAL) >= 0) {
                lastExplanation = normalizedExplanation;
                elapsedAtLastReport = elapsed;
                var detail = hasChanged || isCopying ? ". " + explanation : ", still waiting";
                session.report(elapsed, vmName + ": " + state + detail);
            }
            if (waitLimit.isExceeded(elapsed, isCopying)) {
                long seconds = waitLimit.seconds();
                throw new CliException(
                        "VM '%s' did not reach state %s within %d s. Its state is %s: %s"
                                .formatted(
                                        vmName,
                                        mainTargetState(targetStates),
                                        seconds,
                                        state,
                                        explanation),
                        "The request remains in effect. To check progress: belay vm show "
                                + vmName);
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    /** A VM that is off stays so, for example because a stop has replaced the request. */
    private void requireNotStopped(Response response) {
        var vm = VmStatus.of(response.body());
        if (vm.state().equals("Stopped") && response.isUpToDate()) {
            throw new CliException(
                    "VM '%s' is stopped, and will not start by itself. %s"
                            .formatted(vmName, vm.explanation()),
                    "To see who stopped it: belay activity");
        }
    }

    /**
     * The record of damage may be outdated, so each of the two servers gets a start attempt first.
     */
    private void requireUsableCopy(Response response, long firstEpoch) {
        var vm = VmStatus.of(response.body());
        var remedy = response.body().at("/diskCopies/remedy");
        if (remedy.isString()
                && response.isUpToDate()
                && Set.of("Waiting", "BackingOff").contains(vm.state())
                && response.body().path("epoch").asLong(0) >= firstEpoch + 2) {
            throw new CliException(
                    "VM '%s' cannot start, because every up-to-date copy of its disks is damaged. Belay keeps trying. %s"
                            .formatted(vmName, vm.explanation()),
                    remedy.asString(""));
        }
    }

    /** Chooses which target state the timeout message mentions. */
    private static String mainTargetState(Set<String> targetStates) {
        return Stream.of("Running", "Lockstep", "Stopped")
                .filter(targetStates::contains)
                .findFirst()
                .orElseThrow();
    }

    private CliException deletedError() {
        return new CliException(
                "VM '%s' no longer exists.".formatted(vmName),
                "To see who deleted it: belay events");
    }
}
