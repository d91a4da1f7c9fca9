package dev.belay.explore;

import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;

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

    private void deliver(EntityInstance entity, VmInput.StartFromOutdatedCopy request) {
        int vm = entity.entityId.index();
        int sequenceNr = world.journal.sequenceNr(entity.entityId);
        runtime.deliver(entity, request, EntityRuntime.AppendOutcome.COMMITTED);
        if (world.journal.sequenceNr(entity.entityId) > sequenceNr) {
            world.diskCopies.acceptLoss(world.config.serverIndex(request.server()), vm);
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
