package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;
import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.CdromSpec;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Handles user requests for an existing VM, such as start, stop or revert to a snapshot. A VM "goes
 * solo" when one of its two replicas (the winner) continues without the other.
 */
final class VmRequests {
    private VmRequests() {}

    static Decision<VmEvent, VmAction> decide(
            Present state, VmDecisionContext context, VmInput.Request request) {
        return decide(state, context, request, UnaryOperator.identity());
    }

    /** Calls {@code onRecorded} once a start or stop is recorded, and before it is carried out. */
    private static Decision<VmEvent, VmAction> decide(
            Present state,
            VmDecisionContext context,
            VmInput.Request request,
            UnaryOperator<VmDecisionBuilder> onRecorded) {
        var name = state.name();
        return switch (request) {
            case VmInput.KeepHardware(var startOrStop) ->
                    decide(state, context, startOrStop, PendingChanges::hold);
            case VmInput.Site _ -> conflict("This request cannot be combined with another");
            case VmInput.HandOverDisks _ ->
                    conflict("VM '%s' exists again. Review it and try again".formatted(name));
            case VmInput.Create _, VmInput.CreateWithDisks _, VmInput.CompleteRename _ ->
                    new Rejected<>(
                            Reason.EXISTS,
                            "A VM named '%s' already exists. To change it: belay vm change -f <file>"
                                    .formatted(name));
            case VmInput.Revert(var spec, _)
                    when state.vm()
                            .intent()
                            .revert()
                            .filter(pendingRevert ->
                                    pendingRevert.spec().disks().equals(spec.disks()))
                            .isPresent() ->
                    VmDecisionBuilder.ignored("revert already requested");
            // These requests would either cancel the pending revert or be overwritten by it.
            case VmInput.Start _,
                    VmInput.Reboot _,
                    VmInput.ChangeSpec _,
                    VmInput.ChangeOrDefer _,
                    VmInput.Rename _,
                    VmInput.SetProtectionLevel _,
                    VmInput.Revert _
                    when state.vm().intent().revert().isPresent() ->
                    conflict(
                            "VM '%s' is being reverted. Wait until it has stopped".formatted(name));
            case VmInput.ChangeSpec _, VmInput.Rename _, VmInput.Revert _, VmInput.UndoRevert _
                    when state.vm().pendingChange().isPresent() ->
                    conflict(PendingChanges.conflictReason(state.vm()).orElseThrow());
            case VmInput.ChangeOrDefer change ->
                    ChangeSplitter.changeOrDefer(
                            state, new VmDecisionBuilder(context, state), change);
            case VmInput.Rename rename ->
                    VmRename.decide(state, new VmDecisionBuilder(context, state), rename);
            case VmInput.Revert revert ->
                    revert(state, new VmDecisionBuilder(context, state), revert);
            case VmInput.UndoRevert undo ->
                    RevertUndo.decide(state, new VmDecisionBuilder(context, state), undo);
            case VmInput.ChangeSpec change ->
                    VmChanges.change(state, new VmDecisionBuilder(context, state), change);
            case VmInput.Start _, VmInput.Reboot _ when state.vm().deleting() ->
                    conflict("VM '%s' is being deleted".formatted(name));
            case VmInput.Start _ when state.vm().isMeantToRun() ->
                    VmDecisionBuilder.ignored("start already requested");
            case VmInput.Start _ -> start(new VmDecisionBuilder(context, state), onRecorded);
            case VmInput.StartFromOutdatedCopy start ->
                    OutdatedCopyStart.decide(state, new VmDecisionBuilder(context, state), start);
            case VmInput.StartFromCd(var drive) ->
                    startFromCd(new VmDecisionBuilder(context, state), drive);
            case VmInput.Stop(var kill) ->
                    stop(state, new VmDecisionBuilder(context, state), kill, onRecorded);
            case VmInput.Reboot(var kill) -> reboot(state, context, kill);
            case VmInput.CancelReboot() when state.vm().isRebootPending() ->
                    start(new VmDecisionBuilder(context, state), onRecorded);
            case VmInput.CancelReboot() -> VmDecisionBuilder.ignored("no reboot is pending");
            case VmInput.SetProtectionLevel(var level) ->
                    VmLevels.changeLevel(state, new VmDecisionBuilder(context, state), level);
            case VmInput.BeginDiskJob(var job) -> DiskJobs.onJobStarted(state, context, job);
            case VmInput.ReportSharedDisks report -> recordSharedDisks(state, context, report);
            case VmInput.CopyReport report -> CopyReports.decide(state, context, report);
            case VmInput.Switchover() -> VmSolo.switchover(state, context);
            case VmInput.Migrate(var to) -> VmMigration.onRequest(state, context, to);
            case VmInput.Delete(var force) when !force && !(state instanceof Stopped) ->
                    conflict(
                            "VM '%s' is not stopped. Stop it first, or force the deletion with --force"
                                    .formatted(name));
            case VmInput.Delete _ ->
                    beginStop(
                            state,
                            recordStopRequest(new VmDecisionBuilder(context, state), true),
                            true);
        };
    }

    static Decision<VmEvent, VmAction> start(
            VmDecisionBuilder builder, UnaryOperator<VmDecisionBuilder> onRecorded) {
        boolean wasStopped = builder.state() instanceof Stopped;
        var recorded =
                onRecorded.apply(
                        builder.addEvent(
                                new VmEvent.DesiredStateChanged(
                                        builder.at(), DesiredState.RUNNING, false)));
        return (wasStopped ? VmPlacement.placeOrStop(recorded, List.of()) : recorded).build();
    }

    private static Decision<VmEvent, VmAction> startFromCd(
            VmDecisionBuilder builder, String drive) {
        var spec = builder.vm().spec();
        var bootOnceSpec = spec.withBootOnce(Optional.of(drive));
        if (bootOnceSpec.equals(spec) && builder.vm().shouldRun()) {
            return VmDecisionBuilder.ignored("start already requested");
        }
        if (spec.adopted().isPresent() || spec.kernelBoot().isPresent()) {
            return unsupported(
                    "VM '%s' cannot boot from a CD drive, because %s"
                            .formatted(
                                    spec.name(),
                                    spec.adopted().isPresent()
                                            ? "libvirt defines its boot order. Change it there"
                                            : "it boots a kernel directly. Remove kernel and initrd first"));
        }
        var drivesWithIso =
                spec.cdroms().stream()
                        .filter(cdrom -> cdrom.image().isPresent())
                        .map(CdromSpec::name)
                        .toList();
        if (!drivesWithIso.contains(drive)) {
            return conflict(
                    "VM '%1$s' has no ISO in a CD drive named '%2$s' (drives with an ISO: %3$s). Insert one: belay vm insert %1$s <drive> <image>"
                            .formatted(
                                    spec.name(),
                                    drive,
                                    drivesWithIso.isEmpty()
                                            ? "none"
                                            : String.join(", ", drivesWithIso)));
        }
        if (!(builder.state() instanceof Stopped)) {
            return conflict(
                    "VM '%1$s' must be stopped to boot from a CD drive. Run belay vm stop %1$s --wait"
                            .formatted(spec.name()));
        }
        return start(
                builder.addEvent(new VmEvent.SpecChanged(builder.at(), bootOnceSpec)),
                UnaryOperator.identity());
    }

    /**
     * Stops the VM. If a revert or reboot is already stopping it, this cancels the start that would
     * follow.
     */
    private static Decision<VmEvent, VmAction> stop(
            Present state,
            VmDecisionBuilder builder,
            boolean kill,
            UnaryOperator<VmDecisionBuilder> onRecorded) {
        var revertWithRestart = state.vm().intent().revert().filter(Vm.Revert::startAfterRevert);
        if (revertWithRestart.isPresent()) {
            return builder.addEvent(
                            new VmEvent.RevertRequested(
                                    builder.at(), revertWithRestart.get().spec(), false))
                    .build();
        }
        boolean isStopRequested = !state.vm().isMeantToRun();
        if (isStopRequested && !(kill && canEscalateToKill(state))) {
            return VmDecisionBuilder.ignored("stop already requested");
        }
        return beginStop(
                state, onRecorded.apply(recordStopRequest(builder, state.vm().deleting())), kill);
    }

    /** {@link VmReboots} adds the start. */
    private static Decision<VmEvent, VmAction> reboot(
            Present state, VmDecisionContext context, boolean kill) {
        if (state instanceof Stopped) {
            return conflict(
                    "VM '%1$s' is stopped. Start it: belay vm start %1$s".formatted(state.name()));
        }
        var builder = new VmDecisionBuilder(context, state);
        if (decide(state, context, new VmInput.Stop(kill))
                instanceof Decision.Accepted<VmEvent, VmAction> stop) {
            builder.addAll(stop);
        }
        return builder.addEvent(new VmEvent.RebootRequested(context.at())).build();
    }

    private static Decision<VmEvent, VmAction> revert(
            Present state, VmDecisionBuilder builder, VmInput.Revert revert) {
        var vm = state.vm();
        if (vm.deleting() || !vm.spec().equals(revert.baseSpec())) {
            return conflict(
                    "VM '%s' was just changed or deleted by someone else. Review it and try again"
                            .formatted(vm.spec().name()));
        }
        if (revert.spec().isPinnedByLocalDisk()) {
            return conflict(
                    "VM '%s' has a local disk, which cannot be reverted. Detach it first"
                            .formatted(vm.spec().name()));
        }
        var rejection = VmLevels.checkChange(vm.spec(), revert.spec(), builder.context().view());
        if (rejection.isPresent()) {
            return rejection.get();
        }
        recordStopRequest(builder, false)
                .addEvent(
                        new VmEvent.RevertRequested(
                                builder.at(), revert.spec(), vm.isMeantToRun()));
        return beginStop(state, builder, true);
    }

    private static boolean canEscalateToKill(Present state) {
        return (state instanceof Stopping stopping && !stopping.kill())
                || DiskJobs.isStopDeferred(state)
                || state instanceof GoingSolo
                || state instanceof Lockstep;
    }

    /** A late report from a lost server must not lift the need for a confirmed power-off. */
    private static Decision<VmEvent, VmAction> recordSharedDisks(
            Present state, VmDecisionContext context, VmInput.ReportSharedDisks report) {
        return ReplicaIds.isInService(state, report.replica())
                        && !report.status().equals(state.vm().sharedDisks())
                ? new VmDecisionBuilder(context, state)
                        .addEvent(new VmEvent.SharedDisksChecked(context.at(), report.status()))
                        .build()
                : VmDecisionBuilder.ignored("the report is not new, or its replica has ended");
    }

    private static VmDecisionBuilder recordStopRequest(VmDecisionBuilder builder, boolean delete) {
        var vm = builder.vm();
        return vm.desired() == DesiredState.STOPPED
                        && vm.deleting() == delete
                        && !vm.isRebootPending()
                ? builder
                : builder.addEvent(
                        new VmEvent.DesiredStateChanged(
                                builder.at(), DesiredState.STOPPED, delete));
    }

    static Decision<VmEvent, VmAction> beginStop(
            Present state, VmDecisionBuilder builder, boolean kill) {
        if (!kill && DiskJobs.mustDeferPlannedChanges(builder)) {
            return builder.build();
        }
        return switch (state) {
            case Stopped _, Waiting _ -> VmPlacement.finishStop(builder).build();
            case Placing s ->
                    VmPlacement.finishStop(
                                    builder.addAction(
                                            new VmAction.Release(
                                                    s.candidate(), s.vm().epoch().next())))
                            .build();
            case BackingOff s ->
                    VmPlacement.finishStop(
                                    builder.addAction(
                                            new VmAction.Release(
                                                    s.lastReplicaId().server(),
                                                    s.lastReplicaId().epoch())))
                            .build();
            case Starting s -> stopReplica(builder, s.replicaId(), kill);
            case Running s -> stopReplica(builder, s.replicaId(), kill);
            case Pairing s ->
                    stopReplica(
                            builder.addAction(
                                    new VmAction.Release(s.candidate(), s.vm().epoch().next())),
                            s.replicaId(),
                            kill);
            case Syncing s when kill ->
                    stopReplica(
                            VmPairing.abortSync(builder, s, "requested by the user", true),
                            s.primary(),
                            true);
            case Syncing s when s.vm().diskLender().isPresent() ->
                    BorrowedDisks.cancelMigration(builder, s).build();
            // Abort the sync first. The graceful shutdown begins once the primary is standalone
            // again.
            case Syncing s ->
                    VmPairing.abortSync(builder, s, "requested by the user", false).build();
            case Lockstep s ->
                    (kill ? VmSolo.killBoth(builder, s) : VmSolo.leaveLockstep(builder, s)).build();
            case GoingSolo s when kill -> stopReplica(builder, s.winner(), true);
            case GoingSolo _ -> builder.build();
            case Stopping s when kill && !s.kill() -> stopReplica(builder, s.replicaId(), true);
            case Stopping _ -> builder.build();
            // The lost server might still be running the VM, so the stop completes only when that
            // server is confirmed as fenced.
            case FailingOver _ -> builder.build();
        };
    }

    private static Decision<VmEvent, VmAction> stopReplica(
            VmDecisionBuilder builder, ReplicaId replicaId, boolean kill) {
        return VmSolo.stopReplica(builder, replicaId, kill).build();
    }
}
