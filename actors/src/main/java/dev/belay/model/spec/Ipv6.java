package dev.belay.model.spec;

/**
 * What happens to a NIC's outgoing IPv6 packets while the VM runs on two servers in lockstep. A
 * packet is normally released once both copies of the VM have sent it, but QEMU can compare only
 * IPv4 packets.
 */
public enum Ipv6 {
    DROPPED,
    /** Each packet waits for the next checkpoint, which synchronizes the two copies. */
    HELD
}
