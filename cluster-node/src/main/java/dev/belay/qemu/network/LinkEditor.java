package dev.belay.qemu.network;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;

/**
 * Creates, attaches and deletes network devices. These changes must be fast, because guests wait
 * for them. This class uses netlink instead of the {@code ip} command, which is slow to start on a
 * busy server.
 *
 * <p>Each change is complete when its method returns, and applies to the network namespace of the
 * thread that called {@link #open}. This class is not thread-safe.
 */
public final class LinkEditor implements AutoCloseable {
    private static final int MAX_MESSAGE_BYTES = 1024;
    private static final short RTM_NEWLINK = 16;
    private static final short RTM_DELLINK = 17;
    private static final short RTM_SETLINK = 19;
    private static final int CREATE_EXCLUSIVE = 0x600;
    private static final int IFF_UP = 1;

    private static final int IFLA_ADDRESS = 1;
    private static final int IFLA_IFNAME = 3;
    private static final int IFLA_MTU = 4;
    private static final int IFLA_MASTER = 10;
    private static final int IFLA_LINKINFO = 18;
    private static final int IFLA_IFALIAS = 20;
    private static final int IFLA_AF_SPEC = 26;
    private static final int AF_INET6 = 10;
    private static final int IFLA_INET6_ADDR_GEN_MODE = 8;
    private static final byte IN6_ADDR_GEN_MODE_NONE = 1;
    private static final int IFLA_INFO_KIND = 1;
    private static final int IFLA_INFO_DATA = 2;
    private static final int IFLA_INFO_SLAVE_KIND = 4;
    private static final int IFLA_INFO_SLAVE_DATA = 5;
    private static final int IFLA_BRPORT_MULTICAST_ROUTER = 25;
    private static final byte MDB_RTR_TYPE_PERM = 2;
    private static final int IFLA_BR_MCAST_SNOOPING = 23;
    private static final int IFLA_VXLAN_ID = 1;
    private static final int IFLA_VXLAN_GROUP = 2;
    private static final int IFLA_VXLAN_LOCAL = 4;
    private static final int IFLA_VXLAN_LEARNING = 7;
    private static final int IFLA_VXLAN_PORT = 15;
    private static final int IFLA_VXLAN_GROUP6 = 16;
    private static final int IFLA_VXLAN_LOCAL6 = 17;
    private static final int NLA_F_NESTED = 0x8000;

    private final Netlink netlink;
    private int sequenceNumber;
    private int changeCount;

    private LinkEditor(Netlink netlink) {
        this.netlink = netlink;
    }

    public static LinkEditor open(Duration timeoutPerChange) throws IOException {
        return new LinkEditor(Netlink.open(Netlink.Subsystem.ROUTE, timeoutPerChange));
    }

    public int changeCount() {
        return changeCount;
    }

    /**
     * Creates a bridge that is down and has no IP addresses. The bridge floods all multicast,
     * because it does not track which ports have joined a multicast group.
     *
     * @param mac the six-byte MAC address
     */
    public void createBridge(String name, byte[] mac, int mtu) throws IOException {
        var message = linkMessage(RTM_NEWLINK, CREATE_EXCLUSIVE, 0, name, false);
        putAttribute(message, IFLA_ADDRESS, mac);
        putAttribute(message, IFLA_MTU, mtu);
        int infoStart = beginNestedAttribute(message, IFLA_LINKINFO);
        putAttribute(message, IFLA_INFO_KIND, "bridge");
        int dataStart = beginNestedAttribute(message, IFLA_INFO_DATA);
        putAttribute(message, IFLA_BR_MCAST_SNOOPING, (byte) 0);
        endAttribute(message, dataStart);
        endAttribute(message, infoStart);
        apply(message, "create bridge " + name);
        disableLinkLocalAddress(name);
    }

    /**
     * Creates a VXLAN tunnel that is down and is not bound to an underlying device. If a packet is
     * too large for the route, the kernel notifies the sender or fragments the packet.
     *
     * @param vxlanId 24 bits; must match at both ends
     */
    public void createTunnel(
            String name,
            byte[] mac,
            int mtu,
            int vxlanId,
            InetAddress local,
            InetAddress remote,
            int udpPort)
            throws IOException {
        boolean ipv4 = local.getAddress().length == 4;
        var message = linkMessage(RTM_NEWLINK, CREATE_EXCLUSIVE, 0, name, false);
        putAttribute(message, IFLA_ADDRESS, mac);
        putAttribute(message, IFLA_MTU, mtu);
        int infoStart = beginNestedAttribute(message, IFLA_LINKINFO);
        putAttribute(message, IFLA_INFO_KIND, "vxlan");
        int dataStart = beginNestedAttribute(message, IFLA_INFO_DATA);
        putAttribute(message, IFLA_VXLAN_ID, vxlanId);
        putAttribute(message, ipv4 ? IFLA_VXLAN_LOCAL : IFLA_VXLAN_LOCAL6, local.getAddress());
        putAttribute(message, ipv4 ? IFLA_VXLAN_GROUP : IFLA_VXLAN_GROUP6, remote.getAddress());
        putAttribute(message, IFLA_VXLAN_LEARNING, (byte) 0);
        putAttribute(message, IFLA_VXLAN_PORT, new byte[] {(byte) (udpPort >> 8), (byte) udpPort});
        endAttribute(message, dataStart);
        endAttribute(message, infoStart);
        apply(message, "create tunnel " + name);
        disableLinkLocalAddress(name);
    }

    private void disableLinkLocalAddress(String name) throws IOException {
        var message = linkMessage(RTM_SETLINK, 0, 0, name, false);
        int familiesStart = beginNestedAttribute(message, IFLA_AF_SPEC);
        int familyStart = beginNestedAttribute(message, AF_INET6);
        putAttribute(message, IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE);
        endAttribute(message, familyStart);
        endAttribute(message, familiesStart);
        // Errors are ignored: a kernel without IPv6 rejects the request, but such a kernel assigns
        // no link-local address anyway.
        sendRequest(message);
    }

    /** Moves the device into the bridge and brings the device up. */
    public void attach(String name, int bridgeIndex) throws IOException {
        var message = linkMessage(RTM_SETLINK, 0, 0, name, true);
        putAttribute(message, IFLA_MASTER, bridgeIndex);
        apply(message, "attach " + name + " to a bridge");
    }

    /**
     * Makes the bridge forward all multicast to the given port. This is needed when the guests
     * behind the port joined their multicast groups on a different bridge.
     */
    public void forwardAllMulticast(String portName) throws IOException {
        var message = linkMessage(RTM_NEWLINK, 0, 0, portName, false);
        int infoStart = beginNestedAttribute(message, IFLA_LINKINFO);
        putAttribute(message, IFLA_INFO_SLAVE_KIND, "bridge");
        int dataStart = beginNestedAttribute(message, IFLA_INFO_SLAVE_DATA);
        putAttribute(message, IFLA_BRPORT_MULTICAST_ROUTER, MDB_RTR_TYPE_PERM);
        endAttribute(message, dataStart);
        endAttribute(message, infoStart);
        apply(message, "make " + portName + " a multicast router port");
    }

    public void bringUp(String name) throws IOException {
        apply(linkMessage(RTM_SETLINK, 0, 0, name, true), "bring up " + name);
    }

    /**
     * Sets the device's alias, a free-form description that the kernel keeps even if this process
     * restarts.
     */
    public void setAlias(String name, String alias) throws IOException {
        var message = linkMessage(RTM_SETLINK, 0, 0, name, false);
        putAttribute(message, IFLA_IFALIAS, alias);
        apply(message, "set the alias of " + name);
    }

    public void delete(Link link) throws IOException {
        apply(
                linkMessage(RTM_DELLINK, 0, link.index(), link.name(), false),
                "remove " + link.name());
    }

    private ByteBuffer linkMessage(short type, int flags, int index, String name, boolean up) {
        var message =
                ByteBuffer.allocate(MAX_MESSAGE_BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putInt(0)
                        .putShort(type)
                        .putShort((short) (Netlink.NLM_F_REQUEST | Netlink.NLM_F_ACK | flags))
                        .putInt(++sequenceNumber)
                        .putInt(0)
                        // struct ifinfomsg: family and device type (both unspecified), index,
                        // flags, change mask.
                        .putInt(0)
                        .putInt(index)
                        .putInt(up ? IFF_UP : 0)
                        .putInt(up ? IFF_UP : 0);
        if (index == 0) {
            putAttribute(message, IFLA_IFNAME, name);
        }
        return message;
    }

    private void apply(ByteBuffer message, String action) throws IOException {
        int error = sendRequest(message);
        if (error != 0) {
            throw new IOException("the kernel refused to %s, error %d".formatted(action, error));
        }
        changeCount++;
    }

    /** Returns the kernel's error code, or 0 on success. */
    private int sendRequest(ByteBuffer message) throws IOException {
        netlink.send(message.putInt(0, message.position()).flip());
        return netlink.awaitAck(sequenceNumber, sequenceNumber);
    }

    private static int beginNestedAttribute(ByteBuffer message, int type) {
        var start = message.position();
        message.putShort((short) 0).putShort((short) (type | NLA_F_NESTED));
        return start;
    }

    private static void endAttribute(ByteBuffer message, int start) {
        var length = message.position() - start;
        message.putShort(start, (short) length);
        message.position(start + Netlink.align(length));
    }

    private static void putAttribute(ByteBuffer message, int type, byte[] value) {
        var start = message.position();
        message.putShort((short) 0).putShort((short) type).put(value);
        endAttribute(message, start);
    }

    private static void putAttribute(ByteBuffer message, int type, byte value) {
        putAttribute(message, type, new byte[] {value});
    }

    private static void putAttribute(ByteBuffer message, int type, int value) {
        putAttribute(
                message,
                type,
                ByteBuffer.allocate(Integer.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putInt(value)
                        .array());
    }

    private static void putAttribute(ByteBuffer message, int type, String value) {
        putAttribute(message, type, (value + "\0").getBytes(UTF_8));
    }

    @Override
    public void close() {
        netlink.close();
    }
}
