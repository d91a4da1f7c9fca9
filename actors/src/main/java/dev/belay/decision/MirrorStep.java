package dev.belay.decision;

/** How far a sync has come that keeps the VM's disks mirrored (safety rule 53). */
public enum MirrorStep {
    /** The second server receives the disks, as a new mirror. Any earlier mirror stays in use. */
    COPY,

    /** The new mirror has replaced the earlier one in the cluster log, and the guest follows. */
    SWITCH,

    /** The mirror becomes a lockstep secondary or a migration target, or a plain mirror again. */
    CONVERT
}
