package dev.belay.model.spec;

/** Where a disk's data is stored, which determines where its VM can run. */
public enum DiskKind {
    /**
     * A file that several servers can access, for example over NFS. The storage must support
     * locking (safety rule 21).
     */
    SHARED,
    /**
     * An empty disk or an overlay on an image, recreated at each start. The guest's writes are lost
     * on restart.
     */
    EPHEMERAL,
    /** A file on a single server. The VM can run only on that server. */
    LOCAL,
    /**
     * A file on the VM's server. Belay replicates the file to a second server, and starts the VM
     * only where the copy is up to date.
     */
    MIRRORED;

    /**
     * Returns whether Belay creates the disk when the VM starts. Other kinds of disk must exist
     * before the VM is created.
     */
    public boolean isCreatedByBelay() {
        return this == EPHEMERAL || this == MIRRORED;
    }
}
