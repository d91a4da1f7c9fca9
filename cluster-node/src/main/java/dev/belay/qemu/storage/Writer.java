package dev.belay.qemu.storage;

import dev.belay.model.ReplicaId;
import java.util.UUID;

/** Identifies the instance of a VM that writes to a shared disk. */
public record Writer(String vm, long epoch) {
    public static Writer of(ReplicaId replica) {
        return new Writer(replica.vm().value(), replica.epoch().value());
    }

    /** Returns a writer that has no earlier instances, and so evicts nobody. */
    static Writer stranger() {
        return new Writer(UUID.randomUUID().toString(), 1);
    }
}
