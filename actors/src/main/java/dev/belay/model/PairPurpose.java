package dev.belay.model;

/** The reason why a running VM is paired with a second server. */
public enum PairPurpose {
    /** The second server also runs the VM, and takes over if the first server fails. */
    LOCKSTEP,
    /** The second server keeps a copy of the VM's disks but does not run the guest. */
    MIRROR,
    /** The second server is the target of a live migration. */
    MIGRATION
}
