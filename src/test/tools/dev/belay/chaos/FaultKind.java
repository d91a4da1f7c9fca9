package dev.belay.chaos;

import dev.belay.lab.DiskDamage;
import java.time.Duration;
import java.util.Optional;

/**
 * The faults and operator actions that a chaos run can inject. Each has a label, a target, and a
 * minimum and maximum duration in seconds. Labels appear in logs and on the command line.
 */
enum FaultKind {
    QEMU_KILLED("qemu-killed", Target.VM_HOST, 1, 1),
    /** Kills the relays of all lockstep primaries on the server. */
    RELAY_KILLED("relay-killed", Target.ANY_SERVER, 1, 1),
    NODE_KILLED("node-killed", Target.ANY_NODE, 1, 1),
    /** Pauses only the node process, for less time than the cluster waits for it. */
    NODE_HUNG("node-hung", Target.ANY_NODE, 2, 8),
    POWER_LOSS("power", Target.ANY_NODE, 1, 8),
    PROCESSES_KILLED("processes-killed", Target.ANY_SERVER, 1, 8),
    SERVER_FROZEN("frozen", Target.ANY_SERVER, 1, 8),
    /** Blocks the node's cluster traffic in both directions. */
    PARTITION("cut", Target.ANY_NODE, 1, 12),
    INBOUND_BLOCKED("cut-in", Target.ANY_NODE, 1, 12),
    OUTBOUND_BLOCKED("cut-out", Target.ANY_NODE, 1, 12),
    /** Cuts only the link between a VM's two servers. */
    PEER_LINK_CUT("cut-between", Target.VM_HOST, 1, 12),
    LOW_BANDWIDTH("wire-slow", Target.ANY_NODE, 5, 15),
    PACKET_LOSS("wire-loses", Target.ANY_NODE, 5, 25),
    CONGESTION("wire-congested", Target.ANY_SERVER, 10, 25),
    /** Affects all nodes, whichever is the target. */
    SWITCH_OUTAGE("switch-off", Target.ANY_NODE, 2, 40),
    CLOCK_AHEAD("clock-ahead", Target.ANY_NODE, 1, 10),
    CLOCK_BEHIND("clock-behind", Target.ANY_NODE, 1, 10),
    CPU_LOAD("load", Target.ANY_SERVER, 5, 15),
    REBOOTED("rebooted", Target.ANY_SERVER, 3, 10),
    DISK_ERROR("disk-error", Target.VM_HOST, 2, 10),
    DISK_HANG("disk-hang", Target.VM_HOST, 2, 10),
    DISK_SLOW("disk-slow", Target.VM_HOST, 10, 25),
    DISK_FULL("disk-full", Target.VM_HOST, 2, 10),
    DISK_READ_ONLY("disk-read-only", Target.VM_HOST, 2, 10),
    UPLINK_DOWN("uplink-carrier", Target.VM_HOST, 2, 10),
    UPLINK_BLACKHOLE("uplink-silent", Target.VM_HOST, 2, 10),
    VM_FORCED_STOP("stopped", Target.GUEST, 1, 5),
    VM_SHUTDOWN("shut-down", Target.GUEST, 1, 5),
    /** Changes the VM's protection level. */
    LEVEL_CHANGE("protected", Target.GUEST, 1, 10),
    SWITCHOVER("switched-over", Target.GUEST, 1, 1),
    MIGRATION("moved", Target.GUEST, 1, 1),
    MAINTENANCE("maintained", Target.VM_HOST, 5, 15),
    SNAPSHOT("snapshot", Target.GUEST, 1, 1),
    /** Takes a snapshot, lets the guest write, and reverts to the snapshot. */
    REVERT("revert", Target.GUEST, 0, 0),
    BACKUP("backup", Target.GUEST, 1, 1),
    GROW_DISK("grow", Target.GUEST, 1, 1),
    /** Adds a disk and a NIC. */
    HOTPLUG("plug", Target.GUEST, 1, 1),
    /** Switches the node between the previous release and this build. */
    UPDATE_NODE("update", Target.ANY_NODE, 1, 3),
    ADD_SERVER("join", Target.ANY_SERVER, 1, 5),
    REMOVE_SERVER("remove", Target.VM_HOST, 1, 5),
    /** This fault and the following ones hit the second site, or the link to it. */
    SITE_LINK_CUT("site-cut", Target.ANY_NODE, 2, 30),
    SITE_LINK_SLOW("site-slow", Target.ANY_NODE, 5, 25),
    SITE_POWER_LOSS("site-power", Target.ANY_NODE, 1, 10),
    SITE_NODE_KILLED("site-node-killed", Target.ANY_NODE, 1, 1),
    /** This fault and the following ones affect only one of two links. */
    LINK_SILENT("link-silent", Target.ANY_NODE, 2, 10),
    LINK_ONE_WAY("link-one-way", Target.ANY_NODE, 2, 10),
    LINK_LOSSY("link-lossy", Target.ANY_NODE, 2, 10),
    LINK_LARGE("link-large", Target.ANY_NODE, 2, 10),
    LINK_CARRIER("link-carrier", Target.ANY_NODE, 2, 10),
    /** This fault and the following ones damage a disk copy, and last until it is repaired. */
    OWN_COPY_TRUNCATE("copy-own-truncate", Target.OWN_COPY, DiskDamage.TRUNCATE),
    OWN_COPY_ROLL_BACK("copy-own-roll-back", Target.OWN_COPY, DiskDamage.ROLL_BACK),
    OWN_COPY_DELETE("copy-own-delete", Target.OWN_COPY, DiskDamage.DELETE),
    OWN_COPY_CORRUPT("copy-own-corrupt", Target.OWN_COPY, DiskDamage.CORRUPT),
    OWN_COPY_UNREADABLE("copy-own-unreadable", Target.OWN_COPY, DiskDamage.UNREADABLE),
    SECOND_COPY_TRUNCATE("copy-second-truncate", Target.SECOND_COPY, DiskDamage.TRUNCATE),
    SECOND_COPY_ROLL_BACK("copy-second-roll-back", Target.SECOND_COPY, DiskDamage.ROLL_BACK),
    SECOND_COPY_DELETE("copy-second-delete", Target.SECOND_COPY, DiskDamage.DELETE),
    SECOND_COPY_CORRUPT("copy-second-corrupt", Target.SECOND_COPY, DiskDamage.CORRUPT),
    SECOND_COPY_UNREADABLE("copy-second-unreadable", Target.SECOND_COPY, DiskDamage.UNREADABLE),
    STOPPED_COPY_TRUNCATE("copy-stopped-truncate", Target.STOPPED_COPY, DiskDamage.TRUNCATE),
    STOPPED_COPY_ROLL_BACK("copy-stopped-roll-back", Target.STOPPED_COPY, DiskDamage.ROLL_BACK),
    STOPPED_COPY_DELETE("copy-stopped-delete", Target.STOPPED_COPY, DiskDamage.DELETE),
    STOPPED_COPY_CORRUPT("copy-stopped-corrupt", Target.STOPPED_COPY, DiskDamage.CORRUPT),
    STOPPED_COPY_UNREADABLE("copy-stopped-unreadable", Target.STOPPED_COPY, DiskDamage.UNREADABLE),
    STOPPED_COPY_EDIT("copy-stopped-edit", Target.STOPPED_COPY, DiskDamage.EDIT);

    enum Target {
        /** The server that runs the VM, or the server to which the VM is replicated. */
        VM_HOST,
        ANY_SERVER,
        /** A server or the witness. */
        ANY_NODE,
        /** The VM itself, through an API request. */
        GUEST,
        /** The disk copy on the server that runs the VM. */
        OWN_COPY,
        /** The disk copy of the running VM's mirror or lockstep secondary. */
        SECOND_COPY,
        /** The disk copy on the VM's last server, between a stop and a start of the VM. */
        STOPPED_COPY
    }

    private final String label;
    private final Target target;
    private final Duration minDuration;
    private final Duration maxDuration;
    private final Optional<DiskDamage> damage;

    FaultKind(String label, Target target, int minSeconds, int maxSeconds) {
        this(label, target, minSeconds, maxSeconds, Optional.empty());
    }

    FaultKind(String label, Target target, DiskDamage damage) {
        this(label, target, 0, 0, Optional.of(damage));
    }

    FaultKind(
            String label,
            Target target,
            int minSeconds,
            int maxSeconds,
            Optional<DiskDamage> damage) {
        this.damage = damage;
        this.label = label;
        this.target = target;
        this.minDuration = Duration.ofSeconds(minSeconds);
        this.maxDuration = Duration.ofSeconds(maxSeconds);
    }

    String label() {
        return label;
    }

    Target target() {
        return target;
    }

    /** Returns what the fault does to a disk copy, or empty if it damages none. */
    Optional<DiskDamage> damage() {
        return damage;
    }

    boolean affectsWholeCluster() {
        return this == CPU_LOAD || this == ADD_SERVER || this == SWITCH_OUTAGE || hitsSecondSite();
    }

    boolean hitsSecondSite() {
        return label.startsWith("site-");
    }

    Duration minDuration() {
        return minDuration;
    }

    Duration maxDuration() {
        return maxDuration;
    }
}
