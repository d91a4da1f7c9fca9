package dev.belay.model.spec;

/** The failures that a VM is protected against. The level may change while the VM runs. */
public enum ProtectionLevel {
    /** After a failure, the VM is restarted on the same or another server. */
    RESTART,
    /**
     * The VM keeps running if a disk or uplink fails, and restarts elsewhere if its server fails.
     */
    COMPONENT,
    /** The VM runs on two servers in lockstep, and keeps running if either server fails. */
    SYSTEM
}
