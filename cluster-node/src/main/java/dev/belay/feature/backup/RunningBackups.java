package dev.belay.feature.backup;

import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Keeps the jobs of different targets from backing up the same VM at once. This class is
 * thread-safe.
 */
final class RunningBackups {
    private final Set<VmName> vms = ConcurrentHashMap.newKeySet();

    interface Work<T> {
        Optional<T> run() throws InterruptedException;
    }

    boolean isFree(VmState.Present vm) {
        return !vms.contains(vm.name()) && vm.vm().jobs().isEmpty();
    }

    /** Returns empty at once if it is another backup's turn. */
    <T> Optional<T> runInTurn(VmName vm, Work<T> work) throws InterruptedException {
        if (!vms.add(vm)) {
            return Optional.empty();
        }
        try {
            return work.run();
        } finally {
            vms.remove(vm);
        }
    }
}
