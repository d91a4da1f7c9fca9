package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Guest;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Sends ARP probes for a guest's address and records the replies, to detect a VM that is active on
 * two servers. The two replicas of a lockstep VM send identical replies. The only sign that both
 * are active is a second reply to the same probe.
 *
 * <p>Replies are matched to probes by a sequence number, which each probe encodes in its sender MAC
 * address. Matching by time would not work, because a guest that was paused replies to many probes
 * at once. The probes have no sender IP address, so they do not affect ARP caches.
 */
final class ArpProber implements AutoCloseable {
    private static final Duration PROBE_INTERVAL = Duration.ofMillis(100);

    private static final byte[] BROADCAST_MAC = {-1, -1, -1, -1, -1, -1};
    private static final short ETHERTYPE_ARP = 0x0806;
    private static final short HARDWARE_TYPE_ETHERNET = 1;
    private static final short ETHERTYPE_IPV4 = 0x0800;
    private static final short ARP_REQUEST = 1;
    private static final short ARP_REPLY = 2;
    private static final int FRAME_BYTES = 42;

    private final HistoryRecorder recorder;
    private final Guest guest;
    private final byte[] guestIp;
    private final int interfaceIndex;
    private final byte[] localMac;
    private final Map<Long, Long> firstNicByProbe = new HashMap<>();
    private final Thread thread;
    private volatile boolean closed;

    private ArpProber(
            HistoryRecorder recorder,
            Guest guest,
            InetAddress address,
            int interfaceIndex,
            byte[] localMac) {
        this.recorder = recorder;
        this.guest = guest;
        this.guestIp = address.getAddress();
        this.interfaceIndex = interfaceIndex;
        this.localMac = localMac;
        thread = Thread.ofPlatform().daemon().name("who has " + guest.name()).start(this::run);
    }

    /**
     * Starts probing the guest's address. Returns empty if this machine is not in the guest's
     * subnet.
     */
    static Optional<ArpProber> start(HistoryRecorder recorder, Guest guest) throws IOException {
        var address = InetAddress.getByName(guest.address());
        var nic = interfaceTo(address);
        if (nic.isEmpty()) {
            return Optional.empty();
        }
        return Optional.ofNullable(nic.get().getHardwareAddress())
                .map(localMac ->
                        new ArpProber(recorder, guest, address, nic.get().getIndex(), localMac));
    }

    private static Optional<NetworkInterface> interfaceTo(InetAddress address)
            throws SocketException {
        return NetworkInterface.networkInterfaces()
                .filter(nic ->
                        nic.getInterfaceAddresses().stream()
                                .filter(localAddress ->
                                        localAddress.getAddress() instanceof Inet4Address)
                                .anyMatch(localAddress ->
                                        networkPrefix(
                                                        localAddress.getAddress(),
                                                        localAddress.getNetworkPrefixLength())
                                                == networkPrefix(
                                                        address,
                                                        localAddress.getNetworkPrefixLength())))
                .findFirst();
    }

    private static long networkPrefix(InetAddress address, int prefixLength) {
        long addressBits = Integer.toUnsignedLong(ByteBuffer.wrap(address.getAddress()).getInt());
        return addressBits >> (32 - prefixLength);
    }

    /**
     * If the socket fails, a {@code blind} entry in the test's history records that the guest is no
     * longer being probed.
     */
    private void run() {
        try (var socket = new PacketSocket(interfaceIndex, PROBE_INTERVAL.dividedBy(4))) {
            for (long sequenceNumber = 1; !closed; sequenceNumber++) {
                sendProbe(socket, sequenceNumber);
                long nextProbeAt = System.nanoTime() + PROBE_INTERVAL.toNanos();
                while (System.nanoTime() < nextProbeAt) {
                    socket.receive().ifPresent(this::recordReply);
                }
            }
        } catch (IOException e) {
            recorder.record("net", "blind", "vm", guest.name(), "text", String.valueOf(e));
        }
    }

    private void sendProbe(PacketSocket socket, long sequenceNumber) throws IOException {
        recorder.record("net", "who-has", "vm", guest.name(), "id", sequenceNumber);
        socket.send(
                ByteBuffer.allocate(FRAME_BYTES)
                        .put(BROADCAST_MAC)
                        .put(localMac)
                        .putShort(ETHERTYPE_ARP)
                        .putShort(HARDWARE_TYPE_ETHERNET)
                        .putShort(ETHERTYPE_IPV4)
                        .put((byte) 6)
                        .put((byte) 4)
                        .putShort(ARP_REQUEST)
                        .put(macForProbe(sequenceNumber))
                        .put(new byte[4])
                        .put(new byte[6])
                        .put(guestIp)
                        .array());
    }

    private static byte[] macForProbe(long sequenceNumber) {
        return new byte[] {
            0x02,
            (byte) 0xbe,
            0x1a,
            (byte) (sequenceNumber >> 16),
            (byte) (sequenceNumber >> 8),
            (byte) sequenceNumber
        };
    }

    private void recordReply(byte[] frame) {
        if (frame.length < FRAME_BYTES
                || ByteBuffer.wrap(frame).getShort(20) != ARP_REPLY
                || !Arrays.equals(frame, 28, 32, guestIp, 0, 4)) {
            return;
        }
        long sequenceNumber = ByteBuffer.wrap(frame).getInt(2) & 0xFFFFFF;
        if (!Arrays.equals(frame, 0, 6, macForProbe(sequenceNumber), 0, 6)) {
            return;
        }
        // Linux answers on each of a guest's NICs. A second instance repeats the same MAC address.
        long nic = ByteBuffer.wrap(frame).getLong(6) >>> 16;
        if (firstNicByProbe.computeIfAbsent(sequenceNumber, _ -> nic) == nic) {
            recorder.record("net", "is-at", "vm", guest.name(), "id", sequenceNumber);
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
