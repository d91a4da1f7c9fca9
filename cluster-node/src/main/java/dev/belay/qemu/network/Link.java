package dev.belay.qemu.network;

/**
 * A network device on this server.
 *
 * @param masterIndex the index of the bridge or bond that contains the device, or 0
 * @param parentIndex the index of the underlying device, such as the parent of a VLAN, or 0
 * @param macAddress the MAC address, such as {@code 02:00:00:00:00:01}, or empty if there is none
 * @param hasCarrier whether the device is up and connected
 * @param kind the kernel's device type, such as {@code bridge}, {@code tun} or {@code veth}; empty
 *     for a physical NIC
 * @param alias the free-form description of the device
 * @param spanningTree whether the device is a bridge that runs the spanning tree protocol
 * @param vlanAware whether the device is a bridge that filters VLANs by port
 */
public record Link(
        int index,
        String name,
        int masterIndex,
        int parentIndex,
        String macAddress,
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
