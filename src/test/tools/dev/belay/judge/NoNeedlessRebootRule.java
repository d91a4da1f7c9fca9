package dev.belay.judge;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks that every reboot of a guest has a cause: an operator's command, or a failure of its own
 * server that its protection level does not cover. Faults of other nodes, loss of quorum, slow
 * components, a damaged disk copy and brief trouble in the node process are no cause, even if they
 * coincide.
 */
final class NoNeedlessRebootRule implements HistoryRule {
    private static final String NAME = "no needless reboot";

    private static final Set<String> REBOOT_COMMANDS = Set.of("stopped", "shut-down", "revert");

    /** To the other nodes, an isolated or frozen server looks like a dead one. */
    private static final Set<String> SERVER_FAILURES =
            Set.of("power", "processes-killed", "rebooted", "frozen", "cut", "cut-in", "cut-out");

    /** Prefixes of the faults and commands that make a VM migrate. */
    private static final List<String> MIGRATION_CAUSES =
            List.of(
                    "switched-over",
                    "moved",
                    "maintained",
                    "rebooted",
                    "remove",
                    "uplink-",
                    "disk-",
                    "copy-own-");

    /** A server counts as failed once its node process has been away for this long. */
    private static final Duration MAX_PROCESS_OUTAGE = Duration.ofSeconds(15);

    /** A VM with a shared disk is killed once it has been paused for this long. */
    private static final Duration MAX_PAUSE = Duration.ofSeconds(90);

    @Override
    public List<Violation> check(ChaosHistory history) {
        return history.vms().stream()
                .flatMap(vm -> RecordedReboot.findAll(history, vm).stream())
                .filter(reboot -> !isJustified(history, reboot))
                .map(reboot -> new Violation(NAME, reboot.at(), reboot.vm(), describe(reboot)))
                .toList();
    }

    private static boolean isJustified(ChaosHistory history, RecordedReboot reboot) {
        return history.wasTestHostStalled(reboot.causesSince(), reboot.at())
                || reboot.faults().stream().anyMatch(fault -> justifies(history, reboot, fault));
    }

    private static boolean justifies(
            ChaosHistory history, RecordedReboot reboot, RecordedFault fault) {
        if (!fault.directlyAffectedVms().isEmpty()) {
            return REBOOT_COMMANDS.contains(fault.kind()) || fault.isStoppedCopyDamage();
        }
        if (fault.isSwitchOutage()) {
            return Math.min(fault.repairedAt(), reboot.at()) - fault.injectedAt()
                    >= MAX_PAUSE.toNanos();
        }
        var others = reboot.faults().stream().filter(other -> !other.equals(fault)).toList();
        if (fault.kind().equals("cut-between")) {
            // Only one path to the quorum is left, so a bad link can isolate either server.
            return others.stream().anyMatch(RecordedFault::isLinkFault);
        }
        var status = history.latestSample(reboot.vm(), fault.injectedAt()).orElse(reboot.status());
        // Any other fault may have cost the VM its second copy.
        var isCovered = others.isEmpty() && status.isProtected() && status.levelCovers(fault);
        var servers = mayHaveMoved(status, others) ? history.servers() : reboot.servers();
        return !isCovered
                && isFatal(reboot, fault)
                && fault.nodes().stream().anyMatch(servers::contains);
    }

    /** Returns whether the VM may have changed servers too recently for its status to show it. */
    private static boolean mayHaveMoved(VmStatusSample status, List<RecordedFault> faults) {
        return faults.stream()
                .map(RecordedFault::kind)
                .anyMatch(kind ->
                        status.level().equals("SYSTEM")
                                || MIGRATION_CAUSES.stream().anyMatch(kind::startsWith));
    }

    /** Returns whether the fault can end an instance of the VM on the affected server. */
    private static boolean isFatal(RecordedReboot reboot, RecordedFault fault) {
        if (fault.isNodeProcessFault()) {
            // Consecutive faults can keep the process away for longer than each of them does.
            return reboot.faults().stream()
                    .filter(RecordedFault::isNodeProcessFault)
                    .filter(other -> other.nodes().equals(fault.nodes()))
                    .mapToLong(other -> Math.min(other.repairedAt(), reboot.at()))
                    .anyMatch(end -> end - fault.injectedAt() >= MAX_PROCESS_OUTAGE.toNanos());
        }
        return SERVER_FAILURES.contains(fault.kind())
                || fault.kind().equals("qemu-killed")
                || (fault.kind().startsWith("disk-") && !fault.isSlowdown());
    }

    private static String describe(RecordedReboot reboot) {
        var faults =
                reboot.faults().stream()
                        .map(RecordedFault::describe)
                        .collect(Collectors.joining(", "));
        return "ran on %s at level %s, and rebooted after %s"
                .formatted(
                        reboot.status().server(),
                        reboot.status().level(),
                        faults.isEmpty() ? "no relevant fault" : faults);
    }
}
