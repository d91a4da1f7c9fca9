package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Copying;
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
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.CdromSpec;
import dev.belay.model.Desired;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Optional;

/** What a user's request does to a VM that exists. */
final class VmRequests {
    private VmRequests() {}

    static Decision<VmEvent, VmAction> decide(Present state, Context now, VmInput.Request request) {
        var name = state.vm().spec().name();
        return switch (request) {
            case VmInput.Create _, VmInput.CreateWithDisks _ ->
                    new Rejected<>(
                            Reason.EXISTS,
                            "A VM named '%s' already exists. To change it: belay vm change -f <file>"
                                    .formatted(name));
            case VmInput.Revert(var spec, _)
                    when state.vm()
                            .wish()
                            .revert()
                            .filter(known -> known.spec().disks().equals(spec.disks()))
                            .isPresent() ->
                    VmSteps.ignored("revert already requested");
            // Any of these would cancel the revert, or be overwritten by it.
            case VmInput.Start _, VmInput.Change _, VmInput.Protect _, VmInput.Revert _
                    when state.vm().wish().revert().isPresent() ->
                    new Rejected<>(
                            Reason.CONFLICT,
                            "VM '%s' is being reverted. Wait until it has stopped".formatted(name));
            case VmInput.Revert revert -> revert(state, new VmSteps(now, state), revert);
            case VmInput.UndoRevert undo -> RevertUndo.decide(state, new VmSteps(now, state), undo);
            case VmInput.Change change -> VmChanges.change(state, new VmSteps(now, state), change);
            case VmInput.Start _ when state.vm().deleting() ->
                    new Rejected<>(Reason.CONFLICT, "VM '%s' is being deleted".formatted(name));
            case VmInput.Start _ when state.vm().desired() == Desired.RUNNING ->
                    VmSteps.ignored("start already requested");
            case VmInput.Start _ -> start(new VmSteps(now, state));
            case VmInput.StartFromCd(var drive) -> startFromCd(new VmSteps(now, state), drive);
            case VmInput.Stop(var kill) -> stop(state, new VmSteps(now, state), kill);
            case VmInput.Protect(var level) ->
                    VmLevels.protect(state, new VmSteps(now, state), level);
            case VmInput.HoldDisks(var job) -> DiskJobs.begin(state, now, job);
            case VmInput.Switchover() -> VmSolo.switchover(state, now);
            case VmInput.Move(var to) -> VmMove.ask(state, now, to);
            case VmInput.Delete(var force) when !force && !(state instanceof Stopped) ->
                    new Rejected<>(
                            Reason.CONFLICT,
                            "VM '%s' is not stopped. Stop it first, or force the deletion with --force"
                                    .formatted(name));
            case VmInput.Delete _ -> end(state, wish(new VmSteps(now, state), true), true);
        };
    }

    private static Decision<VmEvent, VmAction> start(VmSteps steps) {
        boolean stopped = steps.state() instanceof Stopped;
        steps.add(new VmEvent.DesireChanged(steps.now().at(), Desired.RUNNING, false));
        return (stopped ? VmPlacement.pursue(steps, List.of()) : steps).accepted();
    }

    private static Decision<VmEvent, VmAction> startFromCd(VmSteps steps, String drive) {
        var spec = steps.vm().spec();
        var once = spec.withBootOnce(Optional.of(drive));
        if (once.equals(spec) && steps.vm().isWanted()) {
            return VmSteps.ignored("start already requested");
        }
        if (spec.adopted().isPresent() || spec.boot().isPresent()) {
            return new Rejected<>(
                    Reason.UNSUPPORTED,
                    "VM '%s' cannot boot from a CD drive, because %s"
                            .formatted(
                                    spec.name(),
                                    spec.adopted().isPresent()
                                            ? "libvirt defines its boot order. Change it there"
                                            : "it boots a kernel directly. Remove kernel and initrd first"));
        }
        var loaded =
                spec.cdroms().stream()
                        .filter(cdrom -> cdrom.image().isPresent())
                        .map(CdromSpec::name)
                        .toList();
        if (!loaded.contains(drive)) {
            return new Rejected<>(
                    Reason.CONFLICT,
                    "VM '%1$s' has no ISO in a CD drive '%2$s' (drives with an ISO: %3$s). Insert one: belay vm insert %1$s <drive> <image>"
                            .formatted(
                                    spec.name(),
                                    drive,
                                    loaded.isEmpty() ? "none" : String.join(", ", loaded)));
        }
        if (!(steps.state() instanceof Stopped)) {
            return new Rejected<>(
                    Reason.CONFLICT,
                    "VM '%1$s' must be stopped to boot from a CD drive. Run belay vm stop %1$s --wait"
                            .formatted(spec.name()));
        }
        return start(steps.add(new VmEvent.SpecChanged(steps.now().at(), once)));
    }

    private static Decision<VmEvent, VmAction> stop(Present state, VmSteps steps, boolean kill) {
        var restarting = state.vm().wish().revert().filter(Vm.Revert::start);
        if (restarting.isPresent()) {
            return steps.add(
                            new VmEvent.RevertRequested(
                                    steps.now().at(), restarting.get().spec(), false))
                    .accepted();
        }
        boolean already = state.vm().desired() == Desired.STOPPED;
        if (already && !(kill && canHurry(state))) {
            return VmSteps.ignored("stop already requested");
        }
        return end(state, wish(steps, state.vm().deleting()), kill);
    }

    private static Decision<VmEvent, VmAction> revert(
            Present state, VmSteps steps, VmInput.Revert revert) {
        var vm = state.vm();
        if (vm.deleting() || !vm.spec().equals(revert.from())) {
            return new Rejected<>(
                    Reason.CONFLICT,
                    "VM '%s' was just changed or deleted by someone else. Review it and try again"
                            .formatted(vm.spec().name()));
        }
        if (vm.spec().isPinned()) {
            return new Rejected<>(
                    Reason.CONFLICT,
                    "VM '%s' has a local disk, which cannot be reverted. Detach it first"
                            .formatted(vm.spec().name()));
        }
        var refusal = VmLevels.refusal(revert.spec(), revert.spec().level());
        if (refusal.isPresent()) {
            return refusal.get();
        }
        wish(steps, false)
                .add(new VmEvent.RevertRequested(steps.now().at(), revert.spec(), vm.isWanted()));
        return end(state, steps, true);
    }

    private static boolean canHurry(Present state) {
        return (state instanceof Stopping stopping && !stopping.kill())
                || DiskJobs.isStopDeferred(state)
                || state instanceof GoingSolo
                || state instanceof Lockstep;
    }

    private static VmSteps wish(VmSteps steps, boolean delete) {
        var vm = steps.vm();
        return vm.desired() == Desired.STOPPED && vm.deleting() == delete
                ? steps
                : steps.add(new VmEvent.DesireChanged(steps.now().at(), Desired.STOPPED, delete));
    }

    static Decision<VmEvent, VmAction> end(Present state, VmSteps steps, boolean kill) {
        if (!kill && DiskJobs.holdBack(steps)) {
            return steps.accepted();
        }
        return switch (state) {
            case Stopped _, Waiting _ -> VmPlacement.rest(steps).accepted();
            case Placing s ->
                    VmPlacement.rest(
                                    steps.act(
                                            new VmAction.Release(
                                                    s.candidate(), s.vm().epoch().next())))
                            .accepted();
            case BackingOff s ->
                    VmPlacement.rest(
                                    steps.act(
                                            new VmAction.Release(
                                                    s.last().server(), s.last().epoch())))
                            .accepted();
            case Starting s -> stopReplica(steps, s.right(), kill);
            case Running s -> stopReplica(steps, s.right(), kill);
            case Pairing s ->
                    stopReplica(
                            steps.act(new VmAction.Release(s.candidate(), s.vm().epoch().next())),
                            s.right(),
                            kill);
            case Copying s when kill ->
                    stopReplica(
                            VmPair.giveUp(steps, s, "requested by the user", true),
                            s.primary(),
                            true);
            // The guest is asked when nothing but itself holds it up any more.
            case Copying s -> VmPair.giveUp(steps, s, "requested by the user", false).accepted();
            case Lockstep s ->
                    (kill ? VmSolo.kill(steps, s) : VmSolo.windDown(steps, s)).accepted();
            case GoingSolo s when kill -> stopReplica(steps, s.winner(), true);
            case GoingSolo _ -> steps.accepted();
            case Stopping s when kill && !s.kill() -> stopReplica(steps, s.right(), true);
            case Stopping _ -> steps.accepted();
            // What runs there is unknown: it is stopped when the proof has come.
            case FailingOver _ -> steps.accepted();
        };
    }

    private static Decision<VmEvent, VmAction> stopReplica(
            VmSteps steps, RunRight right, boolean kill) {
        return VmSolo.end(steps, right, kill).accepted();
    }
}
