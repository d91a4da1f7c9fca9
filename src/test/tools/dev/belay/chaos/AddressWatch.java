package dev.belay.chaos;

import dev.belay.chaos.TestedCluster.Guest;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;

/**
 * Asks the network over and over who has a guest's address, and notes how many say so. Copies in
 * lockstep share their memory and answer alike: only that there are two answers gives them away.
 *
 * <p>It asks as a machine does that looks whether an address is free, so nobody remembers it. Each
 * answer goes to a made-up address that is the question's number: a guest that stood still answers
 * many at once.
 */
final class AddressWatch implements AutoCloseable {
    private static final Duration EVERY = Duration.ofMillis(100);

    private static final byte[] ALL = {-1, -1, -1, -1, -1, -1};
    private static final short ARP = 0x0806;
    private static final short ETHERNET = 1;
    private static final short IPV4 = 0x0800;
    private static final short QUESTION = 1;
    private static final short ANSWER = 2;
    private static final int FRAME = 42;

    private final Recorder recorder;
    private final Guest guest;
    private final byte[] address;
    private final int port;
    private final byte[] own;
    private final Thread thread;
    private volatile boolean closed;

    private AddressWatch(
            Recorder recorder, Guest guest, InetAddress address, int port, byte[] own) {
        this.recorder = recorder;
        this.guest = guest;
        this.address = address.getAddress();
        this.port = port;
        this.own = own;
        thread = Thread.ofPlatform().daemon().name("who has " + guest.name()).start(this::run);
    }

    /**
     * Watches the address of this guest; empty: it is in no network of this machine's, and one can
     * ask only there.
     */
    static Optional<AddressWatch> of(Recorder recorder, Guest guest) throws IOException {
        var address = InetAddress.getByName(guest.address());
        var port = interfaceTo(address);
        if (port.isEmpty()) {
            return Optional.empty();
        }
        return Optional.ofNullable(port.get().getHardwareAddress())
                .map(own -> new AddressWatch(recorder, guest, address, port.get().getIndex(), own));
    }

    private static Optional<NetworkInterface> interfaceTo(InetAddress address)
            throws SocketException {
        return NetworkInterface.networkInterfaces()
                .filter(port ->
                        port.getInterfaceAddresses().stream()
                                .filter(own -> own.getAddress() instanceof Inet4Address)
                                .anyMatch(own ->
                                        network(own.getAddress(), own.getNetworkPrefixLength())
                                                == network(address, own.getNetworkPrefixLength())))
                .findFirst();
    }

    private static long network(InetAddress address, int prefix) {
        long number = Integer.toUnsignedLong(ByteBuffer.wrap(address.getAddress()).getInt());
        return number >> (32 - prefix);
    }

    private void run() {
        try (var socket = new PacketSocket(port, EVERY.dividedBy(4))) {
            for (long id = 1; !closed; id++) {
                ask(socket, id);
                long next = System.nanoTime() + EVERY.toNanos();
                while (System.nanoTime() < next) {
                    socket.receive().ifPresent(this::note);
                }
            }
        } catch (IOException e) {
            recorder.note("net", "blind", "vm", guest.name(), "text", String.valueOf(e));
        }
    }

    private void ask(PacketSocket socket, long id) throws IOException {
        recorder.note("net", "who-has", "vm", guest.name(), "id", id);
        socket.send(
                ByteBuffer.allocate(FRAME)
                        .put(ALL)
                        .put(own)
                        .putShort(ARP)
                        .putShort(ETHERNET)
                        .putShort(IPV4)
                        .put((byte) 6)
                        .put((byte) 4)
                        .putShort(QUESTION)
                        .put(numbered(id))
                        .put(new byte[4])
                        .put(new byte[6])
                        .put(address)
                        .array());
    }

    /** The made-up address to which the answer to this question goes. */
    private static byte[] numbered(long id) {
        return new byte[] {0x02, (byte) 0xbe, 0x1a, (byte) (id >> 16), (byte) (id >> 8), (byte) id};
    }

    private void note(byte[] frame) {
        if (frame.length < FRAME
                || ByteBuffer.wrap(frame).getShort(20) != ANSWER
                || !Arrays.equals(frame, 28, 32, address, 0, 4)) {
            return;
        }
        long id = ByteBuffer.wrap(frame).getInt(2) & 0xFFFFFF;
        if (Arrays.equals(frame, 0, 6, numbered(id), 0, 6)) {
            recorder.note("net", "is-at", "vm", guest.name(), "id", id);
        }
    }

    @Override
    public void close() {
        closed = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
