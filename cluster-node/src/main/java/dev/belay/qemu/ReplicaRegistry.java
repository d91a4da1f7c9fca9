package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** Holds the replicas (VM processes) that this node process has started or reattached to. */
final class ReplicaRegistry {
    private record Key(VmName vm, Epoch epoch) {
        static Key of(RunRight runRight) {
            return new Key(runRight.vm(), runRight.epoch());
        }
    }

    private final Map<Key, Replica> replicas = new ConcurrentHashMap<>();

    Collection<Replica> all() {
        return replicas.values();
    }

    Optional<Replica> find(RunRight runRight) {
        return Optional.ofNullable(replicas.get(Key.of(runRight)));
    }

    Optional<Replica> find(VmName vm, Epoch epoch) {
        return Optional.ofNullable(replicas.get(new Key(vm, epoch)));
    }

    Optional<Replica> find(ReplicaFiles files) {
        return Optional.ofNullable(replicas.get(new Key(files.vm(), files.epoch())));
    }

    Replica requireRunning(RunRight runRight) {
        return find(runRight)
                .filter(replica -> replica.runRight().equals(runRight) && replica.isRunning())
                .orElseThrow(() ->
                        new HypervisorException(
                                runRight + " is not running on this server.", false));
    }

    void add(Replica replica) {
        replicas.put(Key.of(replica.runRight()), replica);
    }

    /** Removes the replica, unless another replica with the same VM and epoch has replaced it. */
    void remove(Replica replica) {
        replicas.remove(Key.of(replica.runRight()), replica);
    }

    void clear() {
        replicas.clear();
    }
}
