package dev.belay.qemu.network;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.net.Inet4Address;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.HexFormat;

/**
 * Asks for an address from one network device alone, also when that is in a bridge, and whatever
 * way packets take otherwise. As who asks names no address of its own, nobody remembers it.
 */
public final class Arp {
    private static final int AF_PACKET = 17;
    private static final short ALL = 3;
    private static final int PROTOCOL = 0x806;
    private static final int FRAME = 60;
    private static final int QUESTION = 1;
    private static final short ANSWER = 2;
    private static final int TYPE_AT = 12;
    private static final int OPERATION_AT = 20;
    private static final int SENDER_AT = 28;

    /** Load the type; 0 unless it is ARP; else all of the frame. As code, jumps and a value. */
    private static final long[] ONLY_ARP = {
        instruction(0x28, 0, 0, TYPE_AT),
        instruction(0x15, 0, 1, PROTOCOL),
        instruction(0x06, 0, 0, 0xffff),
        instruction(0x06, 0, 0, 0)
    };

    private Arp() {}

    /** Whether the address answers within that time. In the calling thread's namespace. */
    public static boolean answers(Link device, Inet4Address address, Duration patience)
            throws IOException {
        try (var socket = KernelSocket.open(AF_PACKET, 0)) {
            socket.filter(ONLY_ARP);
            socket.bind(end(device, ALL));
            socket.send(question(device, address), 0, end(device, (short) PROTOCOL));
            var end = System.nanoTime() + patience.toNanos();
            for (long left = patience.toNanos(); left > 0; left = end - System.nanoTime()) {
                socket.waitFor(Duration.ofNanos(Math.max(left, 1000)));
                if (isFrom(address, socket.receive(FRAME))) {
                    return true;
                }
            }
            return false;
        } catch (KernelSocket.NothingHeard _) {
            return false;
        }
    }

    private static boolean isFrom(Inet4Address address, ByteBuffer frame) {
        var packet = frame.order(ByteOrder.BIG_ENDIAN);
        return packet.limit() >= SENDER_AT + Integer.BYTES
                && packet.getShort(OPERATION_AT) == ANSWER
                && packet.getInt(SENDER_AT) == ByteBuffer.wrap(address.getAddress()).getInt();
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
