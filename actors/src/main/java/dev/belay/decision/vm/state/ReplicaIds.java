package dev.belay.decision.vm.state;

import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState.Absent;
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
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds a VM's replicas (its processes, one per server) in a {@link VmState}, and checks whether a
 * {@link VmInput} shows that a replica has terminated or is lost. A fencing proof is evidence that
 * a failed server no longer runs any VMs.
 */
public final class ReplicaIds {
    private ReplicaIds() {}

    /** Returns the ID of the replica that may currently be running the guest. */
    public static Optional<ReplicaId> current(VmState state) {
        return switch (state) {
            case Absent _, Stopped _, Waiting _, Placing _, BackingOff _ -> Optional.empty();
            case Starting s -> Optional.of(s.replicaId());
            case Running s -> Optional.of(s.replicaId());
            case Pairing s -> Optional.of(s.replicaId());
            case Syncing s -> Optional.of(s.primary());
            case Lockstep s -> Optional.of(s.primary());
            case GoingSolo s -> Optional.of(s.winner());
            case Stopping s -> Optional.of(s.replicaId());
            case FailingOver s -> Optional.of(s.lostReplica());
        };
    }

    /** Returns the replica ID of the VM's lockstep secondary or disk mirror. */
    public static Optional<ReplicaId> secondary(VmState state) {
        return switch (state) {
            case Syncing s -> Optional.of(s.secondary());
            case Lockstep s -> Optional.of(s.secondary());
            case Running s -> s.vm().mirror();
            case Stopping s -> s.vm().mirror();
            case Absent _,
                    Stopped _,
                    Waiting _,
                    Placing _,
                    Starting _,
                    Pairing _,
                    GoingSolo _,
                    FailingOver _,
                    BackingOff _ ->
                    Optional.empty();
        };
    }

    /** Returns the replicas that should exist. There are three while a mirror is replaced. */
    public static List<ReplicaId> all(VmState state) {
        var mirror =
                state instanceof Present s && !(s instanceof FailingOver)
                        ? s.vm().mirror()
                        : Optional.<ReplicaId>empty();
        return Stream.of(current(state), secondary(state), mirror)
                .flatMap(Optional::stream)
                .distinct()
                .toList();
    }

    /** Returns the replicas whose end the VM must learn of, by a report or a fencing proof. */
    public static List<ReplicaId> unfinished(Present state) {
        return Stream.concat(all(state).stream(), state.vm().terminatingReplicas().stream())
                .toList();
    }

    /** Returns the servers that the VM still expects to hear from, or to be fenced. */
    public static Stream<ServerName> awaitedServers(Present state) {
        var last =
                state instanceof BackingOff s ? List.of(s.lastReplicaId()) : List.<ReplicaId>of();
        return Stream.of(unfinished(state), state.vm().mirror().stream().toList(), last)
                .flatMap(List::stream)
                .map(ReplicaId::server);
    }

    /**
     * Returns whether the replica or mirror belongs to a running VM and is not being terminated.
     */
    public static boolean isInService(Present state, ReplicaId replica) {
        return !(state instanceof Stopping || state instanceof FailingOver)
                && all(state).contains(replica);
    }

    /** A running VM's two replicas. The peer is a mirror or a lockstep secondary. */
    public record Pair(ReplicaId primary, ReplicaId peer) {}

    /** Returns the VM's replicas if every write reaches both of their disk copies. */
    public static Optional<Pair> syncedPair(VmState state) {
        return switch (state) {
            case Lockstep s when s.spec().isMirrored() ->
                    Optional.of(new Pair(s.primary(), s.secondary()));
            case Running s when s.vm().diskLender().isEmpty() ->
                    s.vm().mirror().map(mirror -> new Pair(s.replicaId(), mirror));
            default -> Optional.empty();
        };
    }

    public static boolean isHostedBy(
            ReplicaId replicaId, ServerName server, Incarnation incarnation) {
        return replicaId.server().equals(server) && replicaId.incarnation().equals(incarnation);
    }

    /**
     * Returns whether the fencing proof applies to the replica. A proof for one incarnation
     * (generation) of a server also covers all older incarnations.
     */
    public static boolean proofCovers(VmInput.FenceProved fenceProved, ReplicaId replicaId) {
        return fenceProved.server().equals(replicaId.server())
                && !replicaId.incarnation().isAfter(fenceProved.incarnation());
    }

    public static boolean isDownOrFailingOver(Present state) {
        return current(state).isEmpty() || state instanceof VmState.FailingOver;
    }

    /**
     * Returns whether a replica may be running despite the proof. A lease expiry is not enough
     * while another replica of the VM is terminating, because lockstep peers can keep each other
     * running without a lease (safety rule 14). It is also not enough if only the replica's server
     * has up-to-date disks, because the replica then needs no lease (safety rule 34), or if its
     * queued writes could still reach a shared disk (safety rule 21).
     */
    public static boolean mayRunDespiteProof(Vm vm, ReplicaId replica, FencingProof proof) {
        return proof.kind() == FencingProof.Kind.LEASE
                && (!vm.terminatingReplicas().isEmpty()
                        || vm.hasUpToDateDisksOnlyOn(replica.server())
                        || LateWrites.arePossible(vm));
    }

    public static boolean reportsServerLoss(VmInput input, ReplicaId replicaId) {
        return switch (input) {
            case VmInput.ServerLost(var server, var incarnation, _) ->
                    isHostedBy(replicaId, server, incarnation);
            case VmInput.FenceProved fenceProved -> proofCovers(fenceProved, replicaId);
            default -> false;
        };
    }

    /**
     * Returns whether the input proves that the replica has terminated. Lease expiry does not
     * count, because a lockstep peer can keep a replica running without a lease.
     */
    public static boolean provesTermination(VmInput input, ReplicaId replicaId) {
        return switch (input) {
            case VmInput.ReplicaGone(var terminated, _, _) -> terminated.equals(replicaId);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(replicaId);
            // A server terminates a VM's older replicas before it starts a newer replica.
            case VmInput.ReplicaStarted(var newer, _, _) ->
                    isHostedBy(replicaId, newer.server(), newer.incarnation())
                            && newer.epoch().isAfter(replicaId.epoch());
            case VmInput.FenceProved fenceProved ->
                    proofCovers(fenceProved, replicaId)
                            && fenceProved.proof().kind() != FencingProof.Kind.LEASE;
            default -> false;
        };
    }

    /**
     * Returns whether the input proves that the replica has terminated or that its server is lost.
     * This check is weaker than {@link #provesTermination}, but suffices if the replica has no
     * lockstep peer to keep it running.
     */
    public static boolean isTerminatedOrLost(VmInput input, ReplicaId replicaId) {
        return provesTermination(input, replicaId) || reportsServerLoss(input, replicaId);
    }
}
