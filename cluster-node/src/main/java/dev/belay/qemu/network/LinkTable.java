package dev.belay.qemu.network;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the kernel's network devices by parsing rtnetlink messages. These messages report a lost
 * carrier immediately, without polling. This class is not thread-safe.
 */
public final class LinkTable {
    private static final int NLM_F_DUMP = 0x300;
    private static final short NLMSG_DONE = 3;
    private static final short RTM_NEWLINK = 16;
    private static final short RTM_DELLINK = 17;
    private static final short RTM_GETLINK = 18;

    /** The size of {@code struct ifinfomsg}: family, type, index, flags and change mask. */
    private static final int LINK_HEADER_BYTES = 16;

    private static final int IFF_LOWER_UP = 0x10000;
    private static final int IFLA_ADDRESS = 1;
    private static final int IFLA_IFNAME = 3;
    private static final int IFLA_MTU = 4;
    private static final int IFLA_LINK = 5;
    private static final int IFLA_MASTER = 10;
    private static final int IFLA_LINKINFO = 18;
    private static final int IFLA_IFALIAS = 20;

    /**
     * This attribute is present if the parent device is in another network namespace. The parent's
     * index is then not valid locally.
     */
    private static final int IFLA_LINK_NETNSID = 37;

    private static final int IFLA_INFO_KIND = 1;
    private static final int IFLA_INFO_DATA = 2;
    private static final int IFLA_BR_STP_STATE = 5;
    private static final int IFLA_BR_VLAN_FILTERING = 7;
    private static final int NLA_F_NESTED = 0x8000;

    private final Map<Integer, Link> linksByIndex = new HashMap<>();

    /**
     * Returns the devices in the calling thread's network namespace.
     *
     * @param timeout how long to wait for each reply from the kernel
     */
    public static List<Link> read(Duration timeout) throws IOException {
        try (var netlink = Netlink.open(Netlink.Subsystem.ROUTE, timeout)) {
            netlink.send(dumpRequest());
            var table = new LinkTable();
            while (!table.applyMessages(netlink.receive())) {
                // Continue until the end of the dump, which comes in several parts.
            }
            return table.links();
        }
    }

    static ByteBuffer dumpRequest() {
        return ByteBuffer.allocate(Netlink.HEADER_BYTES + LINK_HEADER_BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(Netlink.HEADER_BYTES + LINK_HEADER_BYTES)
                .putShort(RTM_GETLINK)
                .putShort((short) (Netlink.NLM_F_REQUEST | NLM_F_DUMP))
                .putInt(1)
                .putInt(0)
                .put(new byte[LINK_HEADER_BYTES])
                .flip();
    }

    List<Link> links() {
        return linksByIndex.values().stream().sorted(Comparator.comparingInt(Link::index)).toList();
    }

    /**
     * Updates the table from the kernel's messages. Returns true if they include the end of the
     * reply to {@link #dumpRequest}.
     */
    boolean applyMessages(ByteBuffer messages) throws IOException {
        boolean isDumpComplete = false;
        while (messages.remaining() >= Netlink.HEADER_BYTES) {
            var start = messages.position();
            var length = messages.getInt(start);
            if (length < Netlink.HEADER_BYTES || length > messages.remaining()) {
                throw new IOException("invalid netlink message length: " + length + " bytes");
            }
            var type = messages.getShort(start + 4);
            isDumpComplete |= type == NLMSG_DONE;
            if (type == RTM_NEWLINK || type == RTM_DELLINK) {
                applyLinkMessage(
                        type, slice(messages, start + Netlink.HEADER_BYTES, start + length));
            }
            messages.position(Math.min(messages.limit(), start + Netlink.align(length)));
        }
        return isDumpComplete;
    }

    /**
     * Ignores messages for a specific address family, because they describe only one role of a
     * device, such as being a bridge port.
     */
    private void applyLinkMessage(short type, ByteBuffer message) {
        if (message.get(0) != 0) {
            return;
        }
        var index = message.getInt(4);
        if (type == RTM_DELLINK) {
            linksByIndex.remove(index);
        } else {
            boolean hasCarrier = (message.getInt(8) & IFF_LOWER_UP) != 0;
            linksByIndex.put(
                    index,
                    parseLink(
                            index,
                            hasCarrier,
                            parseAttributes(slice(message, LINK_HEADER_BYTES, message.limit()))));
        }
    }

    private static Link parseLink(
            int index, boolean hasCarrier, Map<Integer, ByteBuffer> attributes) {
        var linkInfo = nestedAttributes(attributes, IFLA_LINKINFO);
        var kind = stringAttribute(linkInfo, IFLA_INFO_KIND);
        var bridgeAttributes =
                kind.equals("bridge")
                        ? nestedAttributes(linkInfo, IFLA_INFO_DATA)
                        : Map.<Integer, ByteBuffer>of();
        return new Link(
                index,
                stringAttribute(attributes, IFLA_IFNAME),
                intAttribute(attributes, IFLA_MASTER),
                attributes.containsKey(IFLA_LINK_NETNSID) ? 0 : intAttribute(attributes, IFLA_LINK),
                formatMac(attributes.get(IFLA_ADDRESS)),
                hasCarrier,
                intAttribute(attributes, IFLA_MTU),
                kind,
                stringAttribute(attributes, IFLA_IFALIAS),
                intAttribute(bridgeAttributes, IFLA_BR_STP_STATE) != 0,
                intAttribute(bridgeAttributes, IFLA_BR_VLAN_FILTERING) != 0);
    }

    private static Map<Integer, ByteBuffer> nestedAttributes(
            Map<Integer, ByteBuffer> attributes, int type) {
        var nested = attributes.get(type);
        return nested == null ? Map.of() : parseAttributes(nested);
    }

    private static Map<Integer, ByteBuffer> parseAttributes(ByteBuffer buffer) {
        var attributes = new HashMap<Integer, ByteBuffer>();
        for (int offset = 0; offset + 4 <= buffer.limit(); ) {
            int length = Short.toUnsignedInt(buffer.getShort(offset));
            if (length < 4 || offset + length > buffer.limit()) {
                break;
            }
            attributes.put(
                    Short.toUnsignedInt(buffer.getShort(offset + 2)) & ~NLA_F_NESTED,
                    slice(buffer, offset + 4, offset + length));
            offset += Netlink.align(length);
        }
        return attributes;
    }

    private static ByteBuffer slice(ByteBuffer buffer, int from, int to) {
        return buffer.slice(from, to - from).order(ByteOrder.nativeOrder());
    }

    private static String formatMac(@Nullable ByteBuffer address) {
        if (address == null || address.limit() != 6) {
            return "";
        }
        var bytes = new byte[6];
        address.duplicate().position(0).get(bytes);
        return HexFormat.ofDelimiter(":").formatHex(bytes);
    }

    /** Returns an integer attribute of one, two or four bytes, or 0 if it is absent. */
    private static int intAttribute(Map<Integer, ByteBuffer> attributes, int type) {
        var value = attributes.get(type);
        if (value == null) {
            return 0;
        }
        return switch (value.limit()) {
            case 1 -> value.get(0);
            case 2 -> value.getShort(0);
            case 4 -> value.getInt(0);
            default -> 0;
        };
    }

    /** Returns a NUL-terminated string attribute, or an empty string if it is absent. */
    private static String stringAttribute(Map<Integer, ByteBuffer> attributes, int type) {
        var value = attributes.get(type);
        return value == null || value.limit() == 0
                ? ""
                : UTF_8.decode(value.duplicate().position(0)).toString().replace("\0", "");
    }
}
