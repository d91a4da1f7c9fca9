package dev.belay.qemu.network;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The kernel's list of network devices, in its own words (rtnetlink): a carrier that is lost is
 * told at once, and nobody has to start {@code ip} to look. Not thread-safe.
 */
public final class LinkTable {
    private static final int DUMP = 0x300;
    private static final short DONE = 3;
    private static final short NEW_LINK = 16;
    private static final short DELETE_LINK = 17;
    private static final short GET_LINK = 18;

    /** Family, type, index, flags and a mask. */
    private static final int LINK = 16;

    private static final int LOWER_UP = 0x10000;
    private static final int ADDRESS = 1;
    private static final int NAME = 3;
    private static final int MTU = 4;
    private static final int BELOW = 5;
    private static final int MASTER = 10;
    private static final int INFO = 18;
    private static final int ALIAS = 20;

    /** What is below is in another network namespace, so its index means nothing here. */
    private static final int ELSEWHERE = 37;

    private static final int INFO_KIND = 1;
    private static final int INFO_DATA = 2;
    private static final int BRIDGE_SPANNING_TREE = 5;
    private static final int BRIDGE_VLAN_FILTERING = 7;
    private static final int NESTED = 0x8000;

    private final Map<Integer, Link> links = new HashMap<>();

    /**
     * The devices as they are now, in the calling thread's network namespace.
     *
     * @param patience how long the kernel may take for each answer
     */
    public static List<Link> read(Duration patience) throws IOException {
        try (var kernel = Netlink.open(Netlink.Subsystem.ROUTE, patience)) {
            kernel.send(question());
            var table = new LinkTable();
            while (!table.hear(kernel.receive())) {
                // The list comes in several parts.
            }
            return table.all();
        }
    }

    /** Asks for all devices. */
    static ByteBuffer question() {
        return ByteBuffer.allocate(Netlink.HEADER + LINK)
                .order(ByteOrder.nativeOrder())
                .putInt(Netlink.HEADER + LINK)
                .putShort(GET_LINK)
                .putShort((short) (Netlink.REQUEST | DUMP))
                .putInt(1)
                .putInt(0)
                .put(new byte[LINK])
                .flip();
    }

    List<Link> all() {
        return links.values().stream().sorted(Comparator.comparingInt(Link::index)).toList();
    }

    /** Takes in what the kernel says; returns whether that was the end of a list. */
    boolean hear(ByteBuffer answer) throws IOException {
        boolean done = false;
        while (answer.remaining() >= Netlink.HEADER) {
            var start = answer.position();
            var length = answer.getInt(start);
            if (length < Netlink.HEADER || length > answer.remaining()) {
                throw new IOException("invalid netlink message length: " + length + " bytes");
            }
            var type = answer.getShort(start + 4);
            done |= type == DONE;
            if (type == NEW_LINK || type == DELETE_LINK) {
                hear(type, part(answer, start + Netlink.HEADER, start + length));
            }
            answer.position(Math.min(answer.limit(), start + Netlink.aligned(length)));
        }
        return done;
    }

    /** Other families tell of a device as a port of a bridge, say; that is no list of its own. */
    private void hear(short type, ByteBuffer message) {
        if (message.get(0) != 0) {
            return;
        }
        var index = message.getInt(4);
        if (type == DELETE_LINK) {
            links.remove(index);
        } else {
            boolean carrier = (message.getInt(8) & LOWER_UP) != 0;
            links.put(
                    index, link(index, carrier, attributes(part(message, LINK, message.limit()))));
        }
    }

    private static Link link(int index, boolean carrier, Map<Integer, ByteBuffer> attributes) {
        var info = nested(attributes, INFO);
        var kind = text(info, INFO_KIND);
        var bridge =
                kind.equals("bridge") ? nested(info, INFO_DATA) : Map.<Integer, ByteBuffer>of();
        return new Link(
                index,
                text(attributes, NAME),
                number(attributes, MASTER),
                attributes.containsKey(ELSEWHERE) ? 0 : number(attributes, BELOW),
                mac(attributes.get(ADDRESS)),
                carrier,
                number(attributes, MTU),
                kind,
                text(attributes, ALIAS),
                number(bridge, BRIDGE_SPANNING_TREE) != 0,
                number(bridge, BRIDGE_VLAN_FILTERING) != 0);
    }

    private static Map<Integer, ByteBuffer> nested(Map<Integer, ByteBuffer> attributes, int type) {
        var nested = attributes.get(type);
        return nested == null ? Map.of() : attributes(nested);
    }

    private static Map<Integer, ByteBuffer> attributes(ByteBuffer list) {
        var attributes = new HashMap<Integer, ByteBuffer>();
        for (int at = 0; at + 4 <= list.limit(); ) {
            int length = Short.toUnsignedInt(list.getShort(at));
            if (length < 4 || at + length > list.limit()) {
                break;
            }
            attributes.put(
                    Short.toUnsignedInt(list.getShort(at + 2)) & ~NESTED,
                    part(list, at + 4, at + length));
            at += Netlink.aligned(length);
        }
        return attributes;
    }

    private static ByteBuffer part(ByteBuffer of, int from, int to) {
        return of.slice(from, to - from).order(ByteOrder.nativeOrder());
    }

    private static String mac(@Nullable ByteBuffer address) {
        if (address == null || address.limit() != 6) {
            return "";
        }
        var bytes = new byte[6];
        address.duplicate().position(0).get(bytes);
        return HexFormat.ofDelimiter(":").formatHex(bytes);
    }

    /** Of one, two or four bytes; 0 where it is not told. */
    private static int number(Map<Integer, ByteBuffer> attributes, int type) {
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

    /** Ends with a zero. */
    private static String text(Map<Integer, ByteBuffer> attributes, int type) {
        var value = attributes.get(type);
        return value == null || value.limit() == 0
                ? ""
                : StandardCharsets.UTF_8
                        .decode(value.duplicate().position(0))
                        .toString()
                        .replace("\0", "");
    }
}
