package dev.belay.model.spec;

/** The NIC model that is presented to the guest. */
public enum NicModel {
    VIRTIO,
    E1000E,
    E1000,
    RTL8139
}
