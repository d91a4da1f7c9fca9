package dev.belay.decision.vm.words;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Known;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.life.VmRecovery;
import dev.belay.decision.vm.state.Vm;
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
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;

/**
 * What is still on a server that is to be empty, or left it and runs nowhere yet, in plain words
 * for whoever waits for it.
 *
 * @param moves it leaves by itself; otherwise it stays until somebody does something about it
 */
public record Departure(VmName vm, boolean moves, String why) {

    /**
     * @param now the server's maintenance, which is newer than what the view has of it
     */
    public static List<Departure> of(
            Known server, Maintenance now, List<Present> vms, ClusterView view) {
        var name = server.server().name();
        var left = new ArrayList<Departure>();
        vms.forEach(vm ->
                of(name, now, vm, view).map(one -> one.afterJobs(vm, view)).ifPresent(left::add));
        ServerState.live(server)
                .ifPresent(live -> {
                    var told = new HashSet<>(left.stream().map(Departure::vm).toList());
                    live.reservations().keySet().stream()
                            .filter(vm -> !told.contains(vm))
                            .forEach(vm -> left.add(moves(vm, "releasing its reserved memory")));
                });
        left.sort(Comparator.comparing(departure -> departure.vm().value()));
        return List.copyOf(left);
    }

    /**
     * VMs that should be on two servers, with all or with their disks, and are on one, because this
     * one takes no second copy.
     */
    public static List<VmName> unprotected(ServerName server, List<Present> vms) {
        return vms.stream()
                .filter(vm ->
                        vm instanceof Running running
                                && running.vm().wantsSecond()
                                && !running.right().server().equals(server))
                .filter(vm ->
                        vm.vm().pursuit().refusals().stream()
                                .anyMatch(refusal ->
                                        refusal.server().equals(server)
                                                && refusal.isForMaintenance()))
                .map(vm -> vm.vm().spec().name())
                .toList();
    }

    private Departure afterJobs(Present state, ClusterView view) {
        return DiskHolds.awaited(state, view)
                .filter(_ -> moves || !state.vm().isWanted())
                .map(jobs -> moves(vm, "waiting for " + jobs))
                .orElse(this);
    }

    private static Optional<Departure> of(
            ServerName here, Maintenance now, Present state, ClusterView view) {
        var vm = state.vm().spec().name();
        return switch (state) {
            case Running s when isAt(s.right(), here) -> Optional.of(running(s, now, view));
            case Running s when s.vm().mirror().filter(copy -> isAt(copy, here)).isPresent() ->
                    Optional.of(moves(vm, "dropping its mirror on this server"));
            case Pairing s
                    when s.purpose() == PairPurpose.MIRROR
                            && isAt(s.right(), here)
                            && !Emptying.passes(s.vm(), s.right(), view) ->
                    Optional.of(copying(s.vm(), s.right(), s.candidate(), now, view));
            case Copying s
                    when s.purpose() == PairPurpose.MIRROR
                            && isAt(s.primary(), here)
                            && !Emptying.passes(s.vm(), s.primary(), view) ->
                    Optional.of(copying(s.vm(), s.primary(), s.secondary().server(), now, view));
            case Pairing s when isAt(s.right(), here) ->
                    Optional.of(
                            moves(
                                    vm,
                                    "reserving memory on server %s for the migration"
                                            .formatted(s.candidate())));
            case Copying s when isAt(s.primary(), here) ->
                    Optional.of(
                            moves(
                                    vm,
                                    "live-migrating to server %s"
                                            .formatted(s.secondary().server())));
            case Copying s when isAt(s.secondary(), here) ->
                    Optional.of(moves(vm, "stopping its secondary on this server"));
            case Lockstep s when isAt(s.primary(), here) ->
                    Optional.of(
                            onTwo(
                                    s,
                                    s.secondary().server(),
                                    "switching over to server " + s.secondary().server(),
                                    view));
            case Lockstep s when isAt(s.secondary(), here) ->
                    Optional.of(
                            onTwo(
                                    s,
                                    s.primary().server(),
                                    "stopping its secondary on this server",
                                    view));
            case GoingSolo s when isAt(s.winner(), here) ->
                    Optional.of(moves(vm, "recovering from the loss of its other server"));
            case Starting s when isAt(s.right(), here) -> Optional.of(moves(vm, "starting up"));
            case Stopping s when isAt(s.right(), here) ->
                    Optional.of(
                            moves(
                                    vm,
                                    s.vm().isWanted()
                                            ? "shutting down to restart on another server"
                                            : "shutting down"));
            case BackingOff s when isAt(s.last(), here) ->
                    Optional.of(moves(vm, "failed, waiting to retry"));
            case FailingOver s when isAt(s.lost(), here) ->
                    Optional.of(moves(vm, "failing over because this server is down"));
            case Stopped _,
                    Waiting _,
                    Placing _,
                    Starting _,
                    Running _,
                    Pairing _,
                    Copying _,
                    Lockstep _,
                    GoingSolo _,
                    Stopping _,
                    FailingOver _,
                    BackingOff _ ->
                    state.vm().ending().stream().anyMatch(right -> isAt(right, here))
                            ? Optional.of(
                                    moves(vm, "stopping its previous instance on this server"))
                            : onTheWay(here, state, view);
        };
    }

    /** What is told of a VM while another server gets a copy of its disks. */
    private static Departure copying(
            Vm vm, RunRight here, ServerName to, Maintenance now, ClusterView view) {
        if (vm.wantsPair()) {
            return stays(
                    here.vm(),
                    "migration requires a secondary, and no other server can host one right now. Stop the VM, or free up capacity for its secondary");
        }
        return now.restartVms()
                ? moves(
                        here.vm(),
                        "will restart on server %s once its disks are synced".formatted(to))
                : onlyRestarts(vm, here, view);
    }

    private static Departure onlyRestarts(Vm vm, RunRight here, ClusterView view) {
        return stays(
                here.vm(),
                "%s. Stop the VM, or restart it on another server: belay server maintenance %s --restart-vms"
                        .formatted(whyNotWhileItRuns(vm, here, view), here.server()));
    }

    private static String whyNotWhileItRuns(Vm vm, RunRight here, ClusterView view) {
        var refusals =
                PairFit.refusals(
                        vm,
                        PairPurpose.MIGRATION,
                        view,
                        here,
                        Candidates.asked(vm.pursuit().refusals()));
        return refusals.isEmpty()
                ? "live migration failed repeatedly (see belay events)"
                : "no other server can accept a live migration: " + Coverage.sentence(refusals);
    }

    /** A VM that has left the server counts as moved only when it runs elsewhere. */
    private static Optional<Departure> onTheWay(ServerName here, Present state, ClusterView view) {
        boolean left =
                state.vm().isWanted()
                        && state.vm().failover().filter(f -> f.from().equals(here)).isPresent();
        if (!left) {
            return Optional.empty();
        }
        var vm = state.vm().spec().name();
        return switch (state) {
            case Placing s ->
                    Optional.of(
                            moves(
                                    vm,
                                    "stopped here, reserving memory on server %s"
                                            .formatted(s.candidate())));
            case Starting s -> Optional.of(moves(vm, "starting on server " + s.right().server()));
            case FailingOver s ->
                    Optional.of(
                            moves(
                                    vm,
                                    "failing over because its new server, %s, is down"
                                            .formatted(s.lost().server())));
            case BackingOff s when s.vm().failures() <= VmRecovery.TRIES_HERE ->
                    Optional.of(
                            moves(
                                    vm,
                                    "failed on server %s, waiting to retry"
                                            .formatted(s.last().server())));
            case BackingOff _ ->
                    Optional.of(
                            stays(vm, "not running on any server. " + Explanation.of(state, view)));
            case Waiting s when s.refusals().isEmpty() ->
                    Optional.of(moves(vm, "stopped here, looking for another server"));
            case Waiting s -> Optional.of(stays(vm, stranded(here, s)));
            case Stopped _, Running _, Pairing _, Copying _, Lockstep _, GoingSolo _, Stopping _ ->
                    Optional.empty();
        };
    }

    private static String stranded(ServerName here, Waiting s) {
        var others =
                s.refusals().stream().filter(refusal -> !refusal.server().equals(here)).toList();
        return "stopped here and still down, because %s. The VM starts as soon as a server is available. To start it here, run: belay server activate %s"
                .formatted(
                        others.isEmpty()
                                ? "there is no other server"
                                : "no other server can host it: " + Coverage.sentence(others),
                        here);
    }

    private static Departure onTwo(Lockstep s, ServerName other, String what, ClusterView view) {
        var vm = s.vm().spec().name();
        if (view.isEmptied(other) && Emptying.hasThird(s, view)) {
            return moves(
                    vm,
                    "its other server, %s, is also in maintenance mode, so a third server will host its secondary"
                            .formatted(other));
        }
        if (view.isEmptied(other)) {
            return stays(
                    vm,
                    "its other server, %s, is also in maintenance mode, and no third server has capacity for a secondary. Stop the VM, or run: belay server activate %s"
                            .formatted(other, other));
        }
        return moves(
                vm,
                Candidates.gone(other, view).isEmpty()
                        ? what
                        : "its other server, %s, is not responding".formatted(other));
    }

    private static Departure running(Running s, Maintenance now, ClusterView view) {
        var spec = s.vm().spec();
        var vm = spec.name();
        if (s.vm().lender().isPresent()) {
            return moves(vm, Explanation.of(s, view));
        }
        if (s.vm().wantsPair()) {
            return alone(s, view);
        }
        if (spec.isPinned()) {
            return stays(vm, "pinned to this server by a local disk. Stop the VM");
        }
        if (Emptying.passes(s.vm(), s.right(), view)) {
            return moves(vm, "waiting for live migration to another server");
        }
        if (s.vm().isOnlyOn(s.right().server())) {
            return uncopied(s, now, view);
        }
        if (Emptying.roomToMoveTo(s.vm(), s.right(), view).isEmpty()) {
            return stays(
                    vm,
                    "%s. Stop the VM, or free up capacity on another server"
                            .formatted(noRefuge(s, view)));
        }
        return now.restartVms()
                ? moves(vm, "restarting on another server")
                : onlyRestarts(s.vm(), s.right(), view);
    }

    /** What is told of a VM at level RESTART whose disks no other server has. */
    private static Departure uncopied(Running s, Maintenance now, ClusterView view) {
        var vm = s.vm().spec().name();
        var why = "only this server has its disks. ";
        boolean copied = now.restartVms() && s.vm().wantsMirror() && looks(s, view);
        return copied || isClearing(s, view)
                ? moves(vm, why + Coverage.alone(s.vm(), view))
                : stays(
                        vm,
                        "only this server has its disks, and %s. Stop the VM, or make another server available so that it can be live-migrated"
                                .formatted(whyNotWhileItRuns(s.vm(), s.right(), view)));
    }

    /** A VM at level SYSTEM that runs on one server needs a second one to move. */
    private static Departure alone(Running s, ClusterView view) {
        var vm = s.vm().spec().name();
        var why =
                "migration requires a secondary on another server. " + Coverage.alone(s.vm(), view);
        return looks(s, view)
                ? moves(vm, why)
                : stays(
                        vm,
                        why
                                + " Stop the VM, or free up capacity for its secondary. --restart-vms does not apply to this VM");
    }

    /** Whether the VM may still find a second server by itself. */
    private static boolean looks(Running s, ClusterView view) {
        var refusals = s.vm().pursuit().refusals();
        // What only looks so from here is asked again, and looks the same, however often it failed.
        boolean again =
                refusals.isEmpty()
                        || isClearing(s, view)
                        || (s.vm().pursuit().failures() > 0
                                && !Candidates.asked(refusals).isEmpty());
        return again && view.servers().size() > 1;
    }

    /**
     * Whether an earlier copy is still being ended. It keeps the VM from that server for a moment
     * only.
     */
    private static boolean isClearing(Running s, ClusterView view) {
        return s.vm().ending().stream()
                .anyMatch(right -> Candidates.gone(right.server(), view).isEmpty());
    }

    private static String noRefuge(Running s, ClusterView view) {
        var disarmed = view.disarming();
        if (disarmed.isPresent()) {
            return disarmed.get().inWords();
        }
        var refusals =
                view.servers().stream()
                        .filter(server -> !isAt(s.right(), server.name()))
                        .flatMap(server ->
                                Candidates.refusal(
                                        s.vm(), s.vm().spec().memoryMiB(), server, List.of())
                                        .stream())
                        .toList();
        return refusals.isEmpty()
                ? "other VMs are already waiting for the free memory on the other servers"
                : "no other server can host it: " + Coverage.sentence(refusals);
    }

    private static boolean isAt(RunRight right, ServerName here) {
        return right.server().equals(here);
    }

    private static Departure moves(VmName vm, String why) {
        return new Departure(vm, true, why);
    }

    private static Departure stays(VmName vm, String why) {
        return new Departure(vm, false, why);
    }
}
