package dev.belay.decision;

import dev.belay.model.WireName;
import java.time.Duration;

/**
 * A server component that can fail independently, and its last observed health.
 *
 * @param name identifies the component within its kind: the bridge name for an uplink, or a
 *     directory for a disk
 * @param reason describes the problem. For a healthy component, it is empty or a warning, such as
 *     low disk space
 */
public record Component(Kind kind, String name, Health health, @WireName("why") String reason) {
    /** The reason for a {@link Kind#DISK} that has failed, but can still be read. */
    public static final String DISK_FULL =
            "no free space left (remove orphaned disks with belay vm disks --remove)";

    /** The reason for a {@link Kind#DISK} that hangs. It may respond again, with nothing lost. */
    public static final String DISK_HUNG = "not responding";

    /**
     * Ends the reason for a {@link Kind#DISK} that is not mounted, if VMs have stored their files
     * in the mount point instead. Those files work.
     */
    public static final String DISK_BYPASSED =
            ", and mounting it would hide the VM disks in that directory";

    private static final String PROBATION = "it works again, and counts as healthy after ";
    private static final String FORMER_FAULT = " without a fault. The fault was: ";

    public enum Kind {
        /** The storage that holds the VMs' files. */
        DISK,
        /** The NIC that connects a bridge to the client network. */
        UPLINK,
        MEMORY,
        TEMPERATURE,
        /** A physical drive's SMART status. */
        DRIVE,
        /**
         * Linux pressure stall information: how long all tasks were blocked on memory or disk I/O.
         */
        PRESSURE,
        /** How quickly the {@link #DISK} completes writes. */
        DISK_SPEED,
        /** Packet loss on the cluster network, toward the server that the component names. */
        LINK_LOSS,
        /** The round-trip time to the server that the component names. */
        LINK_DELAY,
        /** A Linux software RAID array under Belay's directories. */
        RAID,
        /** A ZFS pool under Belay's directories. */
        ZFS_POOL,
        POWER_SUPPLY,
        FAN,
        /** A Linux network bond. */
        BOND;

        /** Returns whether a fault of this kind leaves the server working, but without a spare. */
        public boolean describesRedundancy() {
            return this == RAID
                    || this == ZFS_POOL
                    || this == POWER_SUPPLY
                    || this == FAN
                    || this == BOND;
        }

        public boolean describesLink() {
            return this == LINK_LOSS || this == LINK_DELAY;
        }

        /** Returns whether this kind only affects the choice of mirrors and secondaries. */
        public boolean describesSpeed() {
            return this == DISK_SPEED || describesLink();
        }
    }

    /** Ordered from best to worst. A component that cannot be observed is {@code UNKNOWN}. */
    public enum Health {
        HEALTHY,
        UNKNOWN,
        DEGRADED,
        FAILED
    }

    /** Returns this faulty component as it is shown once it works again, but is not trusted yet. */
    public Component onProbation(Duration waitingTime) {
        long seconds = Math.ceilDiv(waitingTime.toMillis(), 1000);
        var time = seconds < 120 ? seconds + " s" : Math.ceilDiv(seconds, 60) + " minutes";
        return isOnProbation()
                ? this
                : new Component(kind, name, health, PROBATION + time + FORMER_FAULT + reason);
    }

    public Component offProbation() {
        return isOnProbation()
                ? new Component(
                        kind,
                        name,
                        health,
                        reason.substring(reason.indexOf(FORMER_FAULT) + FORMER_FAULT.length()))
                : this;
    }

    public boolean isOnProbation() {
        return reason.startsWith(PROBATION);
    }

    public boolean isFull() {
        return reason.equals(DISK_FULL);
    }

    public boolean isHung() {
        return reason.equals(DISK_HUNG);
    }

    public boolean isBypassed() {
        return reason.endsWith(DISK_BYPASSED);
    }

    /** Returns whether VMs that use this component should run on another server. */
    public boolean isUnhealthy() {
        return health.compareTo(Health.DEGRADED) >= 0;
    }

    /** Excludes links, because one server's report does not show which end is at fault, if any. */
    public boolean degradesServer() {
        return isUnhealthy() && !kind.describesLink();
    }

    /** Keeps the text short, because it appears whenever the server's state is logged. */
    @Override
    public String toString() {
        return "%s %s %s%s".formatted(kind, name, health, isUnhealthy() ? " (" + reason + ")" : "");
    }

    /**
     * Returns whether this reading says that the other component could not be read. One without a
     * name stands for all of its kind.
     */
    public boolean hidesHealthOf(Component other) {
        return health == Health.UNKNOWN
                && kind == other.kind
                && (name.isEmpty() || name.equals(other.name));
    }

    public boolean isSameComponent(Component other) {
        return kind == other.kind && name.equals(other.name);
    }
}
