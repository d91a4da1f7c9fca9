package dev.belay.chaos;

import dev.belay.chaos.FaultSchedule.Round;
import dev.belay.chaos.FaultSchedule.ScheduledFault;
import dev.belay.chaos.FaultSchedule.Trigger;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.ProgressListener;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Runs the rounds of a chaos run. A round injects its faults, undoes them, and waits until all VMs
 * are protected again.
 */
final class RoundRunner {
    private static final Duration TRIGGER_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration STABLE_PERIOD = Duration.ofSeconds(6);

    private static final Duration POWER_ON_INTERVAL = Duration.ofSeconds(5);

    /**
     * Exceeds the recovery time that {@code HistoryChecker} allows, so that a slow recovery is
     * reported as a violation.
     */
    private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(160);

    private final TargetCluster cluster;
    private final List<String> vms;
    private final VmStatusPoller statusPoller;
    private final HistoryRecorder recorder;
    private final StoppableWaiter waiter;
    private final ProgressListener progress;
    private final FaultInjector injector;
    private final AtomicLong attemptedFaults = new AtomicLong();
    private final AtomicLong rejectedFaults = new AtomicLong();

    RoundRunner(
            TargetCluster cluster,
            List<String> vms,
            VmStatusPoller statusPoller,
            HistoryRecorder recorder,
            StoppableWaiter waiter,
            ProgressListener progress) {
        this.cluster = cluster;
        this.vms = List.copyOf(vms);
        this.statusPoller = statusPoller;
        this.recorder = recorder;
        this.waiter = waiter;
        this.progress = progress;
        this.injector = new FaultInjector(cluster, cluster.diskActions(recorder));
    }

    long injectedFaultCount() {
        return attemptedFaults.get() - rejectedFaults.get();
    }

    /** Runs a round, and returns whether all VMs regained their protection. */
    boolean run(Round round) {
        if (round.faults().stream().anyMatch(fault -> fault.kind().damage().isPresent())) {
            // A late effect of the previous round could take away the good copy.
            awaitStableProtection();
        }
        var roundStartNanos = System.nanoTime();
        var threads = new ArrayList<Thread>();
        for (var fault : round.faults()) {
            threads.add(
                    Thread.ofPlatform()
                            .name(fault.kind().label())
                            .start(() -> injectAndUndo(fault, roundStartNanos)));
        }
        threads.forEach(RoundRunner::join);
        return awaitRecovery();
    }

    /**
     * Waits until all VMs have been protected for {@link #STABLE_PERIOD}. Earlier statuses are
     * discarded, because they may not reflect the last fault yet.
     */
    void awaitStableProtection() {
        statusPoller.reset();
        waiter.await(
                RECOVERY_TIMEOUT, () -> statusPoller.haveAllVmsBeenProtectedFor(STABLE_PERIOD));
    }

    /**
     * Injects a fault and later undoes it. The run's history records "begin", then "on" (injected)
     * or "refused", and finally "off" (undone) or "stuck".
     */
    private void injectAndUndo(ScheduledFault fault, long roundStartNanos) {
        var vm = vms.get(fault.vmIndex());
        waiter.sleep(fault.delay().minusNanos(System.nanoTime() - roundStartNanos));
        waiter.await(TRIGGER_TIMEOUT, () -> isTriggered(fault.trigger(), vm));
        if (waiter.isStopped()) {
            return;
        }
        long faultId = attemptedFaults.incrementAndGet();
        var node = "";
        TargetCluster.Action undo = () -> {};
        try {
            node = awaitNodeWithRole(fault.role(), vm);
            recordBegin(faultId, fault, vm, node);
            undo = injector.inject(fault.kind(), vm, node);
            recorder.record("chaos", "on", "id", faultId);
            waiter.sleep(fault.duration());
        } catch (InjectionFailedException e) {
            // The cluster may legitimately reject a request.
            undo = e.undoAction();
            rejectedFaults.incrementAndGet();
            recorder.record(
                    "chaos", "refused", "id", faultId, "text", String.valueOf(e.getMessage()));
        } catch (LabException e) {
            rejectedFaults.incrementAndGet();
            recorder.record(
                    "chaos", "refused", "id", faultId, "text", String.valueOf(e.getMessage()));
        } finally {
            undoFault(undo, faultId);
        }
    }

    /** Retries the lookup, because the API can be unavailable during a leader election. */
    private String awaitNodeWithRole(FaultSchedule.Role role, String vm) {
        var node = new AtomicReference<>("");
        waiter.await(
                TRIGGER_TIMEOUT,
                () -> {
                    try {
                        node.set(injector.nodeWithRole(role, vm));
                        return true;
                    } catch (LabException e) {
                        return false;
                    }
                });
        return node.get();
    }

    /**
     * Records the start of a fault in the history. The field "on" holds the node's name. The VM's
     * name goes into the field "vm" if the fault targets the guest, and into the field "about"
     * otherwise.
     */
    private void recordBegin(long faultId, ScheduledFault fault, String vm, String node) {
        progress.report("%s, %s (%s)".formatted(fault.kind().label(), node, vm));
        if (FaultSchedule.targetsGuest(fault.kind())) {
            recorder.record(
                    "chaos",
                    "begin",
                    "id",
                    faultId,
                    "kind",
                    fault.kind().label(),
                    "on",
                    node,
                    "vm",
                    vm);
        } else if (fault.kind().affectsWholeCluster()) {
            recorder.record(
                    "chaos", "begin", "id", faultId, "kind", fault.kind().label(), "about", vm);
        } else {
            recorder.record(
                    "chaos",
                    "begin",
                    "id",
                    faultId,
                    "kind",
                    fault.kind().label(),
                    "on",
                    node,
                    "role",
                    fault.role().label(),
                    "about",
                    vm);
        }
    }

    private void undoFault(TargetCluster.Action undo, long faultId) {
        var undone = StoppableWaiter.retryEvenIfRunStopped(RECOVERY_TIMEOUT, undo);
        if (!undone) {
            progress.report("NOT REPAIRED: fault %d, see the history".formatted(faultId));
        }
        recorder.record("chaos", undone ? "off" : "stuck", "id", faultId);
    }

    /**
     * Returns whether the VM is in the state that the trigger awaits. In the API, "Raising" means
     * syncing, and "GoingSolo" means that a replica is switching to run without its peer.
     */
    private boolean isTriggered(Trigger trigger, String vm) {
        return switch (trigger) {
            case ANY -> true;
            case FAILING_OVER ->
                    statusPoller.isInState(
                            vm, List.of("FailingOver", "Waiting", "Starting", "GoingSolo"));
            case SYNCING -> statusPoller.isInState(vm, List.of("Raising"));
        };
    }

    private boolean awaitRecovery() {
        // Overlapping faults may have left a node powered off. The loop repeats this call, because
        // delayed fencing can power a node off again.
        cluster.powerOnAllNodes();
        var fencingWindow = cluster.allowedFencingWindow();
        for (long attemptsLeft = fencingWindow.dividedBy(POWER_ON_INTERVAL);
                attemptsLeft > 0;
                attemptsLeft--) {
            if (waiter.await(
                    POWER_ON_INTERVAL,
                    () -> statusPoller.haveAllVmsBeenProtectedFor(STABLE_PERIOD))) {
                return true;
            }
            cluster.powerOnAllNodes();
        }
        return waiter.await(
                RECOVERY_TIMEOUT.minus(fencingWindow),
                () -> statusPoller.haveAllVmsBeenProtectedFor(STABLE_PERIOD));
    }

    private static void join(Thread thread) {
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }
}
