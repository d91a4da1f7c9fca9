package dev.belay.decision.replica;

import dev.belay.decision.RefusalReason;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand.Convert;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.decision.replica.ReplicaCommand.PersistEpochFloor;
import dev.belay.decision.replica.ReplicaState.Primary;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Secondary;
import dev.belay.decision.replica.ReplicaState.Syncing;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import java.util.Optional;

/**
 * A replica's part in the conversion of a mirror (safety rule 53). Both replicas outlive many
 * conversions, so each has an epoch of its own, which raises the epoch floor. A delayed command
 * therefore never undoes a later conversion, even across a restart of the node process.
 */
final class ReplicaConversion {
    private ReplicaConversion() {}

    static boolean isInProgress(ReplicaState state) {
        return state.conversion().filter(conversion -> conversion.outcome().isEmpty()).isPresent();
    }

    /** Returns whether a delayed command from the mirror's first sync would remove a QEMU. */
    static boolean isReceivingGuest(ReplicaState state) {
        return isInProgress(state)
                || preparedAddress(state).filter(address -> !address.isMirror()).isPresent();
    }

    private static Optional<PairAddress> preparedAddress(ReplicaState state) {
        return state.conversion()
                .flatMap(ReplicaState.Conversion::outcome)
                .filter(VmInput.ConversionPrepared.class::isInstance)
                .map(outcome -> ((VmInput.ConversionPrepared) outcome).address());
    }

    static Transition<ReplicaState, ReplicaCommand> onCommand(
            ReplicaState state, Running running, VmAction.ConversionCommand step) {
        var id = step.conversion();
        if (state.epochFloor().isAfter(id) || !suitsRole(running, step)) {
            return Transition.of(state);
        }
        var known = state.conversion().filter(conversion -> conversion.id().equals(id));
        if (step instanceof VmAction.ConfirmConversion(var mirror, var primary, _)
                && id.equals(mirror.epoch())) {
            // A new mirror confirms its first sync. Its heartbeats begin in the next conversion.
            return running.role() instanceof Secondary secondary
                            && secondary.primary().equals(primary)
                    ? Transition.of(state, new ReplicaCommand.AwaitSync(mirror, primary, false))
                    : Transition.of(state);
        }
        if (step instanceof VmAction.ConfirmConversion) {
            return known.isPresent() && preparedAddress(state).isPresent()
                    ? Transition.of(state, new Convert(step))
                    : Transition.of(state);
        }
        if (known.isPresent()) {
            return known.get()
                    .outcome()
                    .map(outcome ->
                            Transition.<ReplicaState, ReplicaCommand>of(
                                    state, new NotifyEntity(outcome)))
                    .orElseGet(() -> Transition.of(state));
        }
        if (!id.isAfter(state.epochFloor()) && !isRepeatable(step)) {
            return Transition.of(
                    state,
                    new NotifyEntity(
                            new VmInput.ConversionFailed(
                                    id,
                                    running.replicaId(),
                                    "the node process on %s has restarted"
                                            .formatted(running.replicaId().server()),
                                    RefusalReason.Kind.OTHER)));
        }
        var next =
                state.withEpochFloorAtLeast(id)
                        .withPhase(onStepBeginning(running, step))
                        .withConversion(id, Optional.empty());
        return Transition.of(next, new PersistEpochFloor(id), new Convert(step));
    }

    /** A replica that leaves its pair, or borrows disks, takes no further part. */
    private static boolean suitsRole(Running running, VmAction.ConversionCommand step) {
        return switch (running.role()) {
            case Primary _, Secondary _ -> true;
            // After a node restart, a primary has this role even if its sync has completed.
            case Syncing syncing ->
                    !syncing.inProgress() && !(step instanceof VmAction.ConfirmConversion);
            default -> false;
        };
    }

    /** Only the steps toward a plain mirror can begin from any intermediate state. */
    private static boolean isRepeatable(VmAction.ConversionCommand step) {
        return switch (step) {
            case VmAction.PrepareConversion prepare -> prepare.purpose() == PairPurpose.MIRROR;
            case VmAction.StartConversion start ->
                    start.address().isMirror() && !start.copiesToNewMirror();
            case VmAction.ConfirmConversion _ -> true;
        };
    }

    /**
     * Takes the new role at once, because the cluster log has it already. Problems with the old
     * pair are void if the roles swap or the mirror is replaced.
     */
    private static Running onStepBeginning(Running running, VmAction.ConversionCommand step) {
        var role =
                switch (step) {
                    case VmAction.PrepareConversion prepare ->
                            new Secondary(prepare.primary(), Optional.empty());
                    case VmAction.StartConversion start when !start.copiesToNewMirror() ->
                            new Primary(start.peer());
                    default -> running.role();
                };
        boolean isSamePair =
                (role instanceof Secondary) == (running.role() instanceof Secondary)
                        && ReplicaPairing.peerOf(role)
                                .equals(ReplicaPairing.peerOf(running.role()));
        return running.withRole(role)
                .withProblem(
                        running.problem()
                                .filter(problem ->
                                        isSamePair || !ReplicaPairing.isPairProblem(problem)));
    }

    static Transition<ReplicaState, ReplicaCommand> onStepEnded(
            ReplicaState state, Running running, ReplicaInput.ConversionStepEnded ended) {
        var step = ended.step();
        var report = ended.report();
        if (state.conversion()
                        .filter(conversion -> conversion.id().equals(step.conversion()))
                        .isEmpty()
                || !suitsRole(running, step)) {
            return Transition.of(state);
        }
        if (step instanceof VmAction.ConfirmConversion) {
            return Transition.of(state, new NotifyEntity(report));
        }
        if (report instanceof VmInput.ConversionFailed
                && step instanceof VmAction.StartConversion
                && isRepeatable(step)
                && running.problem().filter(VmInput.DiskFailed.class::isInstance).isPresent()) {
            // The report would cost the VM its mirror, which is the only working copy.
            return ReplicaPairing.killReplica(state, running);
        }
        return Transition.of(
                state.withConversion(step.conversion(), Optional.of(report)),
                new NotifyEntity(report));
    }
}
