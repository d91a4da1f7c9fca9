package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.model.VmName;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.vm.VmEntity;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.persistence.typed.PersistenceId;

/**
 * Checks whether a VM with a given name has ever existed. Use this check before sending a message
 * to the VM's sharded entity. Otherwise a mistyped name would start an entity, and might allocate a
 * shard that is never released.
 *
 * @param isKnownLocally tests whether the local read model has the VM
 * @param isInRaftLog tests whether the Raft log has any event for the VM; needs a quorum
 */
record VmNameRegistry(
        Predicate<VmName> isKnownLocally, Function<VmName, CompletionStage<Boolean>> isInRaftLog) {
    static VmNameRegistry of(ClusterModel model, RaftJournal journal) {
        return new VmNameRegistry(
                vm -> !model.vm(vm).equals(VmEventHandler.INITIAL_STATE),
                vm -> journal.hasEvents(PersistenceId.of(VmEntity.KEY.name(), vm.value()).id()));
    }

    /**
     * Consults the Raft log if the VM is unknown locally, because another node may have just
     * created the VM. That lookup fails without a quorum.
     */
    CompletionStage<Boolean> hasEverExisted(VmName vm) {
        return isKnownLocally.test(vm)
                ? CompletableFuture.completedFuture(true)
                : isInRaftLog.apply(vm);
    }
}
