package dev.belay.qemu.disk;

import dev.belay.decision.CopyCheck;

/** Learns what the preparation of a disk copy has found. */
public interface CopyListener {
    CopyListener NONE = new CopyListener() {};

    /** The copy is stamped, and a writer may open it. */
    default void onOpened(OpenCopy copy) {}

    /** The VM may not start from the copy, which is unchanged. */
    default void onRefused(CopyCheck check) {}

    /** Describes in full sentences what was done about a bad copy. */
    default void onIncident(String description) {}
}
