package dev.belay.chaos;

import dev.belay.chaos.FaultSchedule.Trigger;
import dev.belay.chaos.FaultSchedule.Round;
import dev.belay.chaos.FaultSchedule.Step;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.ProgressListener;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Carries out one round after the other: faults, mending, and rest until all is protected. */
final class RoundRunner {
    private static final Duration TRIGGER_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration STABLE_PERIOD = Duration.ofSeconds(6);

    private static final Duration POWER_ON_INTERVAL = Duration.ofSeconds(5);

    /** Longer than the judge allows, so that it sees what did not come back. */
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

    /** How many faults came to pass. Orders may be refused, and do not count then. */
    long injectedFaultCount() {
        return attemptedFaults.get() - rejectedFaults.get();
    }

    /**
     * @return whether all was protected again in the end
     */
    boolean run(Round round) {
        var roundStartNanos = System.nanoTime();
        var threads = new ArrayList<Thread>();
        for (var step : round.steps()) {
            threads.add(Thread.ofPlatform().name(step.kind().label()).start(() -> runStep(step, roundStartNanos)));
        }
        threads.forEach(RoundRunner::join);
        return awaitRecovery();
    }

    /** Waits for protection again: a short fault can end before the status reflects it. */
    void awaitStableProtection() {
        statusPoller.reset();
        waiter.await(RECOVERY_TIMEOUT, () -> statusPoller.allProtectedFor(STABLE_PERIOD));
    }

    private void runStep(Step step, long roundStartNanos) {
        var vm = vms.get(step.vmIndex());
        waiter.sleep(step.delay().minusNanos(System.nanoTime() - roundStartNanos));
        waiter.await(TRIGGER_TIMEOUT, () -> isTriggered(step.trigger(), vm));
        if (waiter.isStopped()) {
            return;
        }
        long id = attemptedFaults.incrementAndGet();
        var node = "";
        TargetCluster.Action undo = () -> {};
        try {
            node = awaitNodeWithRole(step.role(), vm);
            recordStart(id, step, vm, node);
            undo = injector.inject(step.kind(), vm, node);
            recorder.record("chaos", "on", "id", id);
            waiter.sleep(step.duration());
        } catch (InjectionFailedException e) {
            // An order that is refused is an answer, too.
            undo = e.undo();
            rejectedFaults.incrementAndGet();
            recorder.record("chaos", "refused", "id", id, "text", String.valueOf(e.getMessage()));
        } catch (LabException e) {
            rejectedFaults.incrementAndGet();
            recorder.record("chaos", "refused", "id", id, "text", String.valueOf(e.getMessage()));
        } finally {
            undoFault(undo, id);
        }
    }

    /**
     * The node with this role. While a leader is elected, nobody may know it, so that is waited
     * for.
     */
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

    private void recordStart(long id, Step step, String vm, String node) {
        progress.report("%s, %s (%s)".formatted(step.kind().label(), node, vm));
        if (FaultSchedule.targetsGuest(step.kind())) {
            recorder.record(
                    "chaos", "begin", "id", id, "kind", step.kind().label(), "on", node, "vm", vm);
        } else if (step.kind() == FaultKind.CPU_LOAD || step.kind() == FaultKind.ADD_SERVER) {
            recorder.record("chaos", "begin", "id", id, "kind", step.kind().label(), "about", vm);
        } else {
            recorder.record(
                    "chaos",
                    "begin",
                    "id",
                    id,
                    "kind",
                    step.kind().label(),
                    "on",
                    node,
                    "role",
                    step.role().label(),
                    "about",
                    vm);
        }
    }

    private void undoFault(TargetCluster.Action undo, long id) {
        var undone = StoppableWaiter.retry(RECOVERY_TIMEOUT, undo);
        if (!undone) {
            progress.report("NOT REPAIRED: fault %d, see the history".formatted(id));
        }
        recorder.record("chaos", undone ? "off" : "stuck", "id", id);
    }

    private boolean isTriggered(Trigger trigger, String vm) {
        return switch (trigger) {
            case ANY -> true;
            case FAILING_OVER ->
                    statusPoller.isInState(vm, List.of("FailingOver", "Waiting", "Starting", "GoingSolo"));
            case SYNCING -> statusPoller.isInState(vm, List.of("Raising"));
        };
    }

    private boolean awaitRecovery() {
        // Two faults at once may have left a node without power.
        cluster.startAll();
        var fencingWindow = cluster.lateFencingWindow();
        for (long attemptsLeft = fencingWindow.dividedBy(POWER_ON_INTERVAL); attemptsLeft > 0; attemptsLeft--) {
            if (waiter.await(POWER_ON_INTERVAL, () -> statusPoller.allProtectedFor(STABLE_PERIOD))) {
                return true;
            }
            cluster.startAll();
        }
        return waiter.await(RECOVERY_TIMEOUT.minus(fencingWindow), () -> statusPoller.allProtectedFor(STABLE_PERIOD));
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
