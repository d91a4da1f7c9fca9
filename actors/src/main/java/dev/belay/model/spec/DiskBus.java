package dev.belay.model.spec;

/** The interface through which a disk is presented to the guest. */
public enum DiskBus {
    VIRTIO,
    /** For guests that have no virtio driver. */
    SATA,
    /** Not visible as a disk: backs the flash memory that stores the UEFI variables. */
    FLASH,
    /** Not visible as a disk: stores the state of the TPM. */
    TPM
}
