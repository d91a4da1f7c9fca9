package dev.belay.qemu.host;

import java.nio.file.Path;

/**
 * A preloaded library that fixes a lockstep bug in QEMU. The sources are in {@code
 * deployment/leash}.
 */
public enum LockstepRepair {
    /** Keeps an emulated secondary from running code that a checkpoint has replaced. */
    PAGES("belay-pages"),

    /** Makes checkpoints include the flash memory that holds the UEFI variables. */
    FLASH("belay-flash"),

    /** Keeps a secondary from leaking its TPM's state at each checkpoint. */
    TPM("belay-tpm"),

    /** Keeps page deltas from corrupting the secondary's memory. */
    DELTAS("belay-deltas");

    private final String baseName;

    LockstepRepair(String baseName) {
        this.baseName = baseName;
    }

    public String baseName() {
        return baseName;
    }

    public Path library(QemuSettings settings) {
        return settings.watchdog().resolveSibling(baseName + ".so");
    }
}
