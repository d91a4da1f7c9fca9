package dev.belay.qemu.storage;

import dev.belay.model.ReplicaId;
import java.util.UUID;

/**
 * Identifies the instance of a VM that writes to a shared disk.
 *
 * @param cluster tells apart VMs of the same name; empty until all nodes understand it
 */
public record Writer(String vm, long epoch, String cluster) {
    public Writer(String vm, long epoch) {
        this(vm, epoch, "");
    }

    static Writer of(ReplicaId replica, String cluster) {
        return new Writer(replica.vm().value(), replica.epoch().value(), cluster);
    }

    /** Returns a writer that has no earlier instances, and so evicts nobody. */
    static Writer stranger() {
        return new Writer(UUID.randomUUID().toString(), 1);
    }

    static Writer parse(String name, long epoch) {
        int slash = name.indexOf('/');
        return new Writer(name.substring(slash + 1), epoch, name.substring(0, Math.max(0, slash)));
    }

    String name() {
        return cluster.isEmpty() ? vm : cluster + "/" + vm;
    }

    /** Returns the writer as Belay 0.4.0 recorded it. */
    Writer withoutCluster() {
        return new Writer(vm, epoch);
    }

    /** Returns whether a recorded writer is this instance or an earlier one of the same VM. */
    boolean succeeds(Writer recorded) {
        return recorded.vm.equals(vm)
                && recorded.epoch <= epoch
                && (recorded.cluster.isEmpty() || recorded.cluster.equals(cluster));
    }

    boolean isRecordedAs(Writer recorded) {
        return succeeds(recorded) && recorded.epoch == epoch;
    }
}
