package dev.belay.qemu.network;

/**
 * A network device of this server.
 *
 * @param masterIndex index of the bridge or bond that it is in; 0: none
 * @param parentIndex index of the device on which it stands, as a VLAN does; 0: none
 * @param address its MAC, as {@code 02:00:00:00:00:01}; empty: it has none
 * @param hasCarrier it is switched on, and the cable leads somewhere
 * @param kind in the kernel's words: {@code bridge}, {@code tun}, {@code veth}; empty for a card
 * @param alias what somebody wrote on it
 * @param spanningTree of a bridge: it speaks the spanning tree protocol
 * @param vlanAware of a bridge: it filters VLANs by port
 */
public record Link(
        int index,
        String name,
        int masterIndex,
        int parentIndex,
        String address,
        boolean hasCarrier,
        int mtu,
        String kind,
        String alias,
        boolean spanningTree,
        boolean vlanAware) {
    public boolean isBridge() {
        return kind.equals("bridge");
    }
}
