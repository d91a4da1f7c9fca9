package dev.belay.judge;

/**
 * What the cluster said of a VM.
 *
 * @param server the server where it runs; empty: nowhere, or it was not said
 */
record VmStatusSample(long at, String vm, String level, String protection, String server) {
    /** Whether the next failure is covered, and no copy is under way. */
    boolean isProtected() {
        return protection.equals("PROTECTED");
    }
}
