package dev.belay.qemu.network;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * Makes, moves and removes network devices, in the kernel's own words: guests wait for it, and on a
 * busy server to start {@code ip} takes longer than all of this. Each change is made when its
 * method returns. In the network namespace of the thread that opened it; not thread-safe.
 */
public final class LinkChanges implements AutoCloseable {
    private static final int SIZE = 1024;
    private static final short NEW_LINK = 16;
    private static final short DELETE_LINK = 17;
    private static final short SET_LINK = 19;
    private static final int CREATE = 0x600;
    private static final int UP = 1;

    private static final int ADDRESS = 1;
    private static final int NAME = 3;
    private static final int MTU = 4;
    private static final int MASTER = 10;
    private static final int INFO = 18;
    private static final int ALIAS = 20;
    private static final int FAMILIES = 26;
    private static final int INET6 = 10;
    private static final int ADDRESS_MODE = 8;
    private static final byte NO_ADDRESS = 1;
    private static final int KIND = 1;
    private static final int DATA = 2;
    private static final int PORT_KIND = 4;
    private static final int PORT_DATA = 5;
    private static final int MULTICAST_ROUTER = 25;
    private static final byte ALWAYS = 2;
    private static final int SNOOPING = 23;
    private static final int TUNNEL_NUMBER = 1;
    private static final int TUNNEL_REMOTE = 2;
    private static final int TUNNEL_LOCAL = 4;
    private static final int TUNNEL_LEARNING = 7;
    private static final int TUNNEL_PORT = 15;
    private static final int TUNNEL_REMOTE_6 = 16;
    private static final int TUNNEL_LOCAL_6 = 17;
    private static final int NESTED = 0x8000;

    private final Netlink kernel;
    private int number;
    private int made;

    private LinkChanges(Netlink kernel) {
        this.kernel = kernel;
    }

    /**
     * @param patience how long the kernel may take for each change
     */
    public static LinkChanges open(Duration patience) throws IOException {
        return new LinkChanges(Netlink.open(Netlink.Subsystem.ROUTE, patience));
    }

    /** How many changes were made. */
    public int made() {
        return made;
    }

    /**
     * Down, and without addresses. It hands on all multicast: nobody tells it who listens.
     *
     * @param mac six bytes
     */
    public void makeBridge(String name, byte[] mac, int mtu) throws IOException {
        var message = device(NEW_LINK, CREATE, 0, name, false);
        put(message, ADDRESS, mac);
        put(message, MTU, mtu);
        int info = begin(message, INFO);
        put(message, KIND, "bridge");
        int data = begin(message, DATA);
        put(message, SNOOPING, (byte) 0);
        end(message, data);
        end(message, info);
        change(message, "create bridge " + name);
        leaveWithoutAddress(name);
    }

    /**
     * Down. No device below is named, so that the kernel itself tells senders to use smaller
     * packets where they do not fit, or cuts them.
     *
     * @param id 24 bits; the same at both ends
     * @param port UDP
     */
    public void makeTunnel(
            String name,
            byte[] mac,
            int mtu,
            int id,
            InetAddress local,
            InetAddress remote,
            int port)
            throws IOException {
        boolean old = local.getAddress().length == 4;
        var message = device(NEW_LINK, CREATE, 0, name, false);
        put(message, ADDRESS, mac);
        put(message, MTU, mtu);
        int info = begin(message, INFO);
        put(message, KIND, "vxlan");
        int data = begin(message, DATA);
        put(message, TUNNEL_NUMBER, id);
        put(message, old ? TUNNEL_LOCAL : TUNNEL_LOCAL_6, local.getAddress());
        put(message, old ? TUNNEL_REMOTE : TUNNEL_REMOTE_6, remote.getAddress());
        put(message, TUNNEL_LEARNING, (byte) 0);
        put(message, TUNNEL_PORT, new byte[] {(byte) (port >> 8), (byte) port});
        end(message, data);
        end(message, info);
        change(message, "create tunnel " + name);
        leaveWithoutAddress(name);
    }

    private void leaveWithoutAddress(String name) throws IOException {
        var message = device(SET_LINK, 0, 0, name, false);
        int families = begin(message, FAMILIES);
        int family = begin(message, INET6);
        put(message, ADDRESS_MODE, NO_ADDRESS);
        end(message, family);
        end(message, families);
        // A kernel without IPv6 refuses it, and gives none anyway.
        ask(message);
    }

    /**
     * Puts it into the bridge, out of the one in which it is, and switches it on.
     *
     * @param bridge its index
     */
    public void join(String name, int bridge) throws IOException {
        var message = device(SET_LINK, 0, 0, name, true);
        put(message, MASTER, bridge);
        change(message, "attach " + name + " to a bridge");
    }

    /** All multicast goes there: who listens beyond has told another bridge. */
    public void handOnMulticast(String name) throws IOException {
        var message = device(NEW_LINK, 0, 0, name, false);
        int info = begin(message, INFO);
        put(message, PORT_KIND, "bridge");
        int data = begin(message, PORT_DATA);
        put(message, MULTICAST_ROUTER, ALWAYS);
        end(message, data);
        end(message, info);
        change(message, "make " + name + " a multicast router port");
    }

    public void switchOn(String name) throws IOException {
        change(device(SET_LINK, 0, 0, name, true), "bring up " + name);
    }

    /** What later processes, and people, read there. */
    public void describe(String name, String text) throws IOException {
        var message = device(SET_LINK, 0, 0, name, false);
        put(message, ALIAS, text);
        change(message, "set the alias of " + name);
    }

    public void delete(Link link) throws IOException {
        change(device(DELETE_LINK, 0, link.index(), link.name(), false), "remove " + link.name());
    }

    private ByteBuffer device(short type, int flags, int index, String name, boolean up) {
        var message =
                ByteBuffer.allocate(SIZE)
                        .order(ByteOrder.nativeOrder())
                        .putInt(0)
                        .putShort(type)
                        .putShort((short) (Netlink.REQUEST | Netlink.ACKNOWLEDGE | flags))
                        .putInt(++number)
                        .putInt(0)
                        // Any family, any type of device.
                        .putInt(0)
                        .putInt(index)
                        .putInt(up ? UP : 0)
                        .putInt(up ? UP : 0);
        if (index == 0) {
            put(message, NAME, name);
        }
        return message;
    }

    private void change(ByteBuffer message, String what) throws IOException {
        int error = ask(message);
        if (error != 0) {
            throw new IOException("the kernel refused to %s, error %d".formatted(what, error));
        }
        made++;
    }

    private int ask(ByteBuffer message) throws IOException {
        kernel.send(message.putInt(0, message.position()).flip());
        return kernel.outcome(number, number);
    }

    private static int begin(ByteBuffer message, int type) {
        var start = message.position();
        message.putShort((short) 0).putShort((short) (type | NESTED));
        return start;
    }

    private static void end(ByteBuffer message, int start) {
        var length = message.position() - start;
        message.putShort(start, (short) length);
        message.position(start + Netlink.aligned(length));
    }

    private static void put(ByteBuffer message, int type, byte[] value) {
        var start = message.position();
        message.putShort((short) 0).putShort((short) type).put(value);
        end(message, start);
    }

    private static void put(ByteBuffer message, int type, byte value) {
        put(message, type, new byte[] {value});
    }

    private static void put(ByteBuffer message, int type, int value) {
        put(
                message,
                type,
                ByteBuffer.allocate(Integer.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putInt(value)
                        .array());
    }

    private static void put(ByteBuffer message, int type, String value) {
        put(message, type, (value + "\0").getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
        kernel.close();
    }
}
