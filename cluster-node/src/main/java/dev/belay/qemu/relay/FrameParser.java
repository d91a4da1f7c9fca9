package dev.belay.qemu.relay;

import java.nio.ByteBuffer;

/**
 * Parses a guest's frame. Anything malformed or unknown becomes {@link Frame.Opaque}, so it can
 * cost a checkpoint but is never released wrongly.
 */
final class FrameParser {
    private static final int MAC_ADDRESS_BYTES = 12;
    private static final int VLAN_TAG_BYTES = 4;
    private static final int MAX_VLAN_TAGS = 2;
    private static final int VLAN = 0x8100;
    private static final int SERVICE_VLAN = 0x88a8;
    private static final int IPV4 = 0x0800;
    private static final int IPV6 = 0x86dd;
    private static final int IPV4_WITHOUT_OPTIONS = 0x45;
    private static final int IPV4_FRAGMENT_MASK = 0x3fff;
    private static final int IPV4_HEADER_BYTES = 20;
    private static final int IPV6_HEADER_BYTES = 40;
    private static final int TCP_HEADER_BYTES = 20;
    private static final int PORT_BYTES = 4;
    private static final int TCP = 6;
    private static final int UDP = 17;

    private static final int FIN = 0x01;
    private static final int SYN = 0x02;
    private static final int RST = 0x04;
    private static final int ACK = 0x10;
    private static final int URG = 0x20;

    private static final int OPTION_END = 0;
    private static final int OPTION_NOP = 1;
    private static final int OPTION_SACK = 5;
    private static final int OPTION_TIMESTAMP = 8;

    private final ByteBuffer message;
    private final ByteBuffer ethernet;
    private final StringBuilder flowKey = new StringBuilder(64);

    private FrameParser(ByteBuffer message) {
        this.message = message;
        this.ethernet = FrameReader.ethernetFrame(message);
    }

    static Frame parse(ByteBuffer message) {
        return new FrameParser(message).parseEthernet();
    }

    private Frame parseEthernet() {
        int typeOffset = MAC_ADDRESS_BYTES;
        for (int tags = 0; tags < MAX_VLAN_TAGS && isVlanTag(typeOffset); tags++) {
            typeOffset += VLAN_TAG_BYTES;
        }
        int ip = typeOffset + Short.BYTES;
        addToKey(0, ip);
        if (shortAt(typeOffset) == IPV4
                && byteAt(ip) == IPV4_WITHOUT_OPTIONS
                && (shortAt(ip + 6) & IPV4_FRAGMENT_MASK) == 0) {
            addToKey(ip + 12, ip + IPV4_HEADER_BYTES);
            return parseTransport(byteAt(ip + 9), ip + IPV4_HEADER_BYTES, ip + shortAt(ip + 2));
        }
        if (shortAt(typeOffset) == IPV6) {
            int start = ip + IPV6_HEADER_BYTES;
            addToKey(ip + 8, start);
            return parseTransport(byteAt(ip + 6), start, start + shortAt(ip + 4));
        }
        return opaque(0, ethernet.limit(), Frame.Handshake.NONE);
    }

    private boolean isVlanTag(int offset) {
        return shortAt(offset) == VLAN || shortAt(offset) == SERVICE_VLAN;
    }

    /** The rest of the IP header is ignored, because its identification and flow label vary. */
    private Frame parseTransport(int protocol, int start, int declaredEnd) {
        // A frame that the host splits into packets need not declare its length.
        int offloadSize = FrameReader.offloadSegmentSize(message);
        int end = offloadSize == 0 ? declaredEnd : ethernet.limit();
        if (end <= start || end > ethernet.limit()) {
            return opaque(0, ethernet.limit(), Frame.Handshake.NONE);
        }
        flowKey.append((char) protocol);
        if (protocol == TCP || protocol == UDP) {
            addToKey(start, start + PORT_BYTES);
        }
        if (protocol == TCP) {
            return parseTcp(start, end);
        }
        // Unlike in TCP, it matters where the host splits these bytes.
        flowKey.append((char) offloadSize);
        return opaque(start, end, Frame.Handshake.NONE);
    }

    private Frame parseTcp(int start, int end) {
        int options = start + TCP_HEADER_BYTES;
        int payload = start + (byteAt(start + 12) >> 4) * Integer.BYTES;
        int flags = byteAt(start + 13);
        if ((flags & SYN) != 0) {
            return opaque(
                    start, end, (flags & ACK) == 0 ? Frame.Handshake.SYN : Frame.Handshake.SYN_ACK);
        }
        if (payload < options
                || payload > end
                || (flags & (ACK | RST | URG)) != ACK
                || !mayOptionsDiffer(options, payload)) {
            return opaque(start, end, Frame.Handshake.NONE);
        }
        return new Frame.Segment(
                message,
                flowKey.toString(),
                ethernet.getInt(start + 4),
                ethernet.getInt(start + 8),
                (flags & FIN) != 0,
                ethernet.slice(payload, end - payload));
    }

    /** TCP recovers from different timestamps and SACK blocks. Other options may carry state. */
    private boolean mayOptionsDiffer(int start, int end) {
        int offset = start;
        while (offset < end && byteAt(offset) != OPTION_END) {
            switch (byteAt(offset)) {
                case OPTION_NOP -> offset++;
                case OPTION_SACK, OPTION_TIMESTAMP -> offset += Math.max(2, byteAt(offset + 1));
                default -> {
                    return false;
                }
            }
        }
        return true;
    }

    private Frame opaque(int start, int end, Frame.Handshake handshake) {
        return new Frame.Opaque(
                message, flowKey.toString(), ethernet.slice(start, end - start), handshake);
    }

    private void addToKey(int start, int end) {
        for (int offset = start; offset < end; offset++) {
            flowKey.append((char) byteAt(offset));
        }
    }

    /** Reads zeros beyond the end, so that a truncated header needs no special case. */
    private int byteAt(int offset) {
        return offset < ethernet.limit() ? Byte.toUnsignedInt(ethernet.get(offset)) : 0;
    }

    private int shortAt(int offset) {
        return (byteAt(offset) << Byte.SIZE) | byteAt(offset + 1);
    }
}
