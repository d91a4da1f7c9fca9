package dev.belay.model.spec;

/** A NIC setting that only Belay 0.3.0 applies. It is still accepted, stored and shown. */
public enum Ipv6 {
    DROPPED,
    HELD
}
