package dev.belay.model;

/** How a guest sees a disk. */
public enum DiskBus {
    VIRTIO,
    /** For guests that do not know virtio, or not yet. */
    SATA,
    /** The guest sees no disk, but the flash memory in which UEFI keeps its variables. */
    FLASH,
    /** No device: the disk stores the state of the TPM. */
    TPM
}
