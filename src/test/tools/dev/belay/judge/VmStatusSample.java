package dev.belay.judge;

/**
 * A VM's status, as reported by the cluster during a chaos test.
 *
 * @param at the time of the sample, in nanoseconds
 * @param level the configured protection level
 * @param protection the current protection state
 * @param server the server that runs the VM, or "" if none was reported
 * @param fastPath whether the VM has a disk on the fast path
 */
record VmStatusSample(
        long at, String vm, String level, String protection, String server, boolean fastPath) {
    /**
     * Returns whether the cluster reported the VM as ready for the next failure that its protection
     * level covers.
     */
    boolean isProtected() {
        return protection.equals("PROTECTED");
    }

    /** Returns whether the VM's level lets it survive this failure of its own server. */
    boolean levelCovers(RecordedFault fault) {
        return level.equals("SYSTEM")
                || (level.equals("COMPONENT")
                        && fault.kind().startsWith("disk-")
                        && !(fastPath && fault.kind().equals("disk-hang")));
    }
}
