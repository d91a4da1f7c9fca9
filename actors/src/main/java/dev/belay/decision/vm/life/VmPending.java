package dev.belay.decision.vm.life;

import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.fit.VmPriority;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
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
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * What a VM still waits for, from its state alone: its actions are sent again after a restart of
 * its entity, and now and then.
 */
public final class VmPending {
    private VmPending() {}

    /**
     * Whether nothing of the VM runs or is waited for, and nothing happens before somebody asks for
     * it.
     */
    public static boolean isAtRest(VmState state) {
        return (state instanceof Absent || state instanceof Stopped) && pending(state).isEmpty();
    }

    /** What to send again after a restart and now and then, from the state alone. */
    public static List<VmAction> pending(VmState state) {
        return state instanceof Present present
                ? Stream.of(
                                awaited(state),
                                VmSolo.pending(present.vm()),
                                VmGuest.pending(present),
                                DiskJobs.pending(present.vm()))
                        .flatMap(List::stream)
                        .distinct()
                        .toList()
                : awaited(state);
    }

    /**
     * Likewise, but asks for no memory on a server that has started anew: it keeps none for what
     * ran before. It would be given back at once, and asked for again, for as long as the VM waits
     * for a proof.
     *
     * @param view not looked at for a VM that needs nothing
     */
    public static List<VmAction> pending(VmState state, Supplier<ClusterView> view) {
        var all = pending(state);
        return all.isEmpty() ? all : withoutWhatIsOver(all, state, view.get());
    }

    private static List<VmAction> withoutWhatIsOver(
            List<VmAction> all, VmState state, ClusterView view) {
        return all.stream()
                .filter(action ->
                        !(action instanceof VmAction.Reserve(var server, var epoch, _))
                                || rights(state)
                                        .filter(right -> right.server().equals(server))
                                        .filter(right -> right.epoch().equals(epoch))
                                        .noneMatch(right -> isOver(right, view)))
                .toList();
    }

    private static Stream<RunRight> rights(VmState state) {
        return Stream.concat(
                Stream.concat(Rights.right(state).stream(), Rights.secondary(state).stream()),
                state instanceof Present s ? s.vm().mirror().stream() : Stream.empty());
    }

    private static boolean isOver(RunRight right, ClusterView view) {
        return view.server(right.server())
                .filter(server -> server.incarnation().isAfter(right.incarnation()))
                .isPresent();
    }

    private static List<VmAction> awaited(VmState state) {
        return switch (state) {
            case Absent _, Stopped _ -> List.of();
            case Waiting s ->
                    List.of(
                            new VmAction.WakeAfter(VmPlacement.retryPause(s.vm()), s.vm().epoch()),
                            new VmAction.InsistAfter(
                                    s.vm().spec().after().isEmpty()
                                            ? VmPriority.PATIENCE
                                            : StartOrder.PATIENCE,
                                    s.vm().epoch()));
            case Placing s ->
                    List.of(
                            new VmAction.Reserve(
                                    s.candidate(),
                                    s.vm().epoch().next(),
                                    s.vm().spec().memoryMiB()));
            case Starting s ->
                    List.of(
                            Actions.start(s.vm(), s.right()),
                            Actions.standing(s.right()),
                            keep(s.vm(), s.right()));
            case Running s -> {
                var actions = running(s.vm(), s.right());
                actions.addAll(SecondServer.pending(s.vm()));
                actions.addAll(VmMirror.pending(s.vm()));
                actions.addAll(DiskGrowth.pending(s));
                actions.addAll(BorrowedDisks.pending(s.vm(), s.right()));
                yield actions;
            }
            case Pairing s -> {
                var actions = running(s.vm(), s.right());
                actions.add(
                        new VmAction.Reserve(
                                s.candidate(),
                                s.vm().mirror().map(RunRight::epoch).orElse(s.vm().epoch().next()),
                                PairFit.secondaryMiB(s.vm().spec(), s.purpose())));
                yield actions;
            }
            case Copying s -> {
                var actions = new ArrayList<VmAction>();
                actions.add(VmPair.prepare(s));
                actions.add(Actions.confirm(s.vm(), s.primary()));
                actions.add(Actions.standing(s.primary()));
                actions.add(Actions.standing(s.secondary()));
                actions.add(keep(s.vm(), s.primary()));
                actions.add(
                        Actions.keep(
                                s.secondary(), PairFit.secondaryMiB(s.vm().spec(), s.purpose())));
                // Otherwise the second copy gets its guest with the media that it has.
                if (s.purpose() == PairPurpose.MIRROR) {
                    actions.addAll(media(s.vm(), s.primary()));
                }
                yield actions;
            }
            case Lockstep s -> {
                var actions = new ArrayList<VmAction>();
                if (s.vm().spec().isMirrored()) {
                    actions.addAll(VmPair.confirmLockstep(s.primary(), s.secondary()));
                } else {
                    // Without disks nothing but its lease holds it back from a third server, so
                    // its halves do not live by each other.
                    actions.add(Actions.confirm(s.vm(), s.primary()));
                    actions.add(Actions.confirm(s.vm(), s.secondary()));
                }
                actions.add(Actions.standing(s.primary()));
                actions.add(Actions.standing(s.secondary()));
                actions.add(keep(s.vm(), s.primary()));
                actions.add(
                        Actions.keep(
                                s.secondary(),
                                PairFit.secondaryMiB(s.vm().spec(), PairPurpose.LOCKSTEP)));
                if (s.vm().pursuit().failures() > 0) {
                    actions.add(
                            new VmAction.SettleAfter(VmRecovery.SETTLED, s.secondary().epoch()));
                }
                yield actions;
            }
            case GoingSolo s ->
                    List.of(
                            new VmAction.GoSolo(s.winner(), s.loser()),
                            Actions.confirm(s.vm(), s.winner()),
                            Actions.standing(s.winner()));
            case Stopping s ->
                    List.of(
                            new VmAction.StopReplica(s.right(), s.kill()),
                            Actions.standing(s.right()));
            case FailingOver s -> {
                var actions = new ArrayList<VmAction>();
                actions.add(Actions.standing(s.lost()));
                actions.addAll(VmMirror.pendingEnd(s.vm()));
                yield actions;
            }
            case BackingOff s ->
                    List.of(
                            new VmAction.WakeAfter(s.pause(), s.last().epoch()),
                            Actions.standing(s.last()));
        };
    }

    private static List<VmAction> running(Vm vm, RunRight right) {
        var actions = new ArrayList<VmAction>();
        actions.add(Actions.confirm(vm, right));
        actions.add(Actions.standing(right));
        actions.add(keep(vm, right));
        actions.addAll(media(vm, right));
        if (vm.failures() > 0) {
            actions.add(new VmAction.SettleAfter(VmRecovery.SETTLED, right.epoch()));
        }
        return actions;
    }

    private static List<VmAction> media(Vm vm, RunRight right) {
        var drives = vm.spec().cdroms();
        return drives.isEmpty() ? List.of() : List.of(new VmAction.SetMedia(right, drives));
    }

    /**
     * Asks for the VM's memory again, as a release that was held up on its way may have given it
     * away.
     */
    private static VmAction keep(Vm vm, RunRight right) {
        return Actions.keep(right, vm.spec().memoryMiB());
    }
}
