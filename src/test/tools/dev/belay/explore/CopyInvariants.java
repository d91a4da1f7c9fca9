package dev.belay.explore;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.ServerCopy.Condition;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** The invariants about damaged disk copies (safety rules 46 and 47). */
final class CopyInvariants {
    private CopyInvariants() {}

    static void checkOverwrite(VmCopies copies, ServerModel target) {
        if (copies.holdsLastCopyOfWrite(target.index)) {
            throw new InvariantViolationException(
                    "a sync overwrites the last copy of a write on " + target.name());
        }
    }

    static void checkStart(VmCopies copies, ServerCopy copy, ReplicaId replica) {
        if (copies.chosen.equals(Optional.of(replica.server()))) {
            return;
        }
        if (copy.condition() == Condition.DAMAGED) {
            throw new InvariantViolationException(replica + " starts on a damaged copy");
        }
        var attempt = new VmCopies.Attempt(replica.epoch(), replica.server());
        if (copy.condition() == Condition.EDITED
                && copies.hadSoundAlternative.getOrDefault(attempt, false)) {
            throw new InvariantViolationException(
                    replica + " starts on a suspect copy although a sound one could start");
        }
    }

    static void checkVerdict(ServerCopy copy, ServerModel server, CopyJudge.Finding finding) {
        if (finding.verdict() == CopyVerdict.DAMAGED && copy.condition() == Condition.INTACT) {
            throw new InvariantViolationException(
                    "an intact copy is judged damaged on %s: %s"
                            .formatted(server.name(), finding.reason()));
        }
    }

    /** Checks that a refusal outdates nothing, and notes what each placement passes over. */
    static void onDecision(
            World world, int vm, VmState before, Object input, List<VmEvent> events) {
        var state = before;
        for (var event : events) {
            if (state instanceof VmState.Present present) {
                notePlacement(world, vm, present, event);
                checkTakeover(present, event);
            }
            state = VmEventHandler.apply(state, event);
        }
        if (input instanceof VmInput.ReplicaStartFailed failure
                && failure.reason().startsWith(CopyCheckModel.REFUSAL)
                && before instanceof VmState.Starting starting
                && state instanceof VmState.Present after
                && !after.vm().upToDateServers().containsAll(starting.vm().upToDateServers())) {
            throw new InvariantViolationException(
                    "a refusal outdates the other copy: " + failure.replicaId());
        }
    }

    private static void checkTakeover(VmState.Present state, VmEvent event) {
        var health = state.vm().copyHealth();
        if (state instanceof VmState.Lockstep pair
                && event instanceof VmEvent.SoloGranted solo
                && solo.winner().equals(pair.secondary())
                && health.checkOf(solo.winner()).verdict() == CopyVerdict.DAMAGED
                && health.checkOf(solo.loser()).verdict() != CopyVerdict.DAMAGED) {
            throw new InvariantViolationException(
                    solo.winner() + " takes over with a damaged copy");
        }
    }

    private static void notePlacement(World world, int vm, VmState.Present state, VmEvent event) {
        if (event instanceof VmEvent.PlacementTried(_, var server, var refusals)) {
            notePlacement(world, vm, state.vm(), server, refusals);
        } else if (event instanceof VmEvent.StartGranted(_, var replica)
                && !(state instanceof VmState.Placing)) {
            notePlacement(world, vm, state.vm(), replica.server(), List.of());
        }
    }

    /** A decision may never be committed, so all decisions about an attempt have to agree. */
    private static void notePlacement(
            World world, int vmIndex, Vm vm, ServerName server, List<PlacementRefusal> refusals) {
        var copies = world.vmCopies.get(vmIndex);
        boolean hasAlternative =
                world.view.servers().stream()
                        .filter(other -> !other.name().equals(server))
                        .filter(other -> vm.upToDateServers().contains(other.name()))
                        .filter(other ->
                                vm.copyHealth().checkOn(other.name()).verdict()
                                        == CopyVerdict.SOUND)
                        .filter(other ->
                                ServerEligibility.refusalIfFailoverDisarmed(
                                                vm, world.view, other.name())
                                        .isEmpty())
                        .anyMatch(other ->
                                ServerEligibility.findRefusal(
                                                vm, vm.spec().memoryMiB(), other, refusals)
                                        .isEmpty());
        copies.hadSoundAlternative.merge(
                new VmCopies.Attempt(vm.epoch().next(), server),
                hasAlternative,
                Boolean::logicalAnd);
    }

    /** Describes how the copies of a replicated VM fail to protect it. */
    static Optional<String> deviation(World world, int vm) {
        var copies = world.vmCopies.get(vm);
        var open =
                Arrays.stream(world.servers)
                        .map(server -> copies.on(server.index))
                        .filter(copy -> copy.user.isPresent())
                        .toList();
        boolean areSound =
                open.stream()
                                .allMatch(copy ->
                                        copy.unlinkedFile.isEmpty()
                                                && copy.condition() == Condition.INTACT)
                        && open.stream().map(ServerCopy::writes).distinct().count() == 1;
        return Optional.of(world.config.vms().get(vm) + " has an unsound or differing copy in use")
                .filter(_ -> !areSound);
    }
}
