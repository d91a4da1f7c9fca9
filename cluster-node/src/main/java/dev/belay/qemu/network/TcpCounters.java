package dev.belay.qemu.network;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The kernel's statistics for one TCP connection. The kernels of the two hosts acknowledge packets
 * themselves, so busy or hung processes do not affect these values.
 *
 * @param lostPackets the retransmissions, except those that turned out to be unnecessary
 */
public record TcpCounters(
        InetAddress local,
        InetAddress remote,
        int sentPackets,
        int lostPackets,
        long acknowledgedBytes,
        long receivedBytes,
        int roundTripMicros) {
    private static final byte AF_INET = 2;
    private static final byte AF_INET6 = 10;
    private static final byte IPPROTO_TCP = 6;
    private static final short SOCK_DIAG_BY_FAMILY = 20;
    private static final int NLM_F_DUMP = 0x300;
    private static final int NLMSG_DONE = 3;
    private static final int INET_DIAG_INFO = 2;
    private static final int TCPF_ESTABLISHED = 2;
    private static final int REQUEST_BYTES = Netlink.HEADER_BYTES + 56;

    // Offsets in struct inet_diag_msg
    private static final int SOURCE = 8;
    private static final int DESTINATION = 24;
    private static final int COOKIE = 44;
    private static final int ATTRIBUTES = 72;

    // Offsets in struct tcp_info
    private static final int RTT = 68;
    private static final int TOTAL_RETRANS = 100;
    private static final int BYTES_ACKED = 120;
    private static final int BYTES_RECEIVED = 128;
    private static final int DATA_SEGS_OUT = 156;
    private static final int DSACK_DUPS = 216;

    /** Returns the established connections of all processes, by the kernel's ID for the socket. */
    public static Map<Long, TcpCounters> readAll() throws IOException {
        var connections = new HashMap<Long, TcpCounters>();
        try (var netlink = Netlink.open(Netlink.Subsystem.SOCK_DIAG, Duration.ofSeconds(1))) {
            for (byte family : new byte[] {AF_INET, AF_INET6}) {
                netlink.send(request(family));
                readReplies(netlink, connections);
            }
        }
        return connections;
    }

    /**
     * Returns the traffic since an earlier reading, even if a packet counter has wrapped around.
     */
    public TcpCounters since(TcpCounters earlier) {
        return new TcpCounters(
                local,
                remote,
                sentPackets - earlier.sentPackets,
                lostPackets - earlier.lostPackets,
                acknowledgedBytes - earlier.acknowledgedBytes,
                receivedBytes - earlier.receivedBytes,
                roundTripMicros);
    }

    public long bytes() {
        return acknowledgedBytes + receivedBytes;
    }

    private static ByteBuffer request(byte family) {
        return ByteBuffer.allocate(REQUEST_BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(REQUEST_BYTES)
                .putShort(SOCK_DIAG_BY_FAMILY)
                .putShort((short) (Netlink.NLM_F_REQUEST | NLM_F_DUMP))
                .position(Netlink.HEADER_BYTES)
                .put(new byte[] {family, IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), 0})
                .putInt(TCPF_ESTABLISHED)
                .rewind();
    }

    private static void readReplies(Netlink netlink, Map<Long, TcpCounters> connections)
            throws IOException {
        while (true) {
            var reply = netlink.receive();
            for (int start = 0;
                    start < reply.limit();
                    start += Netlink.align(reply.getInt(start))) {
                int type = reply.getShort(start + 4);
                var body =
                        reply.slice(
                                        start + Netlink.HEADER_BYTES,
                                        reply.getInt(start) - Netlink.HEADER_BYTES)
                                .order(ByteOrder.nativeOrder());
                if (type == SOCK_DIAG_BY_FAMILY) {
                    parse(body)
                            .ifPresent(counters -> connections.put(body.getLong(COOKIE), counters));
                } else if (type == NLMSG_DONE && body.getInt(0) == 0) {
                    return;
                } else {
                    throw new IOException(
                            "the kernel module tcp_diag is unavailable: error " + -body.getInt(0));
                }
            }
        }
    }

    private static Optional<TcpCounters> parse(ByteBuffer body) throws IOException {
        for (int start = ATTRIBUTES;
                start < body.limit();
                start += Netlink.align(body.getShort(start))) {
            int info = start + 4;
            if (body.getShort(start + 2) == INET_DIAG_INFO
                    && start + body.getShort(start) > info + DSACK_DUPS) {
                return Optional.of(
                        new TcpCounters(
                                address(body, SOURCE),
                                address(body, DESTINATION),
                                body.getInt(info + DATA_SEGS_OUT),
                                body.getInt(info + TOTAL_RETRANS) - body.getInt(info + DSACK_DUPS),
                                body.getLong(info + BYTES_ACKED),
                                body.getLong(info + BYTES_RECEIVED),
                                body.getInt(info + RTT)));
            }
        }
        return Optional.empty();
    }

    private static InetAddress address(ByteBuffer body, int offset) throws IOException {
        var bytes = new byte[body.get(0) == AF_INET ? 4 : 16];
        body.get(offset, bytes);
        return InetAddress.getByAddress(bytes);
    }
}
