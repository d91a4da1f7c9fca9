package dev.belay.explore;

import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Message.EntityId;
import dev.belay.model.Epoch;
import java.util.Optional;

/** Models an operator who starts a VM from an outdated disk copy (safety rule 35). */
record OutdatedCopyModel(World world, EntityRuntime runtime) {
    /**
     * Requests a start from the first outdated copy that its server reports as complete. Unlike the
     * API, this operator does not care whether an up-to-date copy is within reach.
     *
     * @return false if there is no such copy
     */
    boolean request(EntityInstance entity) {
        if (!(entity.state instanceof VmState.Present state)) {
            return false;
        }
        var vm = state.vm();
        for (int server = 0; server < world.servers.length; server++) {
            var name = world.config.servers().get(server);
            var firstEpoch =
                    world.diskCopies
                            .firstEpochIfComplete(server, entity.entityId.index())
                            .filter(vm.diskHistory()::ownsDisksOfEpoch);
            if (firstEpoch.isPresent()
                    && world.isRunning(server + 1)
                    && !vm.upToDateServers().contains(name)) {
                forgeProofIfRuleDisabled(entity, state);
                deliver(
                        entity,
                        new VmInput.StartFromOutdatedCopy(
                                name, firstEpoch.get(), vm.epoch(), vm.spec()));
                return true;
            }
        }
        return false;
    }

    /** Requests a start from this server's copy, even if it is damaged or up to date. */
    boolean chooseAsIs(int server, int vmIndex) {
        var entity = world.entityInstance(new EntityId(true, vmIndex), 0);
        if (entity == null
                || !world.isRunning(entity.node)
                || !world.isRunning(server + 1)
                || !(entity.state instanceof VmState.Present state)) {
            return false;
        }
        var vm = state.vm();
        var firstEpoch = firstEpochOfChoice(world, server, vmIndex, vm);
        firstEpoch.ifPresent(epoch ->
                deliver(
                        entity,
                        new VmInput.StartFromOutdatedCopy(
                                world.config.servers().get(server),
                                epoch,
                                vm.epoch(),
                                vm.spec(),
                                true,
                                Optional.empty())));
        return firstEpoch.isPresent();
    }

    /** Returns empty unless the VM owns a complete copy on the server, and its file exists. */
    static Optional<Epoch> firstEpochOfChoice(World world, int server, int vmIndex, Vm vm) {
        return world.diskCopies
                .firstEpochIfComplete(server, vmIndex)
                .filter(vm.diskHistory()::ownsDisksOfEpoch)
                .filter(_ -> world.vmCopies.get(vmIndex).on(server).directory.file().isPresent());
    }

    private void deliver(EntityInstance entity, VmInput.StartFromOutdatedCopy request) {
        int vm = entity.entityId.index();
        int sequenceNr = world.journal.sequenceNr(entity.entityId);
        runtime.deliver(entity, request, EntityRuntime.AppendOutcome.COMMITTED);
        if (world.journal.sequenceNr(entity.entityId) > sequenceNr) {
            world.diskCopies.acceptLoss(world.config.serverIndex(request.server()), vm);
            if (world.config.allowsDamage()) {
                world.vmCopies.get(vm).chosen =
                        Optional.of(request.server()).filter(_ -> request.acceptsAsIs());
            }
        }
    }

    private void forgeProofIfRuleDisabled(EntityInstance entity, VmState state) {
        if (!world.config.isEnabled(Rule.PROOF_BEFORE_OUTDATED_COPY)) {
            var proof =
                    new FencingProof(FencingProof.Kind.VMS_TERMINATED, "assumed", world.wallTime());
            ReplicaIds.current(state)
                    .map(id -> new VmInput.FenceProved(id.server(), id.incarnation(), proof))
                    .ifPresent(input ->
                            runtime.deliver(entity, input, EntityRuntime.AppendOutcome.COMMITTED));
        }
    }
}
