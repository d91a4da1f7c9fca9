package dev.belay.model.spec;

/** The firmware that boots a guest. */
public enum Firmware {
    BIOS,
    UEFI,
    /** UEFI with Secure Boot. The VM has a disk for its keys: {@link DiskSpec#UEFI_VARIABLES}. */
    UEFI_SECURE
}
