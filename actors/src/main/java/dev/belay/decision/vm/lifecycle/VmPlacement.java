package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Failover;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Chooses a server for a VM that is not running anywhere. */
final class VmPlacement {
    private VmPlacement() {}

    static VmDecisionBuilder placeOrStop(
            VmDecisionBuilder builder, List<PlacementRefusal> priorRefusals) {
        return advanceToDesiredState(builder, priorRefusals, false);
    }

    /**
     * Places the VM, or finishes stopping it.
     *
     * @param priorRefusals servers that have refused and are skipped for now
     * @param placeImmediately true to neither wait for the VM's dependencies nor leave memory for
     *     higher-priority VMs
     */
    static VmDecisionBuilder advanceToDesiredState(
            VmDecisionBuilder builder,
            List<PlacementRefusal> priorRefusals,
            boolean placeImmediately) {
        PendingChanges.applyIfDue(builder);
        var vm = builder.vm();
        if (vm.deleting() || vm.desired() == DesiredState.STOPPED) {
            return finishStop(builder);
        }
        var view = builder.view();
        if (!placeImmediately
                && priorRefusals.isEmpty()
                && builder.state() instanceof Waiting
                && !StartOrder.pendingDependencies(vm.spec(), view).isEmpty()) {
            return builder;
        }
        // A lost copy comes last, but is checked again: its disk may merely not have been mounted.
        var candidate =
                Stream.of(CopyVerdict.values())
                        .flatMap(verdict ->
                                findCandidate(vm, view, verdict, priorRefusals, placeImmediately)
                                        .stream())
                        .findFirst();
        if (candidate.isPresent()) {
            var server = candidate.get().name();
            return builder.addFailoverStep(
                            "selected %s to run the VM%s"
                                    .formatted(server, selectionCaveat(vm.spec(), candidate.get())))
                    .addEvent(new VmEvent.PlacementTried(builder.at(), server, priorRefusals))
                    .addAction(
                            new VmAction.Reserve(server, vm.epoch().next(), vm.spec().memoryMiB()));
        }
        var refusals =
                view.servers().stream()
                        .sorted(Comparator.comparing(server -> server.name().value()))
                        .flatMap(server ->
                                findRefusal(vm, view, server, priorRefusals, placeImmediately)
                                        .stream())
                        .toList();
        boolean isAlreadyRecorded =
                builder.state() instanceof Waiting waiting && waiting.refusals().equals(refusals);
        if (!isAlreadyRecorded) {
            builder.addEvent(new VmEvent.NoServerFound(builder.at(), refusals));
        }
        return priorRefusals.isEmpty() && isAlreadyRecorded
                ? builder
                : builder.addAction(new VmAction.ScheduleBackOffEnd(retryDelay(vm), vm.epoch()));
    }

    static boolean hasBetterCopy(Vm vm, ServerName server) {
        var health = vm.copyHealth();
        return vm.upToDateServers().stream()
                .anyMatch(other -> health.rankOf(server).isWorseThan(health.rankOf(other)));
    }

    /** Returns the best server whose copy of the disks has this verdict (safety rule 47). */
    private static Optional<ServerView> findCandidate(
            Vm vm,
            ClusterView view,
            CopyVerdict verdict,
            List<PlacementRefusal> priorRefusals,
            boolean placeImmediately) {
        var servers =
                ServerEligibility.rankServers(vm.spec(), view)
                        .filter(server -> vm.copyHealth().rankOf(server.name()) == verdict)
                        .toList();
        return servers.stream()
                .filter(server ->
                        findRefusal(vm, view, server, priorRefusals, placeImmediately).isEmpty())
                .findFirst()
                .or(() -> quarantinedFallback(vm, view, servers, priorRefusals, placeImmediately));
    }

    private static String selectionCaveat(VmSpec spec, ServerView server) {
        return server.quarantined()
                ? " although it is quarantined (no other server is available)"
                : server.worstUnhealthyComponent(spec)
                        .or(server::lostRedundancy)
                        .map(component ->
                                " although %s (no healthier server is available)"
                                        .formatted(ServerExplanation.unhealthyReason(component)))
                        .orElse("");
    }

    /**
     * Falls back to a server that is quarantined after repeated failures. There is no fallback
     * while another eligible server is suspect (unresponsive but not yet fenced), because that
     * server may return shortly.
     */
    private static Optional<ServerView> quarantinedFallback(
            Vm vm,
            ClusterView view,
            List<ServerView> rankedServers,
            List<PlacementRefusal> priorRefusals,
            boolean placeImmediately) {
        boolean hasSuspectCandidate =
                view.servers().stream()
                        .filter(server -> server.suspect() && !server.quarantined())
                        .filter(server -> ServerEligibility.hasUpToDateDisks(vm, server.name()))
                        .anyMatch(server -> vm.spec().placement().allows(server.name()));
        return hasSuspectCandidate
                ? Optional.empty()
                : rankedServers.stream()
                        .filter(ServerView::quarantined)
                        .filter(serverView ->
                                findRefusal(
                                                vm,
                                                view,
                                                serverView.withoutQuarantine(),
                                                priorRefusals,
                                                placeImmediately)
                                        .isEmpty())
                        .findFirst();
    }

    /**
     * Marks the VM as stopped or deleted, and applies any pending snapshot revert. The caller must
     * ensure that the VM is no longer running.
     */
    static VmDecisionBuilder finishStop(VmDecisionBuilder builder) {
        var context = builder.context();
        builder.vm()
                .failover()
                .ifPresent(failover ->
                        builder.addEvent(
                                new VmEvent.FailoverEnded(
                                        context.at(),
                                        failover.withAddedSteps(
                                                List.of(
                                                        new Failover.Step(
                                                                context.at(),
                                                                context.node(),
                                                                "stop requested, so the VM will not restart",
                                                                -1))))));
        // Wait for the VM's leftover processes on other servers to stop, so that deletion leaves
        // nothing behind.
        if (builder.vm().deleting() && !builder.vm().terminatingReplicas().isEmpty()) {
            return builder.state() instanceof Stopped
                    ? builder
                    : builder.addEvent(new VmEvent.VmStopped(context.at()));
        }
        if (builder.vm().deleting()) {
            return builder.addEvent(new VmEvent.VmDeleted(context.at(), builder.vm().epoch()));
        }
        builder.addEvent(new VmEvent.VmStopped(context.at()));
        PendingChanges.applyAfterStop(builder);
        var revert = builder.vm().intent().revert();
        revert.ifPresent(_ -> builder.addEvent(new VmEvent.VmReverted(context.at())));
        return revert.filter(Vm.Revert::startAfterRevert).isPresent()
                ? placeOrStop(
                        builder.addEvent(
                                new VmEvent.DesiredStateChanged(
                                        context.at(), DesiredState.RUNNING, false)),
                        List.of())
                : builder;
    }

    /**
     * Permits a server to start the VM. A VM that is not running can get this permission in no
     * other way (safety rule 1). The journal rejects the grant if the server has been fenced in the
     * meantime (safety rule 3).
     */
    static VmDecisionBuilder grantStart(VmDecisionBuilder builder, ReplicaId replicaId) {
        var obstacle =
                SiteRights.obstacle(builder.vm(), replicaId.server(), replicaId.incarnation());
        if (obstacle.isPresent()) {
            return placeOrStop(
                    builder.addAction(new VmAction.Release(replicaId.server(), replicaId.epoch())),
                    List.of(new PlacementRefusal(replicaId.server(), obstacle.get(), false)));
        }
        return builder.addFailoverStep(
                        "authorized %s to start the VM (epoch %s)"
                                .formatted(replicaId.server(), replicaId.epoch()))
                .addEvent(new VmEvent.StartGranted(builder.at(), replicaId))
                .addAction(VmActions.start(builder.vm(), replicaId));
    }

    /** Backs off exponentially, to avoid flooding the journal if the VM cannot start anywhere. */
    static Duration retryDelay(Vm vm) {
        return Duration.ofSeconds(Math.min(60, 2L << Math.min(5, vm.consecutiveFailures())));
    }

    private static Optional<PlacementRefusal> findRefusal(
            Vm vm,
            ClusterView view,
            ServerView server,
            List<PlacementRefusal> priorRefusals,
            boolean placeImmediately) {
        return ServerEligibility.outdatedDisksRefusal(vm, server)
                .or(() ->
                        ServerEligibility.findRefusal(
                                vm, vm.spec().memoryMiB(), server, priorRefusals))
                .or(() ->
                        SiteRights.obstacle(vm, server.name(), server.incarnation())
                                .map(reason -> new PlacementRefusal(server.name(), reason, false)))
                .or(() -> ServerEligibility.refusalIfFailoverDisarmed(vm, view, server.name()))
                .or(() ->
                        VmPriority.priorityRefusal(
                                vm.spec(),
                                vm.spec().memoryMiB(),
                                server,
                                placeImmediately ? view.withOnlyStartOrderClaims() : view));
    }
}
