package dev.belay.decision.vm.fit;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/**
 * How VMs leave a server that is in maintenance, or of which a part is sick that they use, and how
 * one goes to the server that its user names. One on two servers goes on on the other, and a second
 * copy is made elsewhere; one at level SYSTEM that runs there alone gets its second copy elsewhere
 * first, and so does one whose two servers are both to be empty. One at level RESTART is migrated:
 * another server gets its memory, and the disks that it does not reach itself. Its guest notices
 * none of that. One that cannot go stays, unless the operator wants it restarted: then it is asked
 * to shut down and starts where room was seen for it.
 *
 * <p>For a sick part no VM is restarted, nor goes where it would be as badly off; and a second copy
 * on a sick server is better than none. When the part is well again, nothing moves back.
 *
 * <p>What is in maintenance or sick is read from the view: a moment too early or too late moves a
 * VM for nothing or delays it, and never runs it twice.
 */
public final class Emptying {
    /**
     * After so many migrations in vain a VM gets a copy of its disks instead, or is restarted if
     * that is wanted; one that can have neither is migrated on and on. These are more than are held
     * against a VM that had a second copy just now.
     */
    public static final int TRIES = 5;

    private Emptying() {}

    /** Whether the VM is to be migrated, if any server can take it. */
    public static boolean migrates(Vm vm, RunRight right, ClusterView view) {
        return vm.isWanted()
                && vm.spec().level() != Level.SYSTEM
                && !vm.spec().isPinned()
                && leaves(vm, right.server(), view);
    }

    /** Whether the VM had better be on another server. */
    public static boolean leaves(Vm vm, ServerName server, ClusterView view) {
        return isToGo(vm, server, view)
                || (view.sick(server, vm.spec()).isPresent() && !isCovered(vm, server, view));
    }

    /** Whether somebody wants this server to be without the VM. */
    private static boolean isToGo(Vm vm, ServerName server, ClusterView view) {
        return view.isEmptied(server) || vm.isToLeave(server);
    }

    /**
     * Whether the VM follows its mirror if it can. To migrate it the mirror would be given up
     * first, and only the sick server would have the newest bytes.
     */
    private static boolean isCovered(Vm vm, ServerName server, ClusterView view) {
        return vm.mirror().isPresent()
                && (PairFit.isMirrorEnough(vm) || sickDisk(server, view).isPresent());
    }

    public static Optional<Component> sickDisk(ServerName server, ClusterView view) {
        return view.server(server)
                .flatMap(here -> here.sick(Kind.DISK).or(() -> here.sick(Kind.DRIVE)));
    }

    /**
     * Whether the VM is to be migrated, and a server looks able to take it. That may fail, and is
     * tried again then.
     */
    public static boolean passes(Vm vm, RunRight right, ClusterView view) {
        return migrates(vm, right, view)
                && vm.pursuit().failures() < TRIES
                && PairFit.mayTake(vm, PairPurpose.MIGRATION, right, view);
    }

    /**
     * Which of two replicas in lockstep goes on alone, if one of their servers is to be left. When
     * both are to be empty it is the primary, which then gets a second copy on a third server; if
     * no third one has room, the two stay. For a sick part only the primary gives way.
     */
    public static Optional<RunRight> stays(Lockstep s, ClusterView view) {
        boolean first = isToGo(s.vm(), s.primary().server(), view);
        boolean second = isToGo(s.vm(), s.secondary().server(), view);
        if (first && second) {
            return Optional.of(s.primary()).filter(_ -> hasThird(s, view));
        }
        if (first == second) {
            return Optional.of(s.secondary()).filter(_ -> isBetterOff(s, view));
        }
        return Optional.of(first ? s.secondary() : s.primary());
    }

    private static boolean isBetterOff(Lockstep s, ClusterView view) {
        var here = view.server(s.primary().server());
        var other = view.server(s.secondary().server());
        return view.disarming().isEmpty()
                && here.isPresent()
                && other.isPresent()
                && PairFit.isBetter(s.vm(), here.get(), other.get());
    }

    /**
     * Whether a third server has room that nobody else waits for. Two copies are not made one for
     * the hope of a place.
     */
    public static boolean hasThird(Lockstep s, ClusterView view) {
        return PairFit.candidates(s.vm(), PairPurpose.LOCKSTEP, view, s.primary(), List.of())
                .anyMatch(server ->
                        server.freeMiB()
                                >= PairFit.secondaryMiB(s.vm().spec(), PairPurpose.LOCKSTEP)
                                        + VmPriority.claimed(s.vm().spec(), server, view));
    }

    /**
     * Whether a second copy is being made where it may not stay. It is worth nothing yet, so it is
     * no loss.
     */
    public static boolean isInVain(Copying s, ClusterView view) {

        var here = view.server(s.primary().server());
        var other = view.server(s.secondary().server());
        return view.isEmptied(s.secondary().server())
                || (here.isPresent()
                        && other.isPresent()
                        && PairFit.tooSick(s.vm(), s.purpose(), here.get(), other.get())
                                .isPresent());
    }

    public static String why(Vm vm, RunRight leaving, ClusterView view) {
        var server = leaving.server();
        if (vm.isToLeave(server)) {
            return "migration requested to server " + vm.place().orElseThrow();
        }
        return view.isEmptied(server)
                ? why(server)
                : view.sick(server, vm.spec())
                        .map(part ->
                                "on server %s, %s".formatted(server, ServerExplanation.sick(part)))
                        .orElseGet(() -> "migrating away from server " + server);
    }

    public static String why(RunRight leaving) {
        return why(leaving.server());
    }

    public static String why(ServerName left) {
        return ServerExplanation.maintained(left);
    }

    /**
     * Why a VM that ended there had better start elsewhere; empty if nothing speaks against that
     * server, or no other one can take the VM.
     */
    public static Optional<String> shunned(Vm vm, RunRight last, ClusterView view) {
        var why =
                view.isEmptied(last.server())
                        ? Optional.of(ServerExplanation.maintained(last.server()))
                        : view.sick(last.server(), vm.spec()).map(ServerExplanation::sick);
        return why.filter(_ -> roomToMoveTo(vm, last, view).isPresent());
    }

    /**
     * A server with room that nobody else waits for: a VM that runs is not ended for the hope of a
     * place.
     */
    public static Optional<ServerView> roomToMoveTo(Vm vm, RunRight here, ClusterView view) {
        if (view.disarming().isPresent() || vm.spec().isPinned()) {
            return Optional.empty();
        }
        var spec = vm.spec();
        var left = view.server(here.server());
        return Candidates.sorted(spec, view)
                .filter(server -> !server.name().equals(here.server()))
                .filter(server ->
                        left.flatMap(it -> PairFit.tooSick(vm, PairPurpose.MIGRATION, it, server))
                                .isEmpty())
                .filter(server -> Candidates.hasNewest(vm, server.name()))
                .filter(server ->
                        Candidates.refusal(
                                        vm,
                                        spec.memoryMiB() + VmPriority.claimed(spec, server, view),
                                        server,
                                        List.of())
                                .isEmpty())
                .findFirst();
    }
}
