package dev.belay.decision.vm.state;

import dev.belay.decision.CopyStage;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.vm.state.Vm.Trouble;
import dev.belay.decision.vm.state.VmState.Absent;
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
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** How events make a VM's state: live and at replay the same, free of rules. */
public final class VmHistory {
    public static final VmState NEW = new Absent(Epoch.NONE);

    /** So many failures at most are held against a VM that reached lockstep. */
    private static final int BROKEN_OFF = 4;

    /** Why a VM is off whose guest was shut down from inside. */
    public static final String SWITCHED_OFF = "the guest powered off";

    private VmHistory() {}

    /** Exhaustive over events. One that does not fit means that a stored history is damaged. */
    public static VmState apply(VmState state, VmEvent event) {
        if (event instanceof VmEvent.VmCreated(_, var spec, var desired)) {
            if (!(state instanceof Absent(var last, var remains))) {
                throw damaged(state, event);
            }
            var vm = Vm.created(spec, desired, last, remains);
            return desired == Desired.RUNNING ? new Waiting(vm, List.of()) : new Stopped(vm);
        }
        if (!(state instanceof Present present)) {
            throw damaged(state, event);
        }
        return withoutLostJobs(arrived(applyTo(present, event)));
    }

    /** A job ends with the disk copy that it reads. */
    private static VmState withoutLostJobs(VmState state) {
        return state instanceof Present now && !now.vm().jobs().isEmpty()
                ? keepJobs(now, job -> Rights.isInService(now, job.copy()))
                : state;
    }

    private static VmState keepJobs(Present state, Predicate<DiskJob> which) {
        return with(state, state.vm().withJobs(state.vm().jobs().stream().filter(which).toList()));
    }

    /** A VM that was to go on elsewhere may go anywhere once it is there, or runs no more. */
    private static VmState arrived(VmState state) {
        if (!(state instanceof Present now) || now.vm().place().isEmpty()) {
            return state;
        }
        boolean isOnTheWay =
                switch (now) {
                    case Running _, Pairing _, Copying _, Lockstep _, GoingSolo _ ->
                            Rights.right(now)
                                    .filter(right -> now.vm().isToLeave(right.server()))
                                    .isPresent();
                    case Stopped _,
                            Waiting _,
                            Placing _,
                            Starting _,
                            Stopping _,
                            FailingOver _,
                            BackingOff _ ->
                            false;
                };
        return isOnTheWay ? now : with(now, now.vm().goingTo(Optional.empty()));
    }

    private static VmState applyTo(Present state, VmEvent event) {
        var vm = state.vm();
        return switch (event) {
            case VmEvent.VmCreated _ -> throw damaged(state, event);
            case VmEvent.DisksInherited(_, var remains, var from) ->
                    with(
                            state,
                            DiskChange.apply(DiskChange.withDisksOf(vm, remains, from), vm.spec()));
            case VmEvent.SpecChanged(_, var spec) -> with(state, DiskChange.apply(vm, spec));
            case VmEvent.DesireChanged(_, var desired, var deleting) -> {
                var changed = vm.desiring(desired, deleting).withTrouble(Optional.empty());
                yield state instanceof Stopped && desired == Desired.RUNNING
                        ? new Waiting(changed, List.of())
                        : with(state, changed);
            }
            // What kept it from leaving before is tried again.
            case VmEvent.MoveAsked(_, var to) ->
                    with(
                            state,
                            to.isPresent()
                                    ? vm.goingTo(to).pursuing(0, List.of())
                                    : vm.goingTo(to));
            // Which second server was asked does not matter any more.
            case VmEvent.LevelChanged(_, var level) ->
                    state instanceof Pairing pairing
                            ? new Running(vm.at(level), pairing.right())
                            : with(state, vm.at(level));
            case VmEvent.RevertRequested(_, var spec, var start) ->
                    with(
                            state,
                            vm.withWish(
                                    vm.wish().withRevert(Optional.of(new Vm.Revert(spec, start)))));
            case VmEvent.VmReverted _ -> with(state, DiskChange.reverted(vm));
            case VmEvent.DiskJobBegan(_, var job) ->
                    with(
                            state,
                            vm.withJobs(
                                    Stream.concat(vm.jobs().stream(), Stream.of(job)).toList()));
            case VmEvent.DiskJobEnded(_, var job) -> keepJobs(state, other -> !other.equals(job));
            case VmEvent.DiskGrowthBegan _ -> with(state, vm.growing(true));
            case VmEvent.DiskGrowthEnded _ -> with(state, vm.growing(false));
            case VmEvent.PlacementTried(_, var candidate, var refusals) ->
                    new Placing(vm, candidate, refusals);
            case VmEvent.NoServerFound(_, var refusals) -> new Waiting(vm, refusals);
            // Where the newest bytes are changes only once its guest may have run (safety.md 20).
            case VmEvent.RightGranted(_, var right) ->
                    new Starting(vm.at(right.epoch()).withTrouble(Optional.empty()), right);
            case VmEvent.VmStarted(_, var right, _) ->
                    new Running(
                            begins(
                                    vm.hasRun()
                                            .withoutBootOnce()
                                            .growing(false)
                                            .newestOn(right.server())),
                            right);
            case VmEvent.StopBegan(_, var right, var kill, var elsewhere, _) ->
                    new Stopping(vm, right, kill, elsewhere);
            case VmEvent.ReplicaEnded(var at, var right, var why, var failed) ->
                    ended(vm.mayHaveWrittenOn(right.server()), at, why, failed);
            case VmEvent.StartFailed(var at, _, var why, var failed) -> ended(vm, at, why, failed);
            case VmEvent.GuestSwitchedOff(var at, _) ->
                    with(
                            state,
                            vm.desiring(Desired.STOPPED, vm.deleting())
                                    .withTrouble(Optional.of(new Trouble(at, SWITCHED_OFF))));
            case VmEvent.TroubleBegan(var at, _, var what) ->
                    with(state, vm.withTrouble(Optional.of(new Trouble(at, what))));
            case VmEvent.TroubleEnded _ -> with(state, vm.withTrouble(Optional.empty()));
            case VmEvent.BackOffBegan(_, var last, var pause) -> new BackingOff(vm, last, pause);
            case VmEvent.VmSettled(_, var epoch) ->
                    with(
                            state,
                            state instanceof Lockstep
                                            || isOf(vm.mirror(), epoch)
                                            || (vm.mirror().isEmpty() && !vm.wantsSecond())
                                    ? vm.failed(0).pursuing(0, List.of())
                                    : vm.failed(0));
            case VmEvent.FailoverBegan(var at, var number, var cause, var lost, var fencing) -> {
                var open =
                        vm.failover()
                                .map(known ->
                                        known.isPlanned() ? known.counted(number, cause) : known)
                                .orElseGet(() ->
                                        new Failover(
                                                number,
                                                cause,
                                                lost.server(),
                                                Optional.empty(),
                                                at,
                                                Optional.empty(),
                                                List.of()));
                var changed = mayHaveRun(state, fencing, lost).failingOver(open);
                yield fencing ? new FailingOver(changed, lost) : with(state, changed);
            }
            case VmEvent.FailoverAdvanced(_, var steps) ->
                    with(
                            state,
                            vm.failover().map(open -> vm.failingOver(open.with(steps))).orElse(vm));
            case VmEvent.LossProved _ -> new Waiting(vm, List.of());
            case VmEvent.FailoverEnded(_, var report) -> with(state, vm.reported(report));
            case VmEvent.VmStopped _ ->
                    new Stopped(vm.withoutBootOnce().failed(0).pursuing(0, List.of()));
            case VmEvent.VmDeleted(_, var last) -> new Absent(last, DiskChange.remains(vm));
            case VmEvent.PairingTried _,
                    VmEvent.MirrorReached _,
                    VmEvent.OwnDiskLeft _,
                    VmEvent.MirrorEnded _,
                    VmEvent.NoPartnerFound _,
                    VmEvent.PairGranted _,
                    VmEvent.RaiseProgressed _,
                    VmEvent.LockstepReached _,
                    VmEvent.PairEnded _,
                    VmEvent.SoloGranted _,
                    VmEvent.SoloReached _,
                    VmEvent.PairLost _,
                    VmEvent.LoserEnded _ ->
                    applyToPair(state, event);
        };
    }

    private static boolean isOf(Optional<RunRight> right, Epoch epoch) {
        return right.filter(known -> known.epoch().equals(epoch)).isPresent();
    }

    private static Waiting ended(Vm vm, Instant at, String why, boolean failed) {
        return new Waiting(
                failed
                        ? vm.failed(vm.failures() + 1)
                                .withTrouble(Optional.of(new Trouble(at, why)))
                        : vm,
                List.of());
    }

    /**
     * A start that is not answered, and now never will be, may have written. Snapshots of an
     * earlier version do not say where a local disk is.
     */
    private static Vm mayHaveRun(Present state, boolean fencing, RunRight lost) {
        boolean unknown =
                state instanceof Starting
                        || state instanceof Stopping
                        || state.vm().legs().isEmpty();
        return fencing && unknown ? state.vm().mayHaveWrittenOn(lost.server()) : state.vm();
    }

    private static VmState applyToPair(Present state, VmEvent event) {
        var vm = state.vm();
        return switch (event) {
            case VmEvent.PairingTried(_, var candidate, var refusals, var instead) ->
                    new Pairing(
                            vm,
                            runs(state, event),
                            candidate,
                            refusals,
                            instead.orElse(vm.first()));
            case VmEvent.NoPartnerFound(_, var refusals) ->
                    new Running(vm.pursuing(vm.pursuit().failures(), refusals), runs(state, event));
            case VmEvent.PairGranted(_, var primary, var secondary) ->
                    new Copying(
                            state instanceof Pairing s
                                    ? vm.at(secondary.epoch())
                                            .pursuing(vm.pursuit().failures(), s.refusals())
                                    : vm.at(secondary.epoch()),
                            primary,
                            secondary,
                            state instanceof Pairing s
                                    ? s.first()
                                    : vm.lender().isPresent() ? CopyStage.MIGRATION : vm.first(),
                            0);
            case VmEvent.RaiseProgressed(_, var secondary, var stage, var percent) ->
                    state instanceof Copying s && s.secondary().equals(secondary)
                            ? new Copying(vm, s.primary(), secondary, stage, percent)
                            : state;
            case VmEvent.LockstepReached(_, var primary, var secondary) ->
                    new Lockstep(
                            reached(vm.newestOn(primary.server(), secondary.server())),
                            primary,
                            secondary);
            case VmEvent.MirrorReached(_, var primary, var holder) ->
                    new Running(
                            mirrored(vm.mirroredBy(holder).newestOn(primary.server())), primary);
            case VmEvent.OwnDiskLeft(_, var primary, var holder, _) ->
                    new Running(vm.borrowingFrom(holder), primary);
            // While a proof is waited for it ends first; nothing that was lost lives by it.
            case VmEvent.MirrorEnded(_, _, var holder, _) ->
                    with(
                            state,
                            state instanceof FailingOver
                                    ? vm.unmirrored()
                                    : vm.unmirrored().giveUp(holder));
            // The secondary has the only good disks, so it is not given up.
            case VmEvent.PairEnded(_, var primary, var secondary, var why, _)
                    when isOf(vm.lender(), secondary.epoch()) ->
                    new Running(
                            vm.pursuing(
                                    vm.pursuit().failures() + 1,
                                    List.of(new Refusal(secondary.server(), why, true))),
                            primary);
            case VmEvent.PairEnded(_, var primary, var secondary, var why, var plain) -> {
                var refusals = new ArrayList<>(vm.pursuit().refusals());
                refusals.removeIf(refusal -> refusal.server().equals(secondary.server()));
                refusals.add(new Refusal(secondary.server(), why, true));
                var changed = vm.giveUp(secondary).pursuing(vm.pursuit().failures() + 1, refusals);
                yield plain
                        ? new Running(changed, primary)
                        : new GoingSolo(changed, primary, secondary);
            }
            case VmEvent.SoloGranted(_, var winner, var loser, _) ->
                    new GoingSolo(
                            // A VM that was migrated has found what it looked for.
                            (state instanceof Copying ? vm.pursuing(0, List.of()) : vm)
                                    .unmirrored()
                                    .newestOn(winner.server())
                                    .giveUp(loser),
                            winner,
                            loser);
            case VmEvent.SoloReached(_, var winner) -> new Running(vm, winner);
            case VmEvent.PairLost(_, var primary, var secondary, _) ->
                    new Running(vm.giveUp(secondary), primary);
            case VmEvent.LoserEnded(_, var right, _) -> with(state, vm.ended(right));
            default -> throw damaged(state, event);
        };
    }

    /**
     * After a new start no more failures than these are held against the VM, so that it is tried at
     * least once more to have it leave, or join another server.
     */
    private static Vm begins(Vm vm) {
        var pursuit = vm.pursuit();
        return pursuit.failures() > BROKEN_OFF ? vm.pursuing(BROKEN_OFF, pursuit.refusals()) : vm;
    }

    /**
     * A pair counts as a failure until it has lasted a while; but what came so far may soon come so
     * far again.
     */
    private static Vm reached(Vm vm) {
        return vm.pursuing(Math.min(vm.pursuit().failures() + 1, BROKEN_OFF), List.of());
    }

    /** A mirror says nothing of lockstep, which may have failed more often. */
    private static Vm mirrored(Vm vm) {
        return vm.pursuing(
                Math.max(vm.pursuit().failures(), reached(vm).pursuit().failures()), List.of());
    }

    private static RunRight runs(Present state, VmEvent event) {
        return switch (state) {
            case Running s -> s.right();
            case Pairing s -> s.right();
            default -> throw damaged(state, event);
        };
    }

    private static Present with(Present state, Vm vm) {
        return switch (state) {
            case Stopped _ -> new Stopped(vm);
            case Waiting s -> new Waiting(vm, s.refusals());
            case Placing s -> new Placing(vm, s.candidate(), s.refusals());
            case Starting s -> new Starting(vm, s.right());
            case Running s -> new Running(vm, s.right());
            case Pairing s -> new Pairing(vm, s.right(), s.candidate(), s.refusals(), s.first());
            case Copying s -> new Copying(vm, s.primary(), s.secondary(), s.stage(), s.percent());
            case Lockstep s -> new Lockstep(vm, s.primary(), s.secondary());
            case GoingSolo s -> new GoingSolo(vm, s.winner(), s.loser());
            case Stopping s -> new Stopping(vm, s.right(), s.kill(), s.elsewhere());
            case FailingOver s -> new FailingOver(vm, s.lost());
            case BackingOff s -> new BackingOff(vm, s.last(), s.pause());
        };
    }

    private static IllegalStateException damaged(VmState state, VmEvent event) {
        return new IllegalStateException(
                "Stored event " + event + " cannot be applied to state " + state);
    }
}
