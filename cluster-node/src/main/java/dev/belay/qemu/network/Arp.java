package dev.belay.qemu.network;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.net.Inet4Address;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.HexFormat;

/**
 * An ARP request that is sent through one network device, even if that is a bridge port. It has no
 * sender address, so it changes no ARP cache.
 */
public final class Arp implements ArpProbe {
    private static final int AF_PACKET = 17;
    private static final short ALL = 3;
    private static final int PROTOCOL = 0x806;
    private static final int FRAME = 60;
    private static final int QUESTION = 1;
    private static final short ANSWER = 2;
    private static final int TYPE_AT = 12;
    private static final int OPERATION_AT = 20;
    private static final int SENDER_AT = 28;

    private static final int LOAD_INT = 0x20;
    private static final int LOAD_SHORT = 0x28;
    private static final int JUMP_IF_EQUAL = 0x15;
    private static final int RETURN = 0x06;

    /** Zero would mean no timeout. */
    private static final Duration SHORTEST_TIMEOUT = Duration.ofNanos(1000);

    private final KernelSocket socket;

    private Arp(KernelSocket socket) {
        this.socket = socket;
    }

    /** Sends the request in the calling thread's namespace, and does not wait for a reply. */
    public static ArpProbe send(Link device, Inet4Address address) throws IOException {
        var socket = KernelSocket.open(AF_PACKET, 0);
        try {
            socket.filter(onlyRepliesFrom(address));
            socket.waitFor(SHORTEST_TIMEOUT);
            socket.bind(end(device, ALL));
            socket.send(question(device, address), 0, end(device, (short) PROTOCOL));
            return new Arp(socket);
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    @Override
    public boolean wasAnswered() throws IOException {
        try {
            return socket.receive(FRAME).hasRemaining();
        } catch (KernelSocket.NothingHeard _) {
            return false;
        }
    }

    @Override
    public void close() {
        socket.close();
    }

    /** A BPF program, so that other traffic cannot fill the socket's buffer before the reply. */
    private static long[] onlyRepliesFrom(Inet4Address address) {
        return new long[] {
            instruction(LOAD_SHORT, 0, 0, TYPE_AT),
            instruction(JUMP_IF_EQUAL, 0, 5, PROTOCOL),
            instruction(LOAD_SHORT, 0, 0, OPERATION_AT),
            instruction(JUMP_IF_EQUAL, 0, 3, ANSWER),
            instruction(LOAD_INT, 0, 0, SENDER_AT),
            instruction(JUMP_IF_EQUAL, 0, 1, ByteBuffer.wrap(address.getAddress()).getInt()),
            instruction(RETURN, 0, 0, FRAME),
            instruction(RETURN, 0, 0, 0)
        };
    }

    private static ByteBuffer question(Link device, Inet4Address address) {
        var mac = HexFormat.ofDelimiter(":").parseHex(device.address());
        return ByteBuffer.allocate(FRAME)
                // To all.
                .putShort((short) -1)
                .putInt(-1)
                .put(mac)
                .putShort((short) PROTOCOL)
                // Ethernet, IPv4, and the length of an address of each.
                .putShort((short) 1)
                .putShort((short) 0x800)
                .putShort((short) 0x604)
                .putShort((short) QUESTION)
                .put(mac)
                .putInt(0)
                .put(new byte[6])
                .put(address.getAddress())
                .clear();
    }

    private static ByteBuffer end(Link device, short protocol) {
        return ByteBuffer.allocate(20)
                .order(ByteOrder.nativeOrder())
                .putShort((short) AF_PACKET)
                .putShort(Short.reverseBytes(protocol))
                .putInt(device.index())
                .clear();
    }

    /** As this machine has them in memory: little end first. */
    private static long instruction(int code, int yes, int no, int value) {
        return (long) value << 32 | (long) no << 24 | (long) yes << 16 | code;
    }
}
