package dev.belay.decision;

import dev.belay.model.PairPurpose;

/**
 * The stages of copying a running VM to a second server. The first three stages establish lockstep.
 */
public enum SyncStage {
    /** The second server receives a copy of each disk while the guest runs. */
    DISKS,
    /** The second server receives the guest's memory while the guest runs. */
    MEMORY,
    /** The guest pauses briefly and then resumes on both servers. */
    LOCKSTEP,
    /** The only stage of setting up a mirror: each disk is copied while the guest runs. */
    MIRROR,
    /**
     * The only stage of a live migration: the target receives the guest's memory and takes over.
     */
    MIGRATION;

    public PairPurpose purpose() {
        return switch (this) {
            case DISKS, MEMORY, LOCKSTEP -> PairPurpose.LOCKSTEP;
            case MIRROR -> PairPurpose.MIRROR;
            case MIGRATION -> PairPurpose.MIGRATION;
        };
    }

    public static SyncStage firstFor(PairPurpose purpose) {
        return switch (purpose) {
            case LOCKSTEP -> DISKS;
            case MIRROR -> MIRROR;
            case MIGRATION -> MIGRATION;
        };
    }
}
