package dev.belay.judge;

/**
 * What the cluster said of a VM.
 *
 * @param on the server where it runs; empty: nowhere, or it was not said
 */
record Claim(long at, String vm, String level, String protection, String on) {
    /** Whether the next failure is covered, and no copy is under way. */
    boolean isFull() {
        return protection.equals("PROTECTED");
    }
}
