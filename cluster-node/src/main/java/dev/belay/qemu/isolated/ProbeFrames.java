package dev.belay.qemu.isolated;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.net.Inet4Address;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The Ethernet frames with which Belay opens a TCP connection to an isolated guest. The server's
 * own network stack would reach the real VM at that address.
 */
final class ProbeFrames {
    private static final byte[] OWN_MAC = {2, 0x42, 0x45, 0x4c, 0x41, 0x59};
    private static final short ARP = 0x0806;
    private static final short IPV4 = 0x0800;
    private static final byte TCP = 6;
    private static final byte UDP = 17;
    private static final int SYN = 0x02;
    private static final int SYN_ACK = 0x12;
    private static final int DHCP_SERVER_PORT = 67;
    private static final int ETHERNET_BYTES = 14;
    private static final int IP_BYTES = 20;
    private static final int TCP_BYTES = 20;
    private static final int ARP_BYTES = 28;
    private static final int MIN_FRAME_BYTES = 60;

    private final int guestAddress;
    private final int ownAddress;
    private final int port;

    ProbeFrames(Inet4Address guest, int port) {
        guestAddress = ByteBuffer.wrap(guest.getAddress()).getInt();
        // The guest's closest neighbor is in its subnet, whatever its prefix length.
        ownAddress = (guestAddress & ~3) | ((guestAddress & 3) == 1 ? 2 : 1);
        this.port = port;
    }

    byte[] syn(String guestMac, int ownPort) {
        int tcpStart = ETHERNET_BYTES + IP_BYTES;
        var frame = ByteBuffer.allocate(MIN_FRAME_BYTES);
        putHeader(frame, HexFormat.ofDelimiter(":").parseHex(guestMac), IPV4)
                .put((byte) 0x45)
                .put((byte) 0)
                .putShort((short) (IP_BYTES + TCP_BYTES))
                .putInt(0)
                .put((byte) 64)
                .put(TCP)
                .putShort((short) 0)
                .putInt(ownAddress)
                .putInt(guestAddress)
                .putShort((short) ownPort)
                .putShort((short) port)
                .putInt(ownPort)
                .putInt(0)
                .put((byte) (TCP_BYTES << 2))
                .put((byte) SYN)
                .putShort((short) 8192);
        frame.putShort(ETHERNET_BYTES + 10, checksum(frame, ETHERNET_BYTES, IP_BYTES, 0));
        // The TCP checksum also covers both addresses, which precede the segment.
        frame.putShort(
                tcpStart + 16, checksum(frame, tcpStart - 8, 8 + TCP_BYTES, TCP + TCP_BYTES));
        return frame.array();
    }

    /** Returns the port of the connection that the guest accepts with this frame. */
    OptionalInt acceptedPort(ByteBuffer frame) {
        int start = payloadStart(frame, TCP, TCP_BYTES);
        return start > 0
                        && frame.getInt(ETHERNET_BYTES + 12) == guestAddress
                        && frame.getChar(start) == port
                        && (frame.get(start + 13) & 0x17) == SYN_ACK
                ? OptionalInt.of(frame.getChar(start + 2))
                : OptionalInt.empty();
    }

    /** Answers only for the probe's own address. The rest of the network is absent. */
    Optional<byte[]> arpReply(ByteBuffer frame) {
        if (frame.limit() < ETHERNET_BYTES + ARP_BYTES
                || frame.getShort(12) != ARP
                || frame.getShort(20) != 1
                || frame.getInt(28) != guestAddress
                || frame.getInt(38) != ownAddress) {
            return Optional.empty();
        }
        var guestMac = new byte[OWN_MAC.length];
        frame.get(22, guestMac);
        var reply = ByteBuffer.allocate(MIN_FRAME_BYTES);
        putHeader(reply, guestMac, ARP)
                .putShort((short) 1)
                .putShort(IPV4)
                .put((byte) 6)
                .put((byte) 4)
                .putShort((short) 2)
                .put(OWN_MAC)
                .putInt(ownAddress)
                .put(guestMac)
                .putInt(guestAddress);
        return Optional.of(reply.array());
    }

    /** A guest that has the address must ask for the probe's before it can answer at all. */
    boolean showsGuestAddress(ByteBuffer frame) {
        return frame.limit() >= ETHERNET_BYTES + ARP_BYTES
                && frame.getShort(12) == ARP
                && frame.getInt(28) == guestAddress;
    }

    /** Firmware that found no boot disk also asks for an address, which does not count. */
    static boolean isDhcpRequestOfSystem(ByteBuffer frame) {
        int start = payloadStart(frame, UDP, 8);
        if (start == 0 || frame.getChar(start + 2) != DHCP_SERVER_PORT) {
            return false;
        }
        var text = ISO_8859_1.decode(frame.duplicate()).toString();
        return !text.contains("PXEClient") && !text.contains("HTTPClient");
    }

    /** Returns 0 unless the frame is an IPv4 packet of this protocol with a whole header. */
    private static int payloadStart(ByteBuffer frame, byte protocol, int headerBytes) {
        if (frame.limit() < ETHERNET_BYTES + IP_BYTES
                || frame.getShort(12) != IPV4
                || frame.get(ETHERNET_BYTES + 9) != protocol) {
            return 0;
        }
        int start = ETHERNET_BYTES + 4 * (frame.get(ETHERNET_BYTES) & 0xf);
        return start + headerBytes <= frame.limit() ? start : 0;
    }

    private static ByteBuffer putHeader(ByteBuffer frame, byte[] destination, short type) {
        return frame.put(destination).put(OWN_MAC).putShort(type);
    }

    private static short checksum(ByteBuffer frame, int start, int length, int initial) {
        int sum = initial;
        for (int i = start; i < start + length; i += 2) {
            sum += frame.getChar(i);
        }
        sum = (sum & 0xffff) + (sum >> 16);
        return (short) ~(sum + (sum >> 16));
    }
}
