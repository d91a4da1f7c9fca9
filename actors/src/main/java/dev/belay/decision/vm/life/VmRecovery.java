package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.Proof;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.model.Desired;
import dev.belay.model.RunRight;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Decides what happens when a VM instance starts, fails or loses its server. */
public final class VmRecovery {
    /** Consecutive failures allowed on one server before trying another. */
    public static final int TRIES_HERE = 3;

    /** How long an instance must run before its failure count is reset. */
    static final Duration SETTLED = Duration.ofSeconds(60);

    private VmRecovery() {}

    /** Input handling shared by all states in which the VM may be running. */
    static Decision<VmEvent, VmAction> whileRightIsOut(
            Present s, RunRight right, Context now, VmInput input) {
        return switch (input) {
            case VmInput.ServerLost(var server, var incarnation, var evidence)
                    when Rights.isAt(right, server, incarnation) ->
                    lost(new VmSteps(now, s), right, evidence).accepted();
            case VmInput.FenceProved proved when Rights.proves(proved, right) -> {
                var lost = lost(new VmSteps(now, s), right, List.of());
                yield (Rights.mayLiveOn(s.vm(), proved.proof())
                                ? lost
                                : proved(lost, right, proved.proof()))
                        .accepted();
            }
            default -> VmSteps.ignoredNews("tracking " + right, input);
        };
    }

    static VmSteps started(VmSteps steps, RunRight right, String detail, List<Timing> timings) {
        var now = steps.now();
        timed(steps, right, timings);
        steps.step("VM running on %s (%s)".formatted(right.server(), detail))
                .add(new VmEvent.VmStarted(now.at(), right, detail));
        steps.vm()
                .failover()
                .ifPresent(failover ->
                        steps.add(
                                new VmEvent.FailoverEnded(
                                        now.at(), failover.ended(right.server(), now.at()))));
        if (steps.vm().failures() > 0) {
            steps.act(new VmAction.SettleAfter(SETTLED, right.epoch()));
        }
        return SecondServer.pursue(steps);
    }

    /**
     * Adds the measured durations of the decision and of the server's steps to the timeline. The
     * server's steps ran sequentially, so their timestamps are calculated backward from the arrival
     * of its report.
     */
    static VmSteps timed(VmSteps steps, RunRight right, List<Timing> timings) {
        var at = steps.now().at().minusMillis(timings.stream().mapToLong(Timing::tookMs).sum());
        var done = new ArrayList<>(steps.now().measured());
        for (var timing : timings) {
            at = at.plusMillis(timing.tookMs());
            done.add(new Step(at, right.server().value(), timing.what(), timing.tookMs()));
        }
        return steps.steps(done);
    }

    static VmSteps startFailed(VmSteps steps, VmInput.ReplicaStartFailed failure) {
        var right = failure.right();
        var why = failure.why();
        steps.step("failed to start on " + right.server() + ": " + why)
                .add(end(steps, right, why, true, failure.neverRan()));
        // Back off eventually, or a VM that fails on every server would retry in a tight loop.
        return failure.elsewhere() && steps.vm().failures() <= TRIES_HERE
                ? leave(steps, right, why)
                : pause(steps, right);
    }

    private static VmEvent end(
            VmSteps steps, RunRight right, String why, boolean failed, boolean neverRan) {
        var at = steps.now().at();
        return neverRan
                ? new VmEvent.StartFailed(at, right, why, failed)
                : new VmEvent.ReplicaEnded(at, right, why, failed);
    }

    /** Handles an exit reported by the instance's own server, so no fencing is needed. */
    static VmSteps died(VmSteps steps, RunRight right, Cause cause, String detail) {
        var now = steps.now();
        if (cause == Cause.POWERED_OFF) {
            VmGuest.switchedOff(steps, right);
        } else if (steps.vm().isWanted()) {
            begin(steps, right, describe(cause, detail), false);
            steps.steps(
                    List.of(
                            new Step(
                                    now.at(),
                                    right.server().value(),
                                    describe(cause, detail),
                                    -1)));
        }
        steps.add(
                new VmEvent.ReplicaEnded(
                        now.at(),
                        right,
                        describe(cause, detail),
                        isFailure(cause, steps.vm().isWanted())));
        endMirror(steps, right, "the VM has stopped");
        if (steps.vm().desired() == Desired.STOPPED || steps.vm().deleting()) {
            return VmPlacement.rest(steps.act(new VmAction.Release(right.server(), right.epoch())));
        }
        return steps.vm().failures() <= 1 ? here(steps, right) : pause(steps, right);
    }

    /** Kills an instance that is alive but unusable, so that the VM can restart. */
    static VmSteps stopToRestart(VmSteps steps, RunRight right, String why, boolean elsewhere) {
        var now = steps.now();
        begin(steps, right, why, false);
        return steps.steps(List.of(new Step(now.at(), right.server().value(), why, -1)))
                .add(new VmEvent.StopBegan(now.at(), right, true, elsewhere, why))
                .act(new VmAction.StopReplica(right, true));
    }

    /** Shuts the guest down gracefully, so that the VM can restart on another server. */
    static VmSteps restartElsewhere(VmSteps steps, RunRight right, String why) {
        beginPlanned(steps, right, why);
        return steps.add(new VmEvent.StopBegan(steps.now().at(), right, false, true, why))
                .act(new VmAction.StopReplica(right, false));
    }

    static VmSteps stopped(VmSteps steps, Stopping was, String detail, boolean neverRan) {
        var right = was.right();
        boolean unwanted = was.vm().desired() == Desired.STOPPED || was.vm().deleting();
        // Belay begins a failover before it stops a VM itself. Without one, this is a reboot.
        boolean asked = was.elsewhere() ? !was.kill() : was.vm().failover().isEmpty();
        steps.step("stopped on " + right.server())
                .add(end(steps, right, detail, !unwanted && !asked, neverRan));
        endMirror(steps, right, "the VM has stopped");
        if (unwanted) {
            return VmPlacement.rest(steps.act(new VmAction.Release(right.server(), right.epoch())));
        }
        if (asked) {
            return here(steps, right);
        }
        if (was.elsewhere()) {
            return leave(steps, right, "the VM's disk failed there");
        }
        return steps.vm().failures() <= 1 ? here(steps, right) : pause(steps, right);
    }

    /** The server's incarnation is fenced, but the VM may be running until that is confirmed. */
    static VmSteps lost(VmSteps steps, RunRight right, List<Evidence> evidence) {
        begin(steps, right, "server " + right.server() + " is down", true);
        shutMirrorOut(steps);
        steps.steps(
                evidence.stream()
                        .map(seen -> new Step(seen.at(), seen.where(), seen.what(), -1))
                        .toList());
        return steps.step(
                        "fencing %s: it can no longer start VMs or renew its lease"
                                .formatted(right.server()))
                .act(new VmAction.AskStanding(right.server(), right.incarnation()));
    }

    static VmSteps proved(VmSteps steps, RunRight right, Proof proof) {
        steps.step("fencing of %s confirmed: %s".formatted(right.server(), proof.detail()))
                .add(new VmEvent.LossProved(steps.now().at(), right, proof));
        endMirror(steps, right, "the VM has stopped");
        return VmPlacement.pursue(steps, List.of());
    }

    /**
     * After a backoff, restarts the VM on the same server, or on another if it failed there too
     * often.
     */
    static VmSteps again(VmSteps steps, BackingOff state) {
        var last = state.last();
        var refusal =
                new Refusal(
                        last.server(),
                        "the VM failed there %d times in a row".formatted(steps.vm().failures()),
                        true);
        var view = steps.now().view();
        boolean elsewhere =
                steps.vm().failures() > TRIES_HERE
                        && Candidates.best(steps.vm(), view, List.of(refusal))
                                .filter(to -> Candidates.held(steps.vm(), view, to).isEmpty())
                                .isPresent();
        return elsewhere ? leave(steps, last, refusal.why()) : here(steps, last);
    }

    /**
     * Restarts the VM on the same server, unless the cluster log would reject the grant, or the
     * server is being evacuated and another has capacity.
     */
    private static VmSteps here(VmSteps steps, RunRight last) {
        boolean over =
                steps.now()
                        .view()
                        .server(last.server())
                        .filter(v ->
                                !v.live()
                                        || v.doubted()
                                        || !v.incarnation().equals(last.incarnation()))
                        .isPresent();
        if (over) {
            return VmPlacement.pursue(steps, List.of());
        }
        if (!Candidates.hasNewest(steps.vm(), last.server())) {
            return leave(steps, last, "the VM's disk failed there");
        }
        var shunned = Emptying.shunned(steps.vm(), last, steps.now().view());
        if (shunned.isPresent()) {
            return leave(steps, last, shunned.get());
        }
        return VmPlacement.grant(
                steps,
                new RunRight(
                        last.vm(), steps.vm().epoch().next(), last.server(), last.incarnation()));
    }

    private static VmSteps leave(VmSteps steps, RunRight last, String why) {
        return VmPlacement.pursue(
                steps.act(new VmAction.Release(last.server(), last.epoch())),
                Candidates.plus(List.of(), last.server(), why));
    }

    private static VmSteps pause(VmSteps steps, RunRight last) {
        var pause =
                Duration.ofSeconds(
                        Math.min(30, 1L << Math.min(5, Math.max(0, steps.vm().failures() - 2))));
        return steps.step("waiting %d s before the next attempt".formatted(pause.toSeconds()))
                .add(new VmEvent.BackOffBegan(steps.now().at(), last, pause))
                .act(new VmAction.WakeAfter(pause, last.epoch()));
    }

    /** Opens a failover timeline, or continues the open one. */
    static void begin(VmSteps steps, RunRight right, String cause, boolean fencing) {
        var open = steps.vm().failover().filter(known -> !known.isPlanned());
        if (open.isPresent() && !fencing) {
            steps.step(cause);
            return;
        }
        int number = open.map(Failover::number).orElse(steps.vm().failoverCount() + 1);
        steps.add(new VmEvent.FailoverBegan(steps.now().at(), number, cause, right, fencing));
    }

    /** Like {@link #begin}, for a planned move, which is not counted as a failover. */
    static void beginPlanned(VmSteps steps, RunRight right, String why) {
        if (steps.vm().failover().isPresent()) {
            steps.step(why);
            return;
        }
        steps.add(new VmEvent.FailoverBegan(steps.now().at(), Failover.PLANNED, why, right, false));
    }

    static String describe(Cause cause, String detail) {
        return switch (cause) {
            case DIED -> "QEMU exited: " + detail;
            case LEASE -> "the watchdog killed QEMU because the lease expired: " + detail;
            case POWERED_OFF -> VmHistory.SWITCHED_OFF;
            case STOPPED -> "stopped: " + detail;
        };
    }

    /**
     * @param wanted whether the VM should keep running
     */
    private static boolean isFailure(Cause cause, boolean wanted) {
        return switch (cause) {
            case DIED -> true;
            // Counts as a failure, so that restarts back off for a guest that keeps powering off.
            case POWERED_OFF -> wanted;
            case LEASE, STOPPED -> false;
        };
    }

    /**
     * The VM has stopped, so no more writes are acknowledged and both disk copies are up to date
     * (safety.md 20).
     */
    private static VmSteps endMirror(VmSteps steps, RunRight primary, String why) {
        return steps.vm()
                .mirror()
                .map(holder ->
                        steps.add(new VmEvent.MirrorEnded(steps.now().at(), primary, holder, why))
                                .act(new VmAction.StopReplica(holder, true))
                                .act(new VmAction.Release(holder.server(), holder.epoch())))
                .orElse(steps);
    }

    /**
     * The failed server may still be writing to both disk copies. Stopping the mirror's storage
     * daemon locks it out (safety.md 19).
     */
    private static VmSteps shutMirrorOut(VmSteps steps) {
        steps.vm().mirror().ifPresent(holder -> steps.act(new VmAction.StopReplica(holder, true)));
        return steps;
    }
}
