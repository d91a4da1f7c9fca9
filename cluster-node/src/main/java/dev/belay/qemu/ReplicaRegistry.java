package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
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
        static Key of(ReplicaId replicaId) {
            return new Key(replicaId.vm(), replicaId.epoch());
        }
    }

    private final Map<Key, Replica> replicas = new ConcurrentHashMap<>();

    Collection<Replica> all() {
        return replicas.values();
    }

    Optional<Replica> find(ReplicaId replicaId) {
        return Optional.ofNullable(replicas.get(Key.of(replicaId)));
    }

    Optional<Replica> find(VmName vm, Epoch epoch) {
        return Optional.ofNullable(replicas.get(new Key(vm, epoch)));
    }

    Optional<Replica> find(ReplicaFiles files) {
        return Optional.ofNullable(replicas.get(new Key(files.vm(), files.epoch())));
    }

    Replica requireRunning(ReplicaId replicaId) {
        return find(replicaId)
                .filter(replica -> replica.replicaId().equals(replicaId) && replica.isRunning())
                .orElseThrow(() ->
                        new HypervisorException(
                                replicaId + " is not running on this server.", false));
    }

    void add(Replica replica) {
        replicas.put(Key.of(replica.replicaId()), replica);
    }

    /** Removes the replica, unless another replica with the same VM and epoch has replaced it. */
    void remove(Replica replica) {
        replicas.remove(Key.of(replica.replicaId()), replica);
    }

    void clear() {
        replicas.clear();
    }
}
