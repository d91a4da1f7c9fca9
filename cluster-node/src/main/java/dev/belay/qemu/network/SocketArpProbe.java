package dev.belay.qemu.network;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.net.Inet4Address;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.HexFormat;

/**
 * An ARP request that is sent directly through one network device, which may be a bridge port. The
 * request has no sender IP address, so it does not affect ARP caches.
 */
public final class SocketArpProbe implements ArpProbe {
    private static final int AF_PACKET = 17;
    private static final short ETH_P_ALL = 3;
    private static final int ETH_P_ARP = 0x806;
    private static final int FRAME_BYTES = 60;
    private static final int ARP_REQUEST = 1;
    private static final short ARP_REPLY = 2;
    private static final int ETHERTYPE_OFFSET = 12;
    private static final int OPERATION_OFFSET = 20;
    private static final int SENDER_IP_OFFSET = 28;

    private static final int BPF_LOAD_INT = 0x20;
    private static final int BPF_LOAD_SHORT = 0x28;
    private static final int BPF_JUMP_IF_EQUAL = 0x15;
    private static final int BPF_RETURN = 0x06;

    /** Makes reads return almost immediately. Zero would mean no timeout. */
    private static final Duration MIN_TIMEOUT = Duration.ofNanos(1000);

    private final KernelSocket socket;

    private SocketArpProbe(KernelSocket socket) {
        this.socket = socket;
    }

    /**
     * Sends the request in the calling thread's network namespace, and does not wait for a reply.
     */
    public static ArpProbe send(Link device, Inet4Address targetIp) throws IOException {
        var socket = KernelSocket.open(AF_PACKET, 0);
        try {
            socket.attachFilter(replyFilter(targetIp));
            socket.setReceiveTimeout(MIN_TIMEOUT);
            socket.bind(socketAddress(device, ETH_P_ALL));
            socket.send(
                    requestFrame(device, targetIp), 0, socketAddress(device, (short) ETH_P_ARP));
            return new SocketArpProbe(socket);
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    @Override
    public boolean hasReply() throws IOException {
        try {
            return socket.receive(FRAME_BYTES).hasRemaining();
        } catch (KernelSocket.ReceiveTimeoutException _) {
            return false;
        }
    }

    @Override
    public void close() {
        socket.close();
    }

    /**
     * Returns a BPF program that accepts only ARP replies from {@code targetIp}, so that other
     * traffic cannot fill the socket's buffer.
     */
    private static long[] replyFilter(Inet4Address targetIp) {
        return new long[] {
            instruction(BPF_LOAD_SHORT, 0, 0, ETHERTYPE_OFFSET),
            instruction(BPF_JUMP_IF_EQUAL, 0, 5, ETH_P_ARP),
            instruction(BPF_LOAD_SHORT, 0, 0, OPERATION_OFFSET),
            instruction(BPF_JUMP_IF_EQUAL, 0, 3, ARP_REPLY),
            instruction(BPF_LOAD_INT, 0, 0, SENDER_IP_OFFSET),
            instruction(BPF_JUMP_IF_EQUAL, 0, 1, ByteBuffer.wrap(targetIp.getAddress()).getInt()),
            instruction(BPF_RETURN, 0, 0, FRAME_BYTES),
            instruction(BPF_RETURN, 0, 0, 0)
        };
    }

    private static ByteBuffer requestFrame(Link device, Inet4Address targetIp) {
        var mac = HexFormat.ofDelimiter(":").parseHex(device.macAddress());
        return ByteBuffer.allocate(FRAME_BYTES)
                // The broadcast address.
                .putShort((short) -1)
                .putInt(-1)
                .put(mac)
                .putShort((short) ETH_P_ARP)
                // Ethernet, IPv4, and their address lengths.
                .putShort((short) 1)
                .putShort((short) 0x800)
                .putShort((short) 0x604)
                .putShort((short) ARP_REQUEST)
                .put(mac)
                .putInt(0)
                .put(new byte[6])
                .put(targetIp.getAddress())
                .clear();
    }

    private static ByteBuffer socketAddress(Link device, short protocol) {
        return ByteBuffer.allocate(20)
                .order(ByteOrder.nativeOrder())
                .putShort((short) AF_PACKET)
                .putShort(Short.reverseBytes(protocol))
                .putInt(device.index())
                .clear();
    }

    /** Encodes a BPF instruction for a little-endian machine. */
    private static long instruction(int code, int jumpIfTrue, int jumpIfFalse, int value) {
        return (long) value << 32 | (long) jumpIfFalse << 24 | (long) jumpIfTrue << 16 | code;
    }
}
