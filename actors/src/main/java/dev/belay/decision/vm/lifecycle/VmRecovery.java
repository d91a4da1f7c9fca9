package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.FencingProof;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Decides what happens when a replica (a VM's process on one server) starts, fails or loses its
 * server.
 */
public final class VmRecovery {
    /**
     * The number of consecutive failures beyond which another server is tried. Changing servers
     * does not reset the count.
     */
    public static final int CONSECUTIVE_FAILURE_THRESHOLD = 3;

    /** How long a replica must run before the VM's failure count is reset. */
    static final Duration STABLE_RUN_TIME = Duration.ofSeconds(60);

    private static final RefusalReason DISK_FAILED =
            RefusalReason.other("the VM's disk failed there");

    private VmRecovery() {}

    /**
     * Handles the loss or fencing of the replica's server, and ignores other inputs. All states in
     * which the VM may be running share this handler.
     *
     * <p>A restart needs a fencing proof, which is evidence that the server no longer runs the VM.
     * An expired lease is not enough for a VM that can run without a lease.
     */
    static Decision<VmEvent, VmAction> handleServerLoss(
            Present state, ReplicaId replicaId, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.ServerLost(var server, var incarnation, var evidence)
                    when ReplicaIds.isHostedBy(replicaId, server, incarnation) ->
                    onServerLost(new VmDecisionBuilder(context, state), replicaId, evidence)
                            .build();
            case VmInput.FenceProved fenceProved
                    when ReplicaIds.proofCovers(fenceProved, replicaId) -> {
                var builder =
                        onServerLost(new VmDecisionBuilder(context, state), replicaId, List.of());
                yield (ReplicaIds.mayRunDespiteProof(state.vm(), replicaId, fenceProved.proof())
                                ? builder
                                : onFenceProved(builder, replicaId, fenceProved.proof()))
                        .build();
            }
            default -> VmDecisionBuilder.ignoredInput("tracking " + replicaId, input);
        };
    }

    /**
     * Records the start, ends any failover, and looks for a second server if the VM needs a mirror
     * or a secondary.
     */
    static VmDecisionBuilder onStarted(
            VmDecisionBuilder builder, ReplicaId replicaId, String detail, List<Timing> timings) {
        var context = builder.context();
        boolean awaitsGuest =
                context.recordsPassedChecks() && GuestChecks.isExpectedToPass(builder.vm());
        recordTimings(builder, replicaId, timings);
        builder.addFailoverStep("VM running on %s (%s)".formatted(replicaId.server(), detail))
                .addEvent(new VmEvent.VmStarted(context.at(), replicaId, detail));
        builder.vm()
                .failover()
                .map(failover -> failover.completedOn(replicaId.server(), context.at()))
                .map(report -> awaitsGuest ? report.awaitingGuest() : report)
                .ifPresent(report ->
                        builder.addEvent(new VmEvent.FailoverEnded(context.at(), report)));
        if (awaitsGuest) {
            builder.addEvent(new VmEvent.GuestCheckChanged(context.at(), false));
        }
        if (builder.vm().consecutiveFailures() > 0) {
            builder.addAction(
                    new VmAction.ScheduleFailureCountReset(STABLE_RUN_TIME, replicaId.epoch()));
        }
        return SecondServerSearch.searchIfNeeded(builder);
    }

    /**
     * Records in the failover report how long the decision and each step on the replica's server
     * took. The server reports only durations. To derive timestamps, this method assumes that the
     * steps ran in sequence and have just finished.
     */
    static VmDecisionBuilder recordTimings(
            VmDecisionBuilder builder, ReplicaId replicaId, List<Timing> timings) {
        var at = builder.at().minusMillis(timings.stream().mapToLong(Timing::tookMs).sum());
        var reportSteps = new ArrayList<>(builder.context().timedSteps());
        for (var timing : timings) {
            at = at.plusMillis(timing.tookMs());
            reportSteps.add(
                    new Step(at, replicaId.server().value(), timing.step(), timing.tookMs()));
        }
        return builder.addFailoverSteps(reportSteps);
    }

    static VmDecisionBuilder onStartFailed(
            VmDecisionBuilder builder, VmInput.ReplicaStartFailed failure) {
        var replicaId = failure.replicaId();
        var reason = failure.reason();
        builder.addFailoverStep("failed to start on " + replicaId.server() + ": " + reason)
                .addEvent(terminationEvent(builder, replicaId, reason, true, failure.neverRan()));
        // Back off eventually, or a VM that fails on every server would retry in a tight loop.
        if (!failure.retryElsewhere()
                || builder.vm().consecutiveFailures() > CONSECUTIVE_FAILURE_THRESHOLD) {
            return backOff(builder, replicaId);
        }
        // A suspect copy is refused only in favor of a sound one, so its server stays eligible.
        return builder.vm().copyHealth().checkOf(replicaId).verdict() == CopyVerdict.SUSPECT
                ? placeAnywhere(builder, replicaId)
                : placeElsewhere(builder, replicaId, RefusalReason.other(reason));
    }

    private static VmEvent terminationEvent(
            VmDecisionBuilder builder,
            ReplicaId replicaId,
            String reason,
            boolean countsAsFailure,
            boolean neverRan) {
        var at = builder.at();
        return neverRan
                ? new VmEvent.StartFailed(at, replicaId, reason, countsAsFailure)
                : new VmEvent.ReplicaEnded(at, replicaId, reason, countsAsFailure);
    }

    /**
     * Handles a replica's exit. No fencing is needed, because the replica's own server has reported
     * the exit.
     */
    static VmDecisionBuilder onReplicaExited(
            VmDecisionBuilder builder, ReplicaId replicaId, Cause cause, String detail) {
        var context = builder.context();
        if (cause == Cause.POWERED_OFF) {
            VmGuestEvents.applyPowerOffPolicy(builder, replicaId);
        } else if (builder.vm().shouldRun()) {
            beginFailover(builder, replicaId, describeExit(cause, detail), false);
            builder.addFailoverSteps(
                    List.of(
                            new Step(
                                    context.at(),
                                    replicaId.server().value(),
                                    describeExit(cause, detail),
                                    -1)));
        }
        builder.addEvent(
                new VmEvent.ReplicaEnded(
                        context.at(),
                        replicaId,
                        describeExit(cause, detail),
                        isFailure(cause, builder.vm().shouldRun())));
        recordClosedCopies(builder, cause == Cause.POWERED_OFF);
        endMirror(builder, replicaId, "the VM has stopped");
        if (builder.vm().desired() == DesiredState.STOPPED || builder.vm().deleting()) {
            return VmPlacement.finishStop(
                    builder.addAction(new VmAction.Release(replicaId.server(), replicaId.epoch())));
        }
        return builder.vm().consecutiveFailures() <= 1
                ? restartInPlaceIfPossible(builder, replicaId)
                : backOff(builder, replicaId);
    }

    /** Kills a replica that is alive but unusable, so that the VM can restart. */
    static VmDecisionBuilder killForRestart(
            VmDecisionBuilder builder, ReplicaId replicaId, String reason, boolean useOtherServer) {
        beginFailover(builder, replicaId, reason, false);
        return kill(builder, replicaId, reason, useOtherServer);
    }

    /** Like {@link #killForRestart}, but the restart counts toward the health check's limit. */
    static VmDecisionBuilder killHungGuest(
            VmDecisionBuilder builder, ReplicaId replicaId, String reason) {
        beginFailover(builder, replicaId, reason, false, true);
        return kill(builder, replicaId, reason, false);
    }

    private static VmDecisionBuilder kill(
            VmDecisionBuilder builder, ReplicaId replicaId, String reason, boolean useOtherServer) {
        var context = builder.context();
        // A failover's report keeps its first cause, and a stop records no failure at its end.
        if (!builder.vm().shouldRun()
                || builder.vm()
                        .failover()
                        .filter(active -> !active.cause().equals(reason))
                        .isPresent()) {
            builder.addEvent(
                    new VmEvent.ProblemBegan(context.at(), replicaId, reason, Optional.empty()));
        }
        return builder.addFailoverSteps(
                        List.of(new Step(context.at(), replicaId.server().value(), reason, -1)))
                .addEvent(
                        new VmEvent.StopBegan(
                                context.at(), replicaId, true, useOtherServer, reason))
                .addAction(new VmAction.StopReplica(replicaId, true));
    }

    static VmDecisionBuilder shutDownToRestartElsewhere(
            VmDecisionBuilder builder, ReplicaId replicaId, String reason) {
        beginPlannedFailover(builder, replicaId, reason);
        return builder.addEvent(new VmEvent.StopBegan(builder.at(), replicaId, false, true, reason))
                .addAction(new VmAction.StopReplica(replicaId, false));
    }

    static VmDecisionBuilder onStopped(
            VmDecisionBuilder builder,
            Stopping stopping,
            Cause cause,
            String detail,
            boolean neverRan) {
        var replicaId = stopping.replicaId();
        boolean shouldStayStopped =
                stopping.vm().desired() == DesiredState.STOPPED || stopping.vm().deleting();
        // Belay begins a failover before it kills a failed replica. If no failover is in progress,
        // either a user requested the restart or the guest powered itself off.
        boolean isPlannedRestart =
                stopping.restartElsewhere() ? !stopping.kill() : stopping.vm().failover().isEmpty();
        boolean hasFailed = !shouldStayStopped && !isPlannedRestart;
        // The server only knows that it was asked to stop the replica, and not why.
        var reason =
                stopping.vm()
                        .failover()
                        .filter(_ -> hasFailed && cause == Cause.STOPPED)
                        .map(failover -> latestFault(stopping.vm(), failover))
                        .orElse(detail);
        builder.addFailoverStep("stopped on " + replicaId.server())
                .addEvent(terminationEvent(builder, replicaId, reason, hasFailed, neverRan));
        // A server reports a problem first if the guest ignored the request and had to be killed.
        boolean obeyedRequest =
                cause == Cause.STOPPED && !stopping.kill() && stopping.vm().problem().isEmpty();
        recordClosedCopies(builder, obeyedRequest || cause == Cause.POWERED_OFF);
        endMirror(builder, replicaId, "the VM has stopped");
        if (shouldStayStopped) {
            return VmPlacement.finishStop(
                    builder.addAction(new VmAction.Release(replicaId.server(), replicaId.epoch())));
        }
        if (isPlannedRestart) {
            return restartInPlaceIfPossible(builder, replicaId);
        }
        if (stopping.restartElsewhere()) {
            return placeElsewhere(builder, replicaId, DISK_FAILED);
        }
        return builder.vm().consecutiveFailures() <= 1
                ? restartInPlaceIfPossible(builder, replicaId)
                : backOff(builder, replicaId);
    }

    private static String latestFault(Vm vm, Failover failover) {
        return vm.problem()
                .filter(problem -> problem.since().isAfter(failover.startedAt()))
                .map(Vm.Problem::description)
                .orElse(failover.cause());
    }

    /**
     * Begins a failover because the replica's server is being fenced. The VM may still be running
     * until the fencing is confirmed.
     */
    static VmDecisionBuilder onServerLost(
            VmDecisionBuilder builder, ReplicaId replicaId, List<Evidence> evidence) {
        beginFailover(builder, replicaId, "server " + replicaId.server() + " is down", true);
        lockOutLostServerFromMirror(builder);
        builder.addFailoverSteps(
                evidence.stream()
                        .map(observation ->
                                new Step(
                                        observation.at(),
                                        observation.node(),
                                        observation.description(),
                                        -1))
                        .toList());
        return builder.addFailoverStep(
                        "fencing %s: it can no longer start VMs or renew its lease"
                                .formatted(replicaId.server()))
                .addAction(
                        new VmAction.CheckIncarnation(replicaId.server(), replicaId.incarnation()));
    }

    static VmDecisionBuilder onFenceProved(
            VmDecisionBuilder builder, ReplicaId replicaId, FencingProof proof) {
        builder.addFailoverStep(
                        "fencing of %s confirmed: %s".formatted(replicaId.server(), proof.detail()))
                .addEvent(new VmEvent.LossProved(builder.at(), replicaId, proof));
        endMirror(builder, replicaId, "the VM has stopped");
        return VmPlacement.placeOrStop(builder, List.of());
    }

    /**
     * Restarts the VM after a backoff. Tries another server if the VM has failed too often in a
     * row.
     */
    static VmDecisionBuilder retryAfterBackOff(VmDecisionBuilder builder, BackingOff state) {
        var lastReplicaId = state.lastReplicaId();
        var refusal =
                new PlacementRefusal(
                        lastReplicaId.server(),
                        "the VM failed there %d times in a row"
                                .formatted(builder.vm().consecutiveFailures()),
                        true);
        var view = builder.view();
        boolean useOtherServer =
                builder.vm().consecutiveFailures() > CONSECUTIVE_FAILURE_THRESHOLD
                        && ServerEligibility.bestServer(builder.vm(), view, List.of(refusal))
                                .filter(to ->
                                        ServerEligibility.refusalIfFailoverDisarmed(
                                                        builder.vm(), view, to)
                                                .isEmpty())
                                .isPresent();
        return useOtherServer
                ? placeElsewhere(builder, lastReplicaId, RefusalReason.other(refusal.reason()))
                : restartInPlaceIfPossible(builder, lastReplicaId);
    }

    /**
     * Restarts the VM on the same server, except in three cases. (1) The server is removed, is
     * fenced, is suspected to be down, or has a new incarnation (generation number). (2) Its disk
     * copies are outdated, or worse than another server's. (3) It is in maintenance or unhealthy,
     * and another suitable server has capacity.
     */
    private static VmDecisionBuilder restartInPlaceIfPossible(
            VmDecisionBuilder builder, ReplicaId lastReplicaId) {
        boolean isServerUnusable =
                builder.view()
                        .server(lastReplicaId.server())
                        .filter(server ->
                                server.live()
                                        && !server.suspect()
                                        && server.incarnation().equals(lastReplicaId.incarnation()))
                        .isEmpty();
        if (isServerUnusable) {
            return VmPlacement.placeOrStop(builder, List.of());
        }
        if (!ServerEligibility.hasUpToDateDisks(builder.vm(), lastReplicaId.server())) {
            return placeElsewhere(builder, lastReplicaId, DISK_FAILED);
        }
        var reasonToLeave =
                EvacuationPolicy.reasonToRestartElsewhere(
                        builder.vm(), lastReplicaId, builder.view());
        if (reasonToLeave.isPresent()) {
            return placeElsewhere(builder, lastReplicaId, reasonToLeave.get());
        }
        // New hardware needs its own reservation, and may not fit this server.
        if (PendingChanges.isDue(builder.vm())
                || VmPlacement.hasBetterCopy(builder.vm(), lastReplicaId.server())) {
            return placeAnywhere(builder, lastReplicaId);
        }
        return VmPlacement.grantStart(
                builder,
                new ReplicaId(
                        lastReplicaId.vm(),
                        builder.vm().epoch().next(),
                        lastReplicaId.server(),
                        lastReplicaId.incarnation()));
    }

    private static VmDecisionBuilder placeAnywhere(
            VmDecisionBuilder builder, ReplicaId lastReplicaId) {
        return VmPlacement.placeOrStop(
                builder.addAction(
                        new VmAction.Release(lastReplicaId.server(), lastReplicaId.epoch())),
                List.of());
    }

    private static VmDecisionBuilder placeElsewhere(
            VmDecisionBuilder builder, ReplicaId lastReplicaId, RefusalReason reason) {
        return VmPlacement.placeOrStop(
                builder.addAction(
                        new VmAction.Release(lastReplicaId.server(), lastReplicaId.epoch())),
                ServerEligibility.withReportedRefusal(List.of(), lastReplicaId.server(), reason));
    }

    private static VmDecisionBuilder backOff(VmDecisionBuilder builder, ReplicaId lastReplicaId) {
        var delay =
                Duration.ofSeconds(
                        Math.min(
                                30,
                                1L
                                        << Math.min(
                                                5,
                                                Math.max(
                                                        0,
                                                        builder.vm().consecutiveFailures() - 2))));
        return builder.addFailoverStep(
                        "waiting %d s before the next attempt".formatted(delay.toSeconds()))
                .addEvent(new VmEvent.BackOffBegan(builder.at(), lastReplicaId, delay))
                .addAction(new VmAction.ScheduleBackOffEnd(delay, lastReplicaId.epoch()));
    }

    /** Begins a failover report, or continues the report of the failover in progress. */
    static void beginFailover(
            VmDecisionBuilder builder, ReplicaId replicaId, String cause, boolean needsFencing) {
        beginFailover(builder, replicaId, cause, needsFencing, false);
    }

    private static void beginFailover(
            VmDecisionBuilder builder,
            ReplicaId replicaId,
            String cause,
            boolean needsFencing,
            boolean byHealthCheck) {
        var activeFailover = builder.vm().failover().filter(failover -> !failover.isPlanned());
        if (activeFailover.isPresent() && !needsFencing) {
            builder.addFailoverStep(cause);
            return;
        }
        int number = activeFailover.map(Failover::number).orElse(builder.vm().failoverCount() + 1);
        builder.addEvent(
                new VmEvent.FailoverBegan(
                        builder.at(), number, cause, replicaId, needsFencing, byHealthCheck));
    }

    /**
     * Begins the report of a planned move to another server. Unlike {@link #beginFailover}, this
     * does not increase the failover count.
     */
    static void beginPlannedFailover(
            VmDecisionBuilder builder, ReplicaId replicaId, String reason) {
        if (builder.vm().failover().isPresent()) {
            builder.addFailoverStep(reason);
            return;
        }
        builder.addEvent(
                new VmEvent.FailoverBegan(
                        builder.at(), Failover.PLANNED, reason, replicaId, false));
    }

    static String describeExit(Cause cause, String detail) {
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
     * Terminates the mirror of a VM that has stopped. Both disk copies stay up to date, because a
     * stopped VM completes no further writes (safety rule 20).
     */
    private static VmDecisionBuilder endMirror(
            VmDecisionBuilder builder, ReplicaId primary, String reason) {
        return builder.vm()
                .mirror()
                .map(mirror ->
                        builder.addEvent(
                                        new VmEvent.MirrorEnded(
                                                builder.at(), primary, mirror, reason))
                                .addAction(new VmAction.StopReplica(mirror, true))
                                .addAction(new VmAction.Release(mirror.server(), mirror.epoch())))
                .orElse(builder);
    }

    /**
     * Stops the mirror's storage daemon to lock out the failed server, which may still be writing
     * to both disk copies (safety rule 19).
     */
    private static VmDecisionBuilder lockOutLostServerFromMirror(VmDecisionBuilder builder) {
        builder.vm()
                .mirror()
                .ifPresent(mirror -> builder.addAction(new VmAction.StopReplica(mirror, true)));
        return builder;
    }

    /** Call this before the mirror ends. Only a guest that shut down has no write in flight. */
    private static void recordClosedCopies(VmDecisionBuilder builder, boolean hasShutDown) {
        var vm = builder.vm();
        if (hasShutDown
                && vm.mirror()
                        .filter(mirror -> !vm.terminatingReplicas().contains(mirror))
                        .isPresent()
                && vm.diskLender().isEmpty()
                && vm.copyHealth().trackedSince().isPresent()) {
            builder.addEvent(new VmEvent.CopiesClosed(builder.at()));
        }
    }
}
