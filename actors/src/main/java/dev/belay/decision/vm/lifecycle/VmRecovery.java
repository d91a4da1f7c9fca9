package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.model.DesiredState;
import dev.belay.model.RunRight;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides what happens when a replica (a VM's process on one server) starts, fails or loses its
 * server.
 */
public final class VmRecovery {
    /** Consecutive failures allowed on one server before trying another. */
    public static final int MAX_FAILURES_PER_SERVER = 3;

    /** How long a replica must run before the VM's failure count is reset. */
    static final Duration STABLE_RUN_TIME = Duration.ofSeconds(60);

    private VmRecovery() {}

    /**
     * Handles the loss or fencing of the replica's server, and ignores other inputs. All states in
     * which the VM may be running share this handler.
     */
    static Decision<VmEvent, VmAction> handleServerLoss(
            Present state, RunRight runRight, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.ServerLost(var server, var incarnation, var evidence)
                    when RunRights.isHeldBy(runRight, server, incarnation) ->
                    onServerLost(new VmDecisionBuilder(context, state), runRight, evidence).build();
            case VmInput.FenceProved fenceProved
                    when RunRights.proofCovers(fenceProved, runRight) -> {
                var builder =
                        onServerLost(new VmDecisionBuilder(context, state), runRight, List.of());
                yield (RunRights.mayOutliveLease(state.vm(), fenceProved.proof())
                                ? builder
                                : onFenceProved(builder, runRight, fenceProved.proof()))
                        .build();
            }
            default -> VmDecisionBuilder.ignoredInput("tracking " + runRight, input);
        };
    }

    static VmDecisionBuilder onStarted(
            VmDecisionBuilder builder, RunRight runRight, String detail, List<Timing> timings) {
        var context = builder.context();
        recordTimings(builder, runRight, timings);
        builder.addReportStep("VM running on %s (%s)".formatted(runRight.server(), detail))
                .add(new VmEvent.VmStarted(context.at(), runRight, detail));
        builder.vm()
                .failover()
                .ifPresent(failover ->
                        builder.add(
                                new VmEvent.FailoverEnded(
                                        context.at(),
                                        failover.completedOn(runRight.server(), context.at()))));
        if (builder.vm().failures() > 0) {
            builder.addAction(new VmAction.ScheduleStabilized(STABLE_RUN_TIME, runRight.epoch()));
        }
        return SecondServerSearch.advance(builder);
    }

    /**
     * Adds the timings of the decision and of the server's steps to the failover report. The server
     * reports only durations. Its steps ran sequentially, so their timestamps are calculated
     * backward from the current time.
     */
    static VmDecisionBuilder recordTimings(
            VmDecisionBuilder builder, RunRight runRight, List<Timing> timings) {
        var at = builder.at().minusMillis(timings.stream().mapToLong(Timing::tookMs).sum());
        var reportSteps = new ArrayList<>(builder.context().timedSteps());
        for (var timing : timings) {
            at = at.plusMillis(timing.tookMs());
            reportSteps.add(
                    new Step(at, runRight.server().value(), timing.step(), timing.tookMs()));
        }
        return builder.addReportSteps(reportSteps);
    }

    static VmDecisionBuilder onStartFailed(
            VmDecisionBuilder builder, VmInput.ReplicaStartFailed failure) {
        var runRight = failure.runRight();
        var reason = failure.reason();
        builder.addReportStep("failed to start on " + runRight.server() + ": " + reason)
                .add(terminationEvent(builder, runRight, reason, true, failure.neverRan()));
        // Back off eventually, or a VM that fails on every server would retry in a tight loop.
        return failure.retryElsewhere() && builder.vm().failures() <= MAX_FAILURES_PER_SERVER
                ? placeElsewhere(builder, runRight, reason)
                : backOff(builder, runRight);
    }

    private static VmEvent terminationEvent(
            VmDecisionBuilder builder,
            RunRight runRight,
            String reason,
            boolean failed,
            boolean neverRan) {
        var at = builder.at();
        return neverRan
                ? new VmEvent.StartFailed(at, runRight, reason, failed)
                : new VmEvent.ReplicaEnded(at, runRight, reason, failed);
    }

    /**
     * Handles a replica's exit. No fencing is needed, because the replica's own server has reported
     * the exit.
     */
    static VmDecisionBuilder onReplicaExited(
            VmDecisionBuilder builder, RunRight runRight, Cause cause, String detail) {
        var context = builder.context();
        if (cause == Cause.POWERED_OFF) {
            VmGuest.applyPowerOffPolicy(builder, runRight);
        } else if (builder.vm().shouldRun()) {
            beginFailover(builder, runRight, describe(cause, detail), false);
            builder.addReportSteps(
                    List.of(
                            new Step(
                                    context.at(),
                                    runRight.server().value(),
                                    describe(cause, detail),
                                    -1)));
        }
        builder.add(
                new VmEvent.ReplicaEnded(
                        context.at(),
                        runRight,
                        describe(cause, detail),
                        isFailure(cause, builder.vm().shouldRun())));
        endMirror(builder, runRight, "the VM has stopped");
        if (builder.vm().desired() == DesiredState.STOPPED || builder.vm().deleting()) {
            return VmPlacement.finishStop(
                    builder.addAction(new VmAction.Release(runRight.server(), runRight.epoch())));
        }
        return builder.vm().failures() <= 1
                ? restartInPlace(builder, runRight)
                : backOff(builder, runRight);
    }

    /** Kills a replica that is alive but unusable, so that the VM can restart. */
    static VmDecisionBuilder killForRestart(
            VmDecisionBuilder builder, RunRight runRight, String reason, boolean useOtherServer) {
        var context = builder.context();
        beginFailover(builder, runRight, reason, false);
        return builder.addReportSteps(
                        List.of(new Step(context.at(), runRight.server().value(), reason, -1)))
                .add(new VmEvent.StopBegan(context.at(), runRight, true, useOtherServer, reason))
                .addAction(new VmAction.StopReplica(runRight, true));
    }

    /** Shuts the guest down gracefully, so that the VM can restart on another server. */
    static VmDecisionBuilder restartElsewhere(
            VmDecisionBuilder builder, RunRight runRight, String reason) {
        beginPlannedFailover(builder, runRight, reason);
        return builder.add(new VmEvent.StopBegan(builder.at(), runRight, false, true, reason))
                .addAction(new VmAction.StopReplica(runRight, false));
    }

    static VmDecisionBuilder onStopped(
            VmDecisionBuilder builder, Stopping stopping, String detail, boolean neverRan) {
        var runRight = stopping.runRight();
        boolean shouldStayStopped =
                stopping.vm().desired() == DesiredState.STOPPED || stopping.vm().deleting();
        // Belay begins a failover before it stops a VM on its own initiative. If no failover is in
        // progress, a user requested the restart.
        boolean isPlannedRestart =
                stopping.restartElsewhere() ? !stopping.kill() : stopping.vm().failover().isEmpty();
        builder.addReportStep("stopped on " + runRight.server())
                .add(
                        terminationEvent(
                                builder,
                                runRight,
                                detail,
                                !shouldStayStopped && !isPlannedRestart,
                                neverRan));
        endMirror(builder, runRight, "the VM has stopped");
        if (shouldStayStopped) {
            return VmPlacement.finishStop(
                    builder.addAction(new VmAction.Release(runRight.server(), runRight.epoch())));
        }
        if (isPlannedRestart) {
            return restartInPlace(builder, runRight);
        }
        if (stopping.restartElsewhere()) {
            return placeElsewhere(builder, runRight, "the VM's disk failed there");
        }
        return builder.vm().failures() <= 1
                ? restartInPlace(builder, runRight)
                : backOff(builder, runRight);
    }

    /**
     * Begins a failover because the replica's server is being fenced. The VM may still be running
     * until the fencing is confirmed.
     */
    static VmDecisionBuilder onServerLost(
            VmDecisionBuilder builder, RunRight runRight, List<Evidence> evidence) {
        beginFailover(builder, runRight, "server " + runRight.server() + " is down", true);
        lockOutLostServerFromMirror(builder);
        builder.addReportSteps(
                evidence.stream()
                        .map(observation ->
                                new Step(
                                        observation.at(),
                                        observation.node(),
                                        observation.description(),
                                        -1))
                        .toList());
        return builder.addReportStep(
                        "fencing %s: it can no longer start VMs or renew its lease"
                                .formatted(runRight.server()))
                .addAction(
                        new VmAction.CheckIncarnation(runRight.server(), runRight.incarnation()));
    }

    static VmDecisionBuilder onFenceProved(
            VmDecisionBuilder builder, RunRight runRight, FencingProof proof) {
        builder.addReportStep(
                        "fencing of %s confirmed: %s".formatted(runRight.server(), proof.detail()))
                .add(new VmEvent.LossProved(builder.at(), runRight, proof));
        endMirror(builder, runRight, "the VM has stopped");
        return VmPlacement.advance(builder, List.of());
    }

    /**
     * After a backoff, restarts the VM on the same server, or on another if it failed there too
     * often.
     */
    static VmDecisionBuilder retryAfterBackOff(VmDecisionBuilder builder, BackingOff state) {
        var lastRunRight = state.lastRunRight();
        var refusal =
                new PlacementRefusal(
                        lastRunRight.server(),
                        "the VM failed there %d times in a row".formatted(builder.vm().failures()),
                        true);
        var view = builder.view();
        boolean useOtherServer =
                builder.vm().failures() > MAX_FAILURES_PER_SERVER
                        && ServerEligibility.bestServer(builder.vm(), view, List.of(refusal))
                                .filter(to ->
                                        ServerEligibility.disarmedRefusal(builder.vm(), view, to)
                                                .isEmpty())
                                .isPresent();
        return useOtherServer
                ? placeElsewhere(builder, lastRunRight, refusal.reason())
                : restartInPlace(builder, lastRunRight);
    }

    /**
     * Restarts the VM on the same server if possible. A new server is chosen in three cases: the
     * journal would reject a grant to this server, this server's disks are outdated, or this server
     * is being evacuated and another server has capacity.
     */
    private static VmDecisionBuilder restartInPlace(
            VmDecisionBuilder builder, RunRight lastRunRight) {
        boolean isServerUnusable =
                builder.view()
                        .server(lastRunRight.server())
                        .filter(server ->
                                !server.live()
                                        || server.suspect()
                                        || !server.incarnation().equals(lastRunRight.incarnation()))
                        .isPresent();
        if (isServerUnusable) {
            return VmPlacement.advance(builder, List.of());
        }
        if (!ServerEligibility.hasUpToDateDisks(builder.vm(), lastRunRight.server())) {
            return placeElsewhere(builder, lastRunRight, "the VM's disk failed there");
        }
        var reasonToLeave =
                EvacuationPolicy.reasonToRestartElsewhere(
                        builder.vm(), lastRunRight, builder.view());
        if (reasonToLeave.isPresent()) {
            return placeElsewhere(builder, lastRunRight, reasonToLeave.get());
        }
        return VmPlacement.grant(
                builder,
                new RunRight(
                        lastRunRight.vm(),
                        builder.vm().epoch().next(),
                        lastRunRight.server(),
                        lastRunRight.incarnation()));
    }

    private static VmDecisionBuilder placeElsewhere(
            VmDecisionBuilder builder, RunRight lastRunRight, String reason) {
        return VmPlacement.advance(
                builder.addAction(
                        new VmAction.Release(lastRunRight.server(), lastRunRight.epoch())),
                ServerEligibility.withRefusal(List.of(), lastRunRight.server(), reason));
    }

    private static VmDecisionBuilder backOff(VmDecisionBuilder builder, RunRight lastRunRight) {
        var delay =
                Duration.ofSeconds(
                        Math.min(30, 1L << Math.min(5, Math.max(0, builder.vm().failures() - 2))));
        return builder.addReportStep(
                        "waiting %d s before the next attempt".formatted(delay.toSeconds()))
                .add(new VmEvent.BackOffBegan(builder.at(), lastRunRight, delay))
                .addAction(new VmAction.ScheduleBackOffEnd(delay, lastRunRight.epoch()));
    }

    /** Begins a failover report, or continues the report of the failover in progress. */
    static void beginFailover(
            VmDecisionBuilder builder, RunRight runRight, String cause, boolean fencing) {
        var activeFailover = builder.vm().failover().filter(failover -> !failover.isPlanned());
        if (activeFailover.isPresent() && !fencing) {
            builder.addReportStep(cause);
            return;
        }
        int number = activeFailover.map(Failover::number).orElse(builder.vm().failoverCount() + 1);
        builder.add(new VmEvent.FailoverBegan(builder.at(), number, cause, runRight, fencing));
    }

    /**
     * Begins the report of a planned migration. Unlike {@link #beginFailover}, this does not
     * increase the failover count.
     */
    static void beginPlannedFailover(VmDecisionBuilder builder, RunRight runRight, String reason) {
        if (builder.vm().failover().isPresent()) {
            builder.addReportStep(reason);
            return;
        }
        builder.add(
                new VmEvent.FailoverBegan(builder.at(), Failover.PLANNED, reason, runRight, false));
    }

    static String describe(Cause cause, String detail) {
        return switch (cause) {
            case DIED -> "QEMU exited: " + detail;
            case LEASE -> "the watchdog killed QEMU because the lease expired: " + detail;
            case POWERED_OFF -> VmEventHandler.POWERED_OFF_REASON;
            case STOPPED -> "stopped: " + detail;
        };
    }

    private static boolean isFailure(Cause cause, boolean shouldRun) {
        return switch (cause) {
            case DIED -> true;
            // Counts as a failure, so that restarts back off for a guest that keeps powering off.
            case POWERED_OFF -> shouldRun;
            case LEASE, STOPPED -> false;
        };
    }

    /**
     * Terminates the mirror of a VM that has stopped. No more writes are acknowledged, so both disk
     * copies stay up to date (safety.md 20).
     */
    private static VmDecisionBuilder endMirror(
            VmDecisionBuilder builder, RunRight primary, String reason) {
        return builder.vm()
                .mirror()
                .map(mirror ->
                        builder.add(new VmEvent.MirrorEnded(builder.at(), primary, mirror, reason))
                                .addAction(new VmAction.StopReplica(mirror, true))
                                .addAction(new VmAction.Release(mirror.server(), mirror.epoch())))
                .orElse(builder);
    }

    /**
     * Stops the mirror's storage daemon to lock out the failed server, which may still be writing
     * to both disk copies (safety.md 19).
     */
    private static VmDecisionBuilder lockOutLostServerFromMirror(VmDecisionBuilder builder) {
        builder.vm()
                .mirror()
                .ifPresent(mirror -> builder.addAction(new VmAction.StopReplica(mirror, true)));
        return builder;
    }
}
