package dev.belay.decision;

import dev.belay.model.WireName;
/**
 * A part of a server that may fail by itself, and what was last seen of it.
 *
 * @param name tells it from others of its kind: a bridge for its uplink, a folder for its disk
 * @param reason in words; empty when it is healthy
 */
public record Component(Kind kind, String name, Health health, @WireName("why") String reason) {
    public enum Kind {
        /** Where VMs have their files. */
        DISK,
        /** A bridge's way to the clients. */
        UPLINK,
        MEMORY,
        TEMPERATURE,
        /** What a drive says of itself (SMART). */
        DRIVE,
        /** How long all work stood still for want of memory, or of disks. */
        PRESSURE
    }

    /** From good to bad; what cannot be seen is not called healthy. */
    public enum Health {
        HEALTHY,
        UNKNOWN,
        DEGRADED,
        FAILED
    }

    /** Whether a VM that uses it had better be elsewhere. */
    public boolean isSick() {
        return health.compareTo(Health.DEGRADED) >= 0;
    }

    /** In few words, as the log has it with each state of its server. */
    @Override
    public String toString() {
        return "%s %s %s%s".formatted(kind, name, health, isSick() ? " (" + reason + ")" : "");
    }

    /** Whether it is the same part, however it is. */
    public boolean isSameComponent(Component other) {
        return kind == other.kind && name.equals(other.name);
    }
}
