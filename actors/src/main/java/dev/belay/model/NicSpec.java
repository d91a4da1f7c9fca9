package dev.belay.model;

import java.util.Optional;

/**
 * One network card.
 *
 * @param bridge the server's bridge that the card's tap joins
 * @param mac like {@code 52:54:00:12:34:56}; empty in a request that leaves it to Belay
 * @param address the guest's IP address, as the user tells it; shown, not configured
 * @param model what the guest takes it for
 * @param vhost whether the kernel's vhost-net moves its packets instead of QEMU
 * @param vlan the VLAN ID with which the server tags its frames; the guest sees no tags
 * @param ipv6 applies only in lockstep
 */
public record NicSpec(
        String bridge,
        String mac,
        Optional<String> address,
        NicModel model,
        boolean vhost,
        Optional<Integer> vlan,
        Ipv6 ipv6) {
    public static final int MAX_VLAN = 4094;

    public NicSpec(
            String bridge, String mac, Optional<String> address, NicModel model, boolean vhost) {
        this(bridge, mac, address, model, vhost, Optional.empty(), Ipv6.DROPPED);
    }

    public NicSpec(String bridge, String mac, Optional<String> address, NicModel model) {
        this(bridge, mac, address, model, false);
    }

    public NicSpec(String bridge, String mac, Optional<String> address) {
        this(bridge, mac, address, NicModel.VIRTIO);
    }

    public NicSpec withAddress(Optional<String> newAddress) {
        return new NicSpec(bridge, mac, newAddress, model, vhost, vlan, ipv6);
    }

    public NicSpec withMac(String newMac) {
        return new NicSpec(bridge, newMac, address, model, vhost, vlan, ipv6);
    }

    public NicSpec withVlan(int id) {
        return new NicSpec(bridge, mac, address, model, vhost, Optional.of(id), ipv6);
    }

    public NicSpec withIpv6(Ipv6 mode) {
        return new NicSpec(bridge, mac, address, model, vhost, vlan, mode);
    }
}
