package dev.belay.decision;

import dev.belay.model.PairPurpose;

/** How far a VM is on its way to two servers. */
public enum SyncStage {
    /** The secondary gets a copy of each disk while the guest runs. */
    DISKS,
    /** The secondary gets the guest's memory while the guest runs. */
    MEMORY,
    /** The guest is paused for a moment, and goes on on both. */
    LOCKSTEP,
    /** At level RESTART, and all there is to it: a copy of each disk, while the guest runs. */
    MIRROR,
    /**
     * On its way off a server, and all there is to it: the other one gets its memory and goes on
     * with it.
     */
    MIGRATION;

    /** What it is a stage of. */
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
