package dev.belay.decision.vm.fit;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.model.ProtectionLevel;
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
public final class EvacuationPolicy {
    /**
     * After so many migrations in vain a VM gets a copy of its disks instead, or is restarted if
     * that is wanted; one that can have neither is migrated on and on. These are more than are held
     * against a VM that had a second copy just now.
     */
    public static final int MAX_MIGRATION_ATTEMPTS = 5;

    private EvacuationPolicy() {}

    /** Whether the VM is to be migrated, if any server can take it. */
    public static boolean shouldMigrate(Vm vm, RunRight runRight, ClusterView view) {
        return vm.shouldRun()
                && vm.spec().level() != ProtectionLevel.SYSTEM
                && !vm.spec().isPinned()
                && shouldLeave(vm, runRight.server(), view);
    }

    /** Whether the VM had better be on another server. */
    public static boolean shouldLeave(Vm vm, ServerName server, ClusterView view) {
        return isDepartureRequested(vm, server, view)
                || (view.worstUnhealthyComponent(server, vm.spec()).isPresent() && !isProtectedByMirror(vm, server, view));
    }

    /** Whether somebody wants this server to be without the VM. */
    private static boolean isDepartureRequested(Vm vm, ServerName server, ClusterView view) {
        return view.isInMaintenance(server) || vm.shouldMigrateFrom(server);
    }

    /**
     * Whether the VM follows its mirror if it can. To migrate it the mirror would be given up
     * first, and only the sick server would have the newest bytes.
     */
    private static boolean isProtectedByMirror(Vm vm, ServerName server, ClusterView view) {
        return vm.mirror().isPresent()
                && (PairEligibility.areAllDisksMirrored(vm) || unhealthyDisk(server, view).isPresent());
    }

    public static Optional<Component> unhealthyDisk(ServerName server, ClusterView view) {
        return view.server(server)
                .flatMap(serverView -> serverView.worstUnhealthyComponent(Kind.DISK).or(() -> serverView.worstUnhealthyComponent(Kind.DRIVE)));
    }

    /**
     * Whether the VM is to be migrated, and a server looks able to take it. That may fail, and is
     * tried again then.
     */
    public static boolean isReadyToMigrate(Vm vm, RunRight runRight, ClusterView view) {
        return shouldMigrate(vm, runRight, view)
                && vm.secondarySearch().failures() < MAX_MIGRATION_ATTEMPTS
                && PairEligibility.hasCandidate(vm, PairPurpose.MIGRATION, runRight, view);
    }

    /**
     * Which of two replicas in lockstep goes on alone, if one of their servers is to be left. When
     * both are to be empty it is the primary, which then gets a second copy on a third server; if
     * no third one has room, the two stay. For a sick part only the primary gives way.
     */
    public static Optional<RunRight> survivingReplica(Lockstep state, ClusterView view) {
        boolean primaryMustLeave = isDepartureRequested(state.vm(), state.primary().server(), view);
        boolean secondaryMustLeave = isDepartureRequested(state.vm(), state.secondary().server(), view);
        if (primaryMustLeave && secondaryMustLeave) {
            return Optional.of(state.primary()).filter(_ -> hasThirdServerWithCapacity(state, view));
        }
        if (primaryMustLeave == secondaryMustLeave) {
            return Optional.of(state.secondary()).filter(_ -> isSecondaryHealthier(state, view));
        }
        return Optional.of(primaryMustLeave ? state.secondary() : state.primary());
    }

    private static boolean isSecondaryHealthier(Lockstep state, ClusterView view) {
        var primaryServer = view.server(state.primary().server());
        var secondaryServer = view.server(state.secondary().server());
        return view.disarmPeriod().isEmpty()
                && primaryServer.isPresent()
                && secondaryServer.isPresent()
                && PairEligibility.isTargetHealthier(state.vm(), primaryServer.get(), secondaryServer.get());
    }

    /**
     * Whether a third server has room that nobody else waits for. Two copies are not made one for
     * the hope of a place.
     */
    public static boolean hasThirdServerWithCapacity(Lockstep state, ClusterView view) {
        return PairEligibility.candidates(state.vm(), PairPurpose.LOCKSTEP, view, state.primary(), List.of())
                .anyMatch(server ->
                        server.freeMiB()
                                >= PairEligibility.secondaryMiB(state.vm().spec(), PairPurpose.LOCKSTEP)
                                        + VmPriority.claimedMiB(state.vm().spec(), server, view));
    }

    /**
     * Whether a second copy is being made where it may not stay. It is worth nothing yet, so it is
     * no loss.
     */
    public static boolean isSyncTargetUnsuitable(Syncing state, ClusterView view) {

        var primaryServer = view.server(state.primary().server());
        var secondaryServer = view.server(state.secondary().server());
        return view.isInMaintenance(state.secondary().server())
                || (primaryServer.isPresent()
                        && secondaryServer.isPresent()
                        && PairEligibility.healthRefusal(state.vm(), state.purpose(), primaryServer.get(), secondaryServer.get())
                                .isPresent());
    }

    public static String departureReason(Vm vm, RunRight replica, ClusterView view) {
        var server = replica.server();
        if (vm.shouldMigrateFrom(server)) {
            return "migration requested to server " + vm.migrationTarget().orElseThrow();
        }
        return view.isInMaintenance(server)
                ? departureReason(server)
                : view.worstUnhealthyComponent(server, vm.spec())
                        .map(component ->
                                "on server %s, %s".formatted(server, ServerExplanation.unhealthyReason(component)))
                        .orElseGet(() -> "migrating away from server " + server);
    }

    public static String departureReason(RunRight replica) {
        return departureReason(replica.server());
    }

    public static String departureReason(ServerName server) {
        return ServerExplanation.maintenanceReason(server);
    }

    /**
     * Why a VM that ended there had better start elsewhere; empty if nothing speaks against that
     * server, or no other one can take the VM.
     */
    public static Optional<String> reasonToRestartElsewhere(Vm vm, RunRight lastRunRight, ClusterView view) {
        var reason =
                view.isInMaintenance(lastRunRight.server())
                        ? Optional.of(ServerExplanation.maintenanceReason(lastRunRight.server()))
                        : view.worstUnhealthyComponent(lastRunRight.server(), vm.spec()).map(ServerExplanation::unhealthyReason);
        return reason.filter(_ -> findRestartTarget(vm, lastRunRight, view).isPresent());
    }

    /**
     * A server with room that nobody else waits for: a VM that runs is not ended for the hope of a
     * place.
     */
    public static Optional<ServerView> findRestartTarget(Vm vm, RunRight runRight, ClusterView view) {
        if (view.disarmPeriod().isPresent() || vm.spec().isPinned()) {
            return Optional.empty();
        }
        var spec = vm.spec();
        var currentServer = view.server(runRight.server());
        return ServerEligibility.rankServers(spec, view)
                .filter(server -> !server.name().equals(runRight.server()))
                .filter(server ->
                        currentServer.flatMap(source -> PairEligibility.healthRefusal(vm, PairPurpose.MIGRATION, source, server))
                                .isEmpty())
                .filter(server -> ServerEligibility.hasUpToDateDisks(vm, server.name()))
                .filter(server ->
                        ServerEligibility.refusal(
                                        vm,
                                        spec.memoryMiB() + VmPriority.claimedMiB(spec, server, view),
                                        server,
                                        List.of())
                                .isEmpty())
                .findFirst();
    }
}
