package dev.belay.chaos;

import java.time.Duration;

/** What can go wrong. */
enum FaultKind {
    QEMU_KILLED("qemu-killed", Target.RUNS_IT, 1, 1),
    NODE_KILLED("node-killed", Target.ANY_NODE, 1, 1),
    POWER("power", Target.ANY_NODE, 1, 8),
    PROCESSES_KILLED("processes-killed", Target.ANY_SERVER, 1, 8),
    FROZEN("frozen", Target.ANY_SERVER, 1, 8),
    CUT("cut", Target.ANY_NODE, 1, 12),
    CUT_IN("cut-in", Target.ANY_NODE, 1, 12),
    CUT_OUT("cut-out", Target.ANY_NODE, 1, 12),
    /** Only the two servers of a VM do not hear each other. */
    CUT_BETWEEN("cut-between", Target.RUNS_IT, 1, 12),
    WIRE_SLOW("wire-slow", Target.ANY_NODE, 5, 15),
    WIRE_LOSES("wire-loses", Target.ANY_NODE, 5, 15),
    CLOCK_AHEAD("clock-ahead", Target.ANY_NODE, 1, 10),
    CLOCK_BEHIND("clock-behind", Target.ANY_NODE, 1, 10),
    LOAD("load", Target.ANY_SERVER, 5, 15),
    REBOOTED("rebooted", Target.ANY_SERVER, 3, 10),
    DISK_ERROR("disk-error", Target.RUNS_IT, 2, 10),
    DISK_HANG("disk-hang", Target.RUNS_IT, 2, 10),
    DISK_FULL("disk-full", Target.RUNS_IT, 2, 10),
    DISK_READ_ONLY("disk-read-only", Target.RUNS_IT, 2, 10),
    UPLINK_CARRIER("uplink-carrier", Target.RUNS_IT, 2, 10),
    UPLINK_SILENT("uplink-silent", Target.RUNS_IT, 2, 10),
    STOPPED("stopped", Target.GUEST, 1, 5),
    SHUT_DOWN("shut-down", Target.GUEST, 1, 5),
    PROTECTED("protected", Target.GUEST, 1, 10),
    SWITCHED_OVER("switched-over", Target.GUEST, 1, 1),
    MAINTAINED("maintained", Target.RUNS_IT, 5, 15),
    SNAPSHOT("snapshot", Target.GUEST, 1, 1),
    /** Takes a snapshot, lets the guest write, and reverts to it. */
    REVERT("revert", Target.GUEST, 0, 0),
    BACKUP("backup", Target.GUEST, 1, 1),
    GROW("grow", Target.GUEST, 1, 1),
    /** The node goes on with the other of two versions of Belay. */
    UPDATE("update", Target.ANY_NODE, 1, 3),
    /** A new server joins the cluster, and stays. */
    JOIN("join", Target.ANY_SERVER, 1, 5),
    /** The server leaves the cluster for good. */
    REMOVE("remove", Target.RUNS_IT, 1, 5);

    /** What a fault may hit. */
    enum Target {
        /** A server that has the VM or its second copy. */
        RUNS_IT,
        ANY_SERVER,
        /** Any node, also the witness. */
        ANY_NODE,
        /** The VM itself, by an operator's order. */
        GUEST
    }

    private final String word;
    private final Target target;
    private final Duration least;
    private final Duration most;

    FaultKind(String word, Target target, int leastSeconds, int mostSeconds) {
        this.word = word;
        this.target = target;
        this.least = Duration.ofSeconds(leastSeconds);
        this.most = Duration.ofSeconds(mostSeconds);
    }

    String word() {
        return word;
    }

    Target target() {
        return target;
    }

    /** How long the fault lasts at least before it is mended. */
    Duration least() {
        return least;
    }

    Duration most() {
        return most;
    }
}
