package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** The replicas that this process started or found. */
final class KnownReplicas {
    private record Key(VmName vm, Epoch epoch) {
        static Key of(RunRight right) {
            return new Key(right.vm(), right.epoch());
        }
    }

    private final Map<Key, Replica> replicas = new ConcurrentHashMap<>();

    Collection<Replica> all() {
        return replicas.values();
    }

    Optional<Replica> find(RunRight right) {
        return Optional.ofNullable(replicas.get(Key.of(right)));
    }

    Optional<Replica> find(VmName vm, Epoch epoch) {
        return Optional.ofNullable(replicas.get(new Key(vm, epoch)));
    }

    Optional<Replica> find(ReplicaFiles files) {
        return Optional.ofNullable(replicas.get(new Key(files.vm(), files.epoch())));
    }

    /** Fails when it does not run here. */
    Replica requireRunning(RunRight right) {
        return find(right)
                .filter(replica -> replica.right().equals(right) && replica.isRunning())
                .orElseThrow(() ->
                        new HypervisorException(right + " is not running on this server.", false));
    }

    void add(Replica replica) {
        replicas.put(Key.of(replica.right()), replica);
    }

    /** Unless there is another one of that epoch by now. */
    void forget(Replica replica) {
        replicas.remove(Key.of(replica.right()), replica);
    }

    void forgetAll() {
        replicas.clear();
    }
}
