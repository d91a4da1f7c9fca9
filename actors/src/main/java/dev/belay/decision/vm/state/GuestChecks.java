package dev.belay.decision.vm.state;

import dev.belay.decision.Failover;
import dev.belay.model.spec.HealthCheck;
import java.time.Instant;
import java.util.Optional;

/** Follows a guest from its boot until it has passed its {@link HealthCheck}. */
public final class GuestChecks {
    private GuestChecks() {}

    /** What is known about a running guest. The API shows the names. */
    public enum State {
        BOOTING,
        PASSING,
        FAILING,
        UNKNOWN
    }

    /** A watchdog device only ever reports a failure. */
    private static Optional<HealthCheck> passableCheck(Vm vm) {
        return vm.spec().healthCheck().filter(check -> check.type() != HealthCheck.Type.WATCHDOG);
    }

    /** An installer that was booted once from a CD is not expected to pass. */
    public static boolean isExpectedToPass(Vm vm) {
        return passableCheck(vm).isPresent() && vm.spec().bootOnce().isEmpty();
    }

    public static boolean hasPassed(Vm vm) {
        return passableCheck(vm).isPresent()
                && vm.passedCheck()
                        .map(HealthCheck::target)
                        .equals(passableCheck(vm).map(HealthCheck::target));
    }

    public static boolean isBooting(VmState.Present state) {
        return stateOf(state).equals(Optional.of(State.BOOTING));
    }

    /** Returns empty unless the VM runs and has a health check. */
    public static Optional<State> stateOf(VmState.Present state) {
        var vm = state.vm();
        if (vm.spec().healthCheck().isEmpty()
                || !vm.shouldRun()
                || ReplicaIds.isDownOrFailingOver(state)) {
            return Optional.empty();
        }
        if (HealthRestarts.isFailing(vm)) {
            return Optional.of(State.FAILING);
        }
        if (hasPassed(vm)) {
            return Optional.of(State.PASSING);
        }
        return Optional.of(
                vm.bootingSince().isPresent() && passableCheck(vm).isPresent()
                        ? State.BOOTING
                        : State.UNKNOWN);
    }

    /** Returns whether the failover's boot is the one that is still going on. */
    public static boolean isBootingAfter(Vm vm, Failover report) {
        return report.awaitsGuest() && report.endedAt().equals(vm.bootingSince());
    }

    /**
     * Returns empty unless the failover still waits for the guest, or did so in vain. It is unknown
     * how a boot that was cut short would have ended.
     */
    public static Optional<State> stateAfter(Vm vm, Failover report) {
        if (!report.awaitsGuest()) {
            return Optional.empty();
        }
        if (!isBootingAfter(vm, report) || passableCheck(vm).isEmpty()) {
            return Optional.of(State.UNKNOWN);
        }
        return Optional.of(HealthRestarts.isFailing(vm) ? State.FAILING : State.BOOTING);
    }

    /** Returns empty while the guest boots. If it never passed, this is when the VM ran again. */
    public static Optional<Instant> endOf(Vm vm, Failover report) {
        return report.endedAt()
                .filter(_ -> !stateAfter(vm, report).equals(Optional.of(State.BOOTING)));
    }

    static Vm forget(Vm vm) {
        return vm.withBootingSince(Optional.empty()).withPassedCheck(Optional.empty());
    }

    static Vm apply(Vm vm, VmEvent.GuestCheckChanged event) {
        if (!event.hasPassed()) {
            return forget(vm).withBootingSince(Optional.of(event.at()));
        }
        var reports =
                vm.failoverReports().stream()
                        .map(report ->
                                isBootingAfter(vm, report)
                                        ? report.withGuestPassed(event.at())
                                        : report)
                        .toList();
        return forget(vm)
                .withPassedCheck(passableCheck(vm))
                .withFailureHistory(vm.failureHistory().withReports(reports));
    }
}
