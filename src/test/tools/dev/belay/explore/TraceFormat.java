package dev.belay.explore;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.IncarnationState;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.WireNames;
import java.util.Optional;

/** Formats inputs and states concisely for traces and scenario logs. */
final class TraceFormat {
    private TraceFormat() {}

    static String describe(Object value) {
        var name = value.getClass().getSimpleName();
        return switch (value) {
            case IncarnationInput.Admitted(var incarnation) -> name + " " + incarnation;
            case IncarnationInput.CleanUp(var upTo, _) -> name + " " + upTo;
            case IncarnationInput.LeaseRefused(var incarnation) -> name + " " + incarnation;
            case ReplicaInput.CommandReceived(var command) ->
                    commandName(command) + " " + command.replicaId().epoch();
            case ReplicaInput input -> name + " " + input.replicaId().epoch();
            case VmInput.ReplicaGone(var replicaId, var cause, _) ->
                    name + " " + replicaId.epoch() + " " + cause;
            case VmInput.ReplicaStarted(var replicaId, _, _) -> name + " " + replicaId.epoch();
            case VmInput.ReplicaStartFailed(var replicaId, var reason, _, _) ->
                    name + " " + replicaId.epoch() + " (" + reason + ")";
            case VmInput.ReplicaSeen(var replicaId) -> name + " " + replicaId;
            case VmInput.GuestPanicked(var replicaId) -> name + " " + replicaId.epoch();
            case VmInput.DiskFailed(var replicaId, var disk, _) ->
                    name + " " + replicaId.epoch() + " " + disk;
            case VmInput.SecondaryReady(var replicaId, _) -> name + " " + replicaId.epoch();
            case VmInput.SyncCompleted(_, var secondary, _) -> name + " " + secondary.epoch();
            case VmInput.SyncConfirmed(_, var secondary) -> name + " " + secondary.epoch();
            case VmInput.ConversionReport report -> name + " " + report.conversion();
            case VmInput.SyncFailed(_, var secondary, var reason, _) ->
                    name + " " + secondary.epoch() + " (" + reason + ")";
            case VmInput.PeerLost(var replicaId, var peer, _) ->
                    name + " " + replicaId.epoch() + " of " + peer.epoch();
            case VmInput.ReplicaHung(var replicaId, _) -> name + " " + replicaId.epoch();
            case VmInput.SoloStarted(var winner, var loser, _) ->
                    name + " " + winner.epoch() + " without " + loser.epoch();
            case VmInput.CopyChecked(var replicaId, _, var check) ->
                    name + " " + replicaId.epoch() + " " + check.verdict();
            case VmInput.Reserved(var server, _, var epoch) -> name + " " + epoch + " on " + server;
            case VmInput.ReservationRefused(var server, var epoch, var reason, _) ->
                    name + " " + epoch + " by " + server + " (" + reason + ")";
            case VmInput.DeadlineExtensionExpired(var peer) -> name + " " + peer.epoch();
            case VmInput.ServerLost(var server, var incarnation, _) ->
                    name + " " + server + incarnation;
            case VmInput.FenceProved(var server, var incarnation, var proof) ->
                    name + " " + server + incarnation + " by " + WireNames.of(proof.kind());
            case ServerInput.Join(_, _, var heldIncarnation, var cleanedUp, _, _) ->
                    name + " " + heldIncarnation + (cleanedUp ? " clean" : "");
            case ServerInput.Lost lost ->
                    name + " " + lost.unreachableServerCount() + " of " + lost.totalServerCount();
            case ServerInput.FenceAgentFinished(_, var poweredOff, _) ->
                    name + (poweredOff ? " off" : " failed");
            default -> name;
        };
    }

    private static String commandName(VmAction.ReplicaCommand command) {
        return switch (command) {
            case VmAction.StartReplica _, VmAction.PrepareSecondary _ -> "Start";
            case VmAction.StopReplica _ -> "Stop";
            default -> command.getClass().getSimpleName();
        };
    }

    static String describeTransition(Object before, Object after) {
        return describeState(before) + " -> " + describeState(after);
    }

    static String describeState(Object state) {
        var name = state.getClass().getSimpleName();
        return switch (state) {
            case VmState vm ->
                    name
                            + describePlacement(ReplicaIds.current(vm))
                            + describePlacement(ReplicaIds.secondary(vm))
                            + describeCandidate(vm)
                            + describeMirrorStep(vm);
            case ServerState.Live live -> name + " " + live.server().incarnation();
            case ServerState.Suspect suspect -> name + " " + suspect.server().incarnation();
            case ServerState.Fencing fencing -> name + " " + fencing.server().incarnation();
            case ServerState.Fenced(var server, var proof, _, _) ->
                    name + " " + server.incarnation() + " by " + WireNames.of(proof.kind());
            case IncarnationState.Joining(var heldIncarnation, var cleanedUp) ->
                    name + " " + heldIncarnation + (cleanedUp ? " clean" : "");
            case IncarnationState incarnationState ->
                    name + " " + incarnationState.lastIncarnation();
            case ReplicaState.Starting(var replicaId, _) ->
                    name + " " + replicaId.vm() + " " + replicaId.epoch();
            case ReplicaState.Running(var replicaId, _, var problem, var role) ->
                    name
                            + " "
                            + replicaId.vm()
                            + " "
                            + replicaId.epoch()
                            + describeRole(role)
                            + (problem.isPresent() ? " in trouble" : "");
            case ReplicaState.Stopping(var replicaId, _, _, _) ->
                    name + " " + replicaId.vm() + " " + replicaId.epoch();
            case ReplicaState.CleaningUp(var replicaId, _, _) ->
                    name + " " + replicaId.vm() + " " + replicaId.epoch();
            case ReplicaState.Terminated(var replicaId, _) ->
                    name + " " + replicaId.vm() + " " + replicaId.epoch();
            default -> name;
        };
    }

    private static String describePlacement(Optional<ReplicaId> replicaId) {
        return replicaId
                .map(r -> " " + r.epoch() + " on " + r.server() + r.incarnation())
                .orElse("");
    }

    private static String describeCandidate(VmState state) {
        return switch (state) {
            case VmState.Placing placing -> " on " + placing.candidate();
            case VmState.Pairing pairing -> " with " + pairing.candidate();
            default -> "";
        };
    }

    /** Describes the replica's relation to its peer. */
    private static String describeRole(ReplicaState.PairRole role) {
        return switch (role) {
            case ReplicaState.Alone _ -> "";
            case ReplicaState.Syncing(var secondary, _) -> " syncs " + secondary.epoch();
            case ReplicaState.Primary(var secondary) -> " leads " + secondary.epoch();
            case ReplicaState.Secondary(var primary, _) -> " follows " + primary.epoch();
            case ReplicaState.BorrowingDisks(var diskLender, _, _) ->
                    " borrows from " + diskLender.epoch();
            case ReplicaState.MigratingToDiskLender(var diskLender, _) ->
                    " goes to " + diskLender.epoch();
            case ReplicaState.GoingSolo(var loser, _, _) -> " leaves " + loser.epoch();
        };
    }

    private static String describeMirrorStep(VmState state) {
        return state instanceof VmState.Syncing syncing
                ? syncing.mirrorStep()
                        .map(step -> ", %s for %s".formatted(step, syncing.purpose()))
                        .orElse("")
                : "";
    }
}
