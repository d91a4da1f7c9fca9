package dev.belay.decision.vm.placement;

import dev.belay.model.spec.VmSpec;

/** The memory that lockstep needs on each server, in MiB. */
public final class LockstepMemory {
    /** QEMU's code and devices, with the overlays' metadata and the storage daemon's buffers. */
    private static final int QEMU_MIB = 128;

    /** Dirty bitmaps and the kernel's page tables grow with the guest. */
    private static final int GUEST_MIB_PER_EXTRA_MIB = 256;

    /** The relay's JVM, and the checkpoint that it buffers. */
    private static final int RELAY_MIB = 128;

    /** What the relay can hold of one NIC's input and output. */
    private static final int RELAY_MIB_PER_NIC = 48;

    private static final int MAX_DELTA_CACHE_MIB = 1024;

    private LockstepMemory() {}

    public static int onPrimary(VmSpec spec) {
        return spec.memoryMiB()
                + deltaCacheMiB(spec)
                + overhead(spec)
                + RELAY_MIB
                + RELAY_MIB_PER_NIC * spec.nics().size();
    }

    /** A secondary holds the guest's memory twice: the current state and the last checkpoint. */
    public static int onSecondary(VmSpec spec) {
        return 2 * spec.memoryMiB() + overhead(spec);
    }

    /** QEMU needs a power of two. The cache has to hold only the pages that are written often. */
    public static int deltaCacheMiB(VmSpec spec) {
        return Math.min(MAX_DELTA_CACHE_MIB, Integer.highestOneBit(spec.memoryMiB()));
    }

    private static int overhead(VmSpec spec) {
        return QEMU_MIB + spec.memoryMiB() / GUEST_MIB_PER_EXTRA_MIB;
    }
}
