package dev.belay.decision.membership;

import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Incarnation;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides which events turn the log of a cluster that lost its quorum into the log of a recovered
 * cluster (safety rule 36). They are valid only once no server runs any VM.
 */
public final class RecoveryEvents {
    private static final String REASON = "the cluster was recovered";

    private RecoveryEvents() {}

    /**
     * Returns the events that leave a VM stopped. A pending deletion or revert is canceled, because
     * the disks that it would give up may now be the only ones.
     */
    public static List<VmEvent> stopVm(VmState.Present state, Instant at) {
        var vm = state.vm();
        var events = new ArrayList<VmEvent>();
        if (vm.isMeantToRun() || vm.deleting() || vm.intent().revert().isPresent()) {
            events.add(new VmEvent.DesiredStateChanged(at, DesiredState.STOPPED, false));
        }
        var current = ReplicaIds.current(state);
        if (current.isPresent() && mayHaveUnrecordedWrites(state)) {
            events.add(new VmEvent.ReplicaEnded(at, current.get(), REASON, false));
        }
        if (!(state instanceof VmState.Stopped)) {
            events.add(new VmEvent.VmStopped(at));
        }
        vm.mirror()
                .ifPresent(mirror -> {
                    events.add(new VmEvent.MirrorEnded(at, current.orElse(mirror), mirror, REASON));
                    events.add(new VmEvent.LoserEnded(at, mirror, REASON));
                });
        vm.terminatingReplicas()
                .forEach(replica -> events.add(new VmEvent.LoserEnded(at, replica, REASON)));
        vm.failover().ifPresent(failover -> events.add(new VmEvent.FailoverEnded(at, failover)));
        return events;
    }

    /** A guest may have run although its start was never confirmed (safety rule 20). */
    private static boolean mayHaveUnrecordedWrites(VmState.Present state) {
        return state instanceof VmState.Starting
                || state instanceof VmState.Stopping
                || state.vm().upToDateServers().isEmpty();
    }

    /** Returns the events that fence a server that the operator has confirmed to be off. */
    public static List<ServerEvent> fenceLostServer(ServerState state, Instant at) {
        return fence(
                state,
                new FencingProof(FencingProof.Kind.OPERATOR, "confirmed off when " + REASON, at));
    }

    /**
     * Returns the events that end the survivor's incarnation and make it available for VMs.
     *
     * @param local the incarnation that the survivor has on its disk. The log may lack it, and a
     *     server ignores a cluster that knows only its earlier incarnations.
     */
    public static List<ServerEvent> resetSurvivor(
            ServerState state, ServerState.Server local, Instant at) {
        var events = new ArrayList<ServerEvent>();
        var logged = Incarnation.NONE;
        if (state instanceof ServerState.Registered registered) {
            logged = registered.server().incarnation();
            if (registered.maintenance().isPresent()) {
                events.add(new ServerEvent.MaintenanceEnded(at));
            }
            if (registered.failures().quarantined()) {
                events.add(new ServerEvent.QuarantineEnded(at, REASON));
            }
        }
        var latest = state;
        if (local.incarnation().isAfter(logged)) {
            events.add(new ServerEvent.ServerAdmitted(at, local));
            latest = ServerEventApplier.apply(state, events.getLast());
        }
        events.addAll(
                fence(
                        latest,
                        new FencingProof(
                                FencingProof.Kind.VMS_TERMINATED,
                                "its VMs were stopped when " + REASON,
                                at)));
        return events;
    }

    private static List<ServerEvent> fence(ServerState state, FencingProof proof) {
        if (!(state instanceof ServerState.Registered registered)) {
            return List.of();
        }
        var server = registered.server();
        var proved = new ServerEvent.FencingProved(proof.at(), server.incarnation(), proof);
        return ServerState.asLive(state).isEmpty()
                ? List.of(proved)
                : List.of(
                        new ServerEvent.FencingBegan(
                                proof.at(), server.name(), server.incarnation(), List.of()),
                        proved);
    }
}
