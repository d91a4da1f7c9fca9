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
 * Which names VMs have or had. To ask an entity starts it, and may give its name a place among the
 * nodes for as long as they run: nobody is to be asked about a name that was only mistyped.
 *
 * @param isKnownLocally whether this node has read of it
 * @param isInJournal whether the journal has anything of it, by the word of a majority
 */
record VmNameRegistry(Predicate<VmName> isKnownLocally, Function<VmName, CompletionStage<Boolean>> isInJournal) {
    static VmNameRegistry of(ClusterModel model, RaftJournal journal) {
        return new VmNameRegistry(
                vm -> !model.vm(vm).equals(VmEventHandler.INITIAL_STATE),
                vm -> journal.hasEvents(PersistenceId.of(VmEntity.KEY.name(), vm.value()).id()));
    }

    /** Fails while there is no quorum: another node may have created it a moment ago. */
    CompletionStage<Boolean> contains(VmName vm) {
        return isKnownLocally.test(vm) ? CompletableFuture.completedFuture(true) : isInJournal.apply(vm);
    }
}
