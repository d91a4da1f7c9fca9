package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.MirrorStep;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Changes the role of a VM's mirror, whose disks stay up to date throughout, so that the VM can
 * restart there at any moment (safety rule 53). {@link ConversionPlanner} decides when.
 *
 * <pre>
 *  to lockstep    memory is copied                     then Lockstep
 *  to migration   memory is copied                     then to mirror with the roles swapped, or GoingSolo
 *  to mirror      whatever else was begun is undone    then Running
 * </pre>
 *
 * <p>Each takes three steps: the mirror prepares, the primary acts, and the mirror confirms. A
 * conversion to a mirror is also how any other is aborted, and how lockstep is left. Only if it
 * fails is the mirror dropped.
 *
 * <p>A mirror on the wrong server is first replaced. The new one is synced beside it, and the guest
 * switches in a conversion to a mirror.
 */
final class MirrorConversion {
    /** Only a backstop, because a lost server is noticed much sooner. */
    private static final Duration RESTORE_TIMEOUT = Duration.ofSeconds(20);

    private MirrorConversion() {}

    static VmDecisionBuilder begin(
            VmDecisionBuilder builder, ReplicaId primary, ReplicaId mirror, PairPurpose purpose) {
        return begin(builder, primary, mirror, purpose, MirrorStep.CONVERT);
    }

    private static VmDecisionBuilder begin(
            VmDecisionBuilder builder,
            ReplicaId primary,
            ReplicaId mirror,
            PairPurpose wanted,
            MirrorStep step) {
        // The primary's disk may have failed while a new mirror was synced.
        var purpose =
                wanted == PairPurpose.LOCKSTEP
                                && step == MirrorStep.CONVERT
                                && PairDisks.isFaulty(builder.vm(), primary, builder.view())
                        ? PairPurpose.MIRROR
                        : wanted;
        var stage =
                purpose == PairPurpose.LOCKSTEP ? SyncStage.MEMORY : SyncStage.firstFor(purpose);
        builder.addEvent(
                new VmEvent.ConversionBegan(
                        builder.at(), primary, mirror, builder.vm().epoch().next(), stage, step));
        var state = (Syncing) builder.state();
        return builder.addAction(prepareAction(state))
                .addAction(VmActions.reserveForSecondary(state));
    }

    /** Returns the command that begins the current step. Repeating it repeats the whole step. */
    static VmAction prepareAction(Syncing state) {
        return state.keepsMirror() && !state.isAt(MirrorStep.COPY)
                ? new VmAction.PrepareConversion(
                        state.secondary(),
                        state.primary(),
                        state.vm().epoch(),
                        state.stepPurpose(),
                        VmPairing.specForSecondary(state))
                : VmPairing.prepareSecondaryAction(state);
    }

    static List<VmAction> pendingActions(Syncing state) {
        var actions = new ArrayList<VmAction>();
        if (state.keepsMirror()) {
            state.vm()
                    .mirror()
                    .ifPresent(mirror -> actions.add(VmActions.checkRunning(state.vm(), mirror)));
            state.outgoingMirror()
                    .ifPresent(mirror -> actions.add(VmActions.checkIncarnation(mirror)));
        }
        if (state.restoresMirror()) {
            actions.add(
                    new VmAction.ScheduleSyncTimeout(
                            RESTORE_TIMEOUT.plus(VmPairing.timeoutForCheckpoint(state.spec())),
                            state.vm().epoch()));
        }
        return actions;
    }

    static Decision<VmEvent, VmAction> whenConverting(
            Syncing state, VmDecisionContext context, VmInput input) {
        var builder = new VmDecisionBuilder(context, state);
        var conversion = state.vm().epoch();
        var primary = state.primary();
        var mirror = state.vm().mirror().orElseThrow();
        boolean isCopying = state.isAt(MirrorStep.COPY);
        return switch (input) {
            case VmInput.ConversionReport report when report.conversion().equals(conversion) ->
                    onReport(builder, state, report).build();
            case VmInput.SecondaryReady(var secondary, var address)
                    when isCopying && secondary.equals(state.secondary()) ->
                    VmDecisionBuilder.actionOnly(
                            new VmAction.StartConversion(primary, secondary, conversion, address));
            case VmInput.SyncConfirmed(_, var secondary)
                    when isCopying
                            && secondary.equals(state.secondary())
                            && areBothEligible(builder, primary, secondary) ->
                    onMirrorCopied(builder, state).build();
            case VmInput.SyncAdvanced progress ->
                    VmPairing.recordProgress(builder, state, progress).build();
            case VmInput.SyncTimedOut(var epoch) when epoch.equals(conversion) ->
                    onFailed(
                                    builder,
                                    state,
                                    RefusalReason.other(
                                            "the servers did not confirm their new roles in time"))
                            .build();
            case VmInput.ReservationRefused refusal
                    when refusal.server().equals(state.secondary().server())
                            && refusal.epoch().equals(state.secondary().epoch()) ->
                    abort(builder, state, refusal.refusalReason()).build();
            // Only the primary may report a lost mirror (safety rule 7).
            case VmInput.PeerLost(var reporter, var peer, var reason)
                    when reporter.equals(primary)
                            && peer.equals(mirror)
                            && ServerEligibility.isEligibleToRun(context.view(), primary) ->
                    keepIfLastCopy(builder, state, input, reason)
                            .orElseGet(() -> dropMirror(builder, state, reason))
                            .build();
            // The server repeats these reports, and a plain mirror can then lend its disks.
            case VmInput.DiskFailed(var replicaId, _, var reason) when replicaId.equals(primary) ->
                    abort(builder, state, RefusalReason.other(reason)).build();
            case VmInput.DiskStalled(var replicaId, var reason) when replicaId.equals(primary) ->
                    abort(builder, state, RefusalReason.other(reason)).build();
            case VmInput.ReplicaHung(var replicaId, var reason) when replicaId.equals(primary) ->
                    abort(builder, state, RefusalReason.other(reason)).build();
            case VmInput.Tick _ when state.restoresMirror() ->
                    (ServerEligibility.canContinueWithoutPeer(context.view(), mirror)
                                    ? builder
                                    : dropMirrorIfSafe(
                                            builder, state, "its server is not responding"))
                            .build();
            case VmInput.Tick _
                    when isCopying
                            && BorrowedDisks.canEscapeTo(
                                    mirror, state.vm(), primary, context.view()) ->
                    abort(
                                    builder,
                                    state,
                                    RefusalReason.other(
                                            "the VM must first leave its unhealthy server"))
                            .build();
            case VmInput.Tick _ ->
                    VmPairing.reasonToAbort(state, context.view())
                            .map(reason -> abort(builder, state, reason))
                            .orElse(builder)
                            .build();
            default -> onPossibleFailure(builder, state, input).build();
        };
    }

    private static VmDecisionBuilder onReport(
            VmDecisionBuilder builder, Syncing state, VmInput.ConversionReport report) {
        var primary = state.primary();
        var secondary = state.secondary();
        return switch (report) {
            case VmInput.ConversionPrepared(var conversion, var address) ->
                    builder.addAction(
                            new VmAction.StartConversion(primary, secondary, conversion, address));
            case VmInput.ConversionCompleted(var conversion) -> {
                builder.addAction(new VmAction.ConfirmConversion(secondary, primary, conversion));
                yield state.restoresMirror()
                        ? builder
                        : builder.addAction(
                                new VmAction.ScheduleSyncTimeout(
                                        VmPairing.confirmationTimeout(state), conversion));
            }
            case VmInput.ConversionConfirmed _ ->
                    areBothEligible(builder, primary, secondary)
                            ? onConfirmed(builder, state)
                            : builder;
            // A secondary refuses to become a mirror once it has prepared a takeover. The primary
            // then reports the loss itself, unless it is dead and this copy is needed.
            case VmInput.ConversionFailed failure
                    when state.restoresMirror()
                            && failure.reporter().equals(secondary)
                            && !hasJustMigrated(state) ->
                    builder;
            case VmInput.ConversionFailed failure ->
                    onFailed(builder, state, new RefusalReason(failure.reason(), failure.kind()));
        };
    }

    private static boolean hasJustMigrated(Syncing state) {
        return state.vm()
                .failover()
                .filter(failover -> failover.from().equals(state.secondary().server()))
                .isPresent();
    }

    /** Records the new mirror, and goes on to what it was synced for. */
    static VmDecisionBuilder onMirrorCopied(VmDecisionBuilder builder, Syncing state) {
        VmMirror.onMirrorSynced(builder, state.primary(), state.secondary());
        state.outgoingMirror()
                .ifPresent(mirror -> builder.addAction(new VmAction.StopReplica(mirror, true)));
        return begin(
                builder,
                state.primary(),
                state.secondary(),
                state.purpose(),
                state.outgoingMirror().isPresent() ? MirrorStep.SWITCH : MirrorStep.CONVERT);
    }

    private static VmDecisionBuilder onConfirmed(VmDecisionBuilder builder, Syncing state) {
        return switch (state.stepPurpose()) {
            case LOCKSTEP -> VmPairing.onLockstepConfirmed(builder, state);
            case MIGRATION -> onGuestArrived(builder, state);
            case MIRROR ->
                    state.isAt(MirrorStep.SWITCH)
                                    && state.vm().shouldRun()
                                    && VmPairing.reasonToAbort(state, builder.view()).isEmpty()
                            ? begin(builder, state.primary(), state.secondary(), state.purpose())
                            : onRestored(builder, state);
        };
    }

    private static VmDecisionBuilder onGuestArrived(VmDecisionBuilder builder, Syncing state) {
        if (!ConversionPlanner.canSourceBecomeMirror(state, builder.view())) {
            return VmPairing.completeMigration(builder, state);
        }
        VmRecovery.beginPlannedFailover(
                builder,
                state.primary(),
                EvacuationPolicy.departureReason(state.vm(), state.primary(), builder.view()));
        builder.addFailoverStep(
                "selected %s to continue, with its mirror on %s"
                        .formatted(state.secondary().server(), state.primary().server()));
        return begin(builder, state.secondary(), state.primary(), PairPurpose.MIRROR);
    }

    private static VmDecisionBuilder onRestored(VmDecisionBuilder builder, Syncing state) {
        builder.addEvent(
                        new VmEvent.ConversionEnded(
                                builder.at(), state.primary(), state.secondary(), false))
                .addAction(VmActions.reserve(state.secondary(), 0));
        if (builder.vm().failover().isPresent()) {
            VmSolo.endFailover(builder, state.primary());
        }
        return builder.vm().shouldRun() || DiskJobs.mustDeferPlannedChanges(builder)
                ? builder
                : VmSolo.stopReplica(builder, state.primary(), false);
    }

    private static VmDecisionBuilder onFailed(
            VmDecisionBuilder builder, Syncing state, RefusalReason reason) {
        if (!state.restoresMirror()) {
            return abort(builder, state, reason);
        }
        var view = builder.view();
        if (PairDisks.isFaulty(state.vm(), state.primary(), view)
                && ServerEligibility.canContinueWithoutPeer(view, state.secondary())) {
            // Dropping the mirror would leave the VM with the failed disk.
            return VmRecovery.killForRestart(
                    abandon(builder, state, reason.text()), state.primary(), reason.text(), true);
        }
        return dropMirrorIfSafe(builder, state, reason.text());
    }

    /**
     * Returns to a plain mirror. Does nothing while the primary's server is suspect, because the
     * reason will be reported or detected again.
     */
    static VmDecisionBuilder abort(VmDecisionBuilder builder, Syncing state, RefusalReason reason) {
        var mirror = state.vm().mirror().orElseThrow();
        if (state.restoresMirror()) {
            return builder;
        }
        if (!areBothEligible(builder, state.primary(), mirror)) {
            return dropMirrorIfSafe(builder, state, "its server is not responding");
        }
        return begin(
                recordAbort(builder, state, reason), state.primary(), mirror, PairPurpose.MIRROR);
    }

    /** Leaves the conversion without undoing it, because the primary is about to end. */
    static VmDecisionBuilder abandon(VmDecisionBuilder builder, Syncing state, String reason) {
        return state.restoresMirror()
                ? builder.addEvent(
                                new VmEvent.ConversionEnded(
                                        builder.at(), state.primary(), state.secondary(), true))
                        .addAction(new VmAction.StopReplica(state.secondary(), true))
                : recordAbort(builder, state, RefusalReason.other(reason));
    }

    private static VmDecisionBuilder recordAbort(
            VmDecisionBuilder builder, Syncing state, RefusalReason reason) {
        builder.addEvent(
                new VmEvent.PairAborted(
                        builder.at(), state.primary(), state.secondary(), reason, true));
        return state.outgoingMirror().isPresent()
                ? builder.addAction(new VmAction.StopReplica(state.secondary(), true))
                : builder;
    }

    private static Optional<VmDecisionBuilder> keepIfLastCopy(
            VmDecisionBuilder builder, Syncing state, VmInput loss, String reason) {
        return LostMirrors.keepIfLastCopy(
                builder, loss, reason, _ -> abandon(builder, state, reason));
    }

    static VmDecisionBuilder dropMirrorIfSafe(
            VmDecisionBuilder builder, Syncing state, String reason) {
        return ServerEligibility.canContinueWithoutPeer(builder.view(), state.primary())
                        && !PairDisks.isUnreadable(state.vm(), state.primary(), builder.view())
                ? dropMirror(builder, state, reason)
                : builder;
    }

    private static VmDecisionBuilder dropMirror(
            VmDecisionBuilder builder, Syncing state, String reason) {
        if (state.restoresMirror()) {
            builder.addEvent(
                    new VmEvent.ConversionEnded(
                            builder.at(), state.primary(), state.secondary(), false));
        } else {
            recordAbort(builder, state, RefusalReason.other(reason));
        }
        return VmMirror.dropMirror(builder, state.primary(), reason);
    }

    private static VmDecisionBuilder onPossibleFailure(
            VmDecisionBuilder builder, Syncing state, VmInput input) {
        var primary = state.primary();
        if (VmSolo.failureReason(input, primary).isPresent()
                || input.equals(new VmInput.LockstepGuestPoweredOff(primary))) {
            var afterward =
                    abandon(
                            new VmDecisionBuilder(builder.context(), state),
                            state,
                            "the primary failed before the sync completed");
            return VmRunning.whenRunning((Running) afterward.state(), builder.context(), input)
                            instanceof Accepted<VmEvent, VmAction> recovery
                    ? afterward.addAll(recovery)
                    : builder;
        }
        return VmSolo.failureReason(input, state.vm().mirror().orElseThrow())
                .map(reason ->
                        keepIfLastCopy(builder, state, input, reason)
                                .orElseGet(() -> dropMirrorIfSafe(builder, state, reason)))
                .or(() ->
                        VmSolo.failureReason(input, state.secondary())
                                .map(reason -> abort(builder, state, RefusalReason.other(reason))))
                .orElse(builder);
    }

    private static boolean areBothEligible(
            VmDecisionBuilder builder, ReplicaId primary, ReplicaId peer) {
        return ServerEligibility.isEligibleToRun(builder.view(), primary)
                && ServerEligibility.isEligibleToRun(builder.view(), peer);
    }
}
