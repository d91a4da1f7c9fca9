package dev.belay.model;

/** What a guest takes its network card for. */
public enum NicModel {
    VIRTIO,
    E1000E,
    E1000,
    RTL8139
}
