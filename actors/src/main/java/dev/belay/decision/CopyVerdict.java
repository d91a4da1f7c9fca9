package dev.belay.decision;

/** How far one server's copy of a VM's disks can be trusted, from best to worst. */
public enum CopyVerdict {
    SOUND,
    /** Something other than Belay may have changed the copy. */
    SUSPECT,
    /** The file was deleted or replaced. Only the processes that have it open reach the data. */
    UNLINKED,
    /** The copy lacks data that it once had. */
    DAMAGED;

    /** Returns whether the files on the server no longer hold the VM's data. */
    public boolean isLost() {
        return isWorseThan(SUSPECT);
    }

    public boolean isWorseThan(CopyVerdict other) {
        return compareTo(other) > 0;
    }
}
