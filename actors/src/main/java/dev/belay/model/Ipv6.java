package dev.belay.model;

/** What happens to a NIC's outgoing IPv6 packets in lockstep, which compares only IPv4. */
public enum Ipv6 {
    DROPPED,
    /** Each packet waits for the next checkpoint. */
    HELD
}
