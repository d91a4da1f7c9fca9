package dev.belay.qemu.disk;

/**
 * States that two copies of a disk are equal, except for the chunks that either has changed since
 * its point. This stays true whatever happens later.
 */
public record SyncPoint(ChangePoint local, ChangePoint peer) {
    /** Returns the same statement from the peer's point of view. */
    public SyncPoint reversed() {
        return new SyncPoint(peer, local);
    }
}
