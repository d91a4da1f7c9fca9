package dev.belay.cli.update;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Waits for the cluster to recover from a node restart, and reports progress on stderr. Recovery is
 * complete when the node is ready and every VM has regained its protection against server failure.
 *
 * @param vmsBefore the state of all VMs before the restart, by name
 */
record UpdateProgress(
        Session session,
        String node,
        Map<String, VmStatus> vmsBefore,
        TimeMark restartRequestedAt,
        WaitLimit waitLimit) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(10);

    /**
     * The minimum time to watch the VMs, because a restarted node does not detect lost protection
     * immediately.
     */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(2);

    static Map<String, VmStatus> vmsByName(Response response) {
        var vms = new LinkedHashMap<String, VmStatus>();
        response.body()
                .valueStream()
                .map(VmStatus::of)
                .forEach(vm -> vms.putIfAbsent(vm.name(), vm));
        return vms;
    }

    void awaitNodeReady(String release) throws InterruptedException {
        while (!isNodeReady()) {
            if (waitLimit.isExceeded(restartRequestedAt.elapsed(), false)) {
                throw new CliException(
                        "%s is still not ready after %d s.".formatted(node, waitLimit.seconds()),
                        "Check the log: journalctl -u belay-node. To roll back: belay update --back");
            }
            Thread.sleep(POLL_INTERVAL);
        }
        report("%s restarted with %s%s".formatted(node, release, reportInterruptedVms()));
    }

    /**
     * Reports each local VM that was interrupted. Returns a message suffix that says how many VMs
     * kept running.
     */
    private String reportInterruptedVms() throws InterruptedException {
        var localVms = vmsBefore.values().stream().filter(vm -> vm.primary().equals(node)).toList();
        var currentVms = vmsByName(session.client().get("/vms"));
        var interruptedVms =
                localVms.stream()
                        .filter(vm -> !hasKeptRunning(vm, currentVms.get(vm.name())))
                        .map(VmStatus::name)
                        .toList();
        for (var name : interruptedVms) {
            var vm = currentVms.get(name);
            report(name + ": " + (vm == null ? "deleted" : vm.explanation()));
        }
        int keptRunningCount = localVms.size() - interruptedVms.size();
        return switch (keptRunningCount) {
            case 0 -> "";
            case 1 ->
                    interruptedVms.isEmpty()
                            ? "; its VM kept running"
                            : "; one of its VMs kept running";
            default ->
                    "; %s %d VMs kept running"
                            .formatted(
                                    interruptedVms.isEmpty() ? "its" : "the other",
                                    keptRunningCount);
        };
    }

    /**
     * Returns whether the guest appears to have kept running. A new epoch (instance number) is
     * treated as a restart, although a new mirror also changes the epoch. At level {@code SYSTEM},
     * the epoch is ignored, because replacing the lockstep secondary changes it without a restart.
     */
    private static boolean hasKeptRunning(VmStatus before, @Nullable VmStatus after) {
        return after != null
                && VmStatus.RUNNING_STATES.contains(after.state())
                && (after.level().equals("SYSTEM") || after.epoch().equals(before.epoch()));
    }

    private boolean isNodeReady() throws InterruptedException {
        return session.client()
                .tryGet("/health/ready")
                .filter(response -> response.body().path("ready").asBoolean(false))
                .isPresent();
    }

    /** Waits until the VMs that lost their protection during the restart have regained it. */
    void awaitProtection() throws InterruptedException {
        var settleDeadline = TimeMark.after(SETTLE_TIME);
        var lastReportedAt = TimeMark.now();
        var unprotected = new HashSet<String>();
        while (true) {
            var currentVms = session.client().tryGet("/vms").map(UpdateProgress::vmsByName);
            for (var vm : currentVms.orElse(Map.of()).values()) {
                var name = vm.name();
                if (vm.isProtected()) {
                    if (unprotected.remove(name)) {
                        report(
                                vm.needsSecondServer()
                                        ? name + " is back in sync"
                                        : name + " is protected again");
                    }
                } else if (wasProtected(name)) {
                    unprotected.add(name);
                }
            }
            if (currentVms.isPresent() && unprotected.isEmpty() && settleDeadline.hasPassed()) {
                return;
            }
            // Detect a sync by its percentage, because nodes on an older release may not report the
            // API's "transfer" field.
            boolean isSyncing =
                    currentVms.orElse(Map.of()).values().stream()
                            .anyMatch(
                                    vm -> unprotected.contains(vm.name()) && vm.syncPercent() >= 0);
            if (waitLimit.isExceeded(restartRequestedAt.elapsed(), isSyncing)) {
                var subject =
                        String.join(" and ", unprotected)
                                + (unprotected.size() == 1 ? " is" : " are");
                throw new CliException(
                        "Timed out after %d s: %s not protected yet."
                                .formatted(waitLimit.seconds(), subject),
                        "Recovery continues in the background. Do not update another node until belay vm list shows all VMs as PROTECTED.");
            }
            if (lastReportedAt.isOlderThan(REPORT_INTERVAL)) {
                lastReportedAt = TimeMark.now();
                currentVms.orElse(Map.of()).values().stream()
                        .filter(vm -> unprotected.contains(vm.name()))
                        .forEach(vm -> report(vm.name() + ": " + describeRecovery(vm)));
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    private static String describeRecovery(VmStatus vm) {
        return vm.syncPercent() >= 0
                ? "syncing, %d%%".formatted(vm.syncPercent())
                : vm.explanation();
    }

    private boolean wasProtected(String vm) {
        return Optional.ofNullable(vmsBefore.get(vm)).filter(VmStatus::isProtected).isPresent();
    }

    private void report(String message) {
        session.report(restartRequestedAt.elapsed(), message);
    }
}
