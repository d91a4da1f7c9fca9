package dev.belay.model;

/** What starts a guest's system. */
public enum Firmware {
    BIOS,
    UEFI,
    /** UEFI with Secure Boot. The VM has a disk for its keys: {@link DiskSpec#UEFI_VARIABLES}. */
    UEFI_SECURE
}
