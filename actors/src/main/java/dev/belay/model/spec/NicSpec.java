package dev.belay.model.spec;

import dev.belay.model.Since;
import java.util.Optional;

/**
 * The specification of a VM's NIC.
 *
 * @param bridge the host bridge to which the NIC's tap device is attached
 * @param mac for example {@code 52:54:00:12:34:56}; empty in a request that lets Belay choose
 * @param address the guest's IP address as entered by the user; Belay displays it but does not
 *     configure it
 * @param vhost whether the kernel's vhost-net, rather than QEMU, forwards the packets
 * @param vlan the VLAN ID with which the server tags the frames; the guest sees no tags
 * @param ipv6 ignored; kept for compatibility
 */
public record NicSpec(
        String bridge,
        String mac,
        Optional<String> address,
        @Since(2) NicModel model,
        @Since(3) boolean vhost,
        @Since(3) Optional<Integer> vlan,
        @Since(3) Ipv6 ipv6) {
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

    public NicSpec withConnection(String newBridge, Optional<Integer> newVlan) {
        return new NicSpec(newBridge, mac, address, model, vhost, newVlan, ipv6);
    }

    public boolean hasConnectionOf(NicSpec other) {
        return bridge.equals(other.bridge) && vlan.equals(other.vlan);
    }

    public NicSpec withMac(String newMac) {
        return new NicSpec(bridge, newMac, address, model, vhost, vlan, ipv6);
    }

    public NicSpec withVlan(int id) {
        return new NicSpec(bridge, mac, address, model, vhost, Optional.of(id), ipv6);
    }
}
