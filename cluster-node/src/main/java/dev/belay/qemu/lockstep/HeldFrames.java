package dev.belay.qemu.lockstep;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;

/**
 * Holds one NIC's outgoing IPv6 frames until the next lockstep checkpoint has copied the guest's
 * state to the secondary. QEMU does not hold these frames itself. Instead, the packet filter drops
 * them, and this class keeps copies to send later.
 *
 * <p>To detect a checkpoint without relying on clocks or events, this class injects a
 * <em>ticket</em>, a numbered IPv4 packet, into the primary's output. QEMU holds an IPv4 packet
 * until the secondary sends the same packet or a checkpoint completes. The secondary never sends
 * the ticket. So when the ticket arrives at the tap, a checkpoint has completed, and all earlier
 * frames are safe to send.
 *
 * <p>This class does no I/O and is not thread-safe. Its input comes from a packet socket on the
 * tap, and its output goes to a QEMU filter-redirector.
 */
final class HeldFrames {
    static final int MAX_QUEUED_BYTES = 4 << 20;

    /**
     * The length of the virtio header that a packet socket adds to keep offloaded segments intact.
     */
    static final int SOCKET_HEADER_BYTES = 10;

    /**
     * A classic BPF program that accepts IPv6, the {@link #headerSizeProbe} (EtherType 0) and
     * tickets (source 03:00:…). It rejects VLAN-tagged frames, because the socket would strip their
     * tag.
     */
    static final List<Long> SOCKET_FILTER =
            List.of(
                    bpf(0x20, 0, 0, 0xfffff030L),
                    bpf(0x15, 0, 6, 0),
                    bpf(0x28, 0, 0, 12),
                    bpf(0x15, 3, 0, 0x86dd),
                    bpf(0x15, 2, 0, 0),
                    bpf(0x28, 0, 0, 6),
                    bpf(0x15, 0, 1, 0x0300),
                    bpf(0x06, 0, 0, 1 << 18),
                    bpf(0x06, 0, 0, 0));

    /**
     * The headers of a packet from 192.0.2.1 to 192.0.2.2 (RFC 5737), with the experimental
     * protocol 253 (RFC 3692).
     */
    private static final byte[] TICKET_HEADER =
            HexFormat.of()
                    .parseHex(
                            "020000000002030000000001"
                                    + "0800"
                                    + "450000240000000001fd0000c0000201c0000202");

    private static final int SOURCE_MAC_OFFSET = 6;
    private static final int ETHERTYPE_OFFSET = 12;
    private static final int NEXT_HEADER_OFFSET = 20;
    private static final int ICMP_TYPE_OFFSET = 54;
    private static final int PROBE_LENGTH = 96;
    private static final int MAX_QEMU_HEADER_BYTES = 32;

    /** The extra heap used per frame, which matters during a flood of tiny frames. */
    private static final int FRAME_OVERHEAD_BYTES = 128;

    private record QueuedFrame(long number, ByteBuffer packet) {}

    private final Deque<QueuedFrame> queue = new ArrayDeque<>();

    /**
     * Distinguishes this object's tickets from those of an earlier node process, which QEMU may
     * still be holding.
     */
    private final long sessionId;

    private long lastFrameNumber;
    private long lastTicketNumber;
    private long queuedBytes;

    /** The length of QEMU's own header, which depends on the guest's driver; -1 until probed. */
    private int qemuHeaderBytes = -1;

    HeldFrames(long sessionId) {
        this.sessionId = sessionId;
    }

    private static long bpf(int code, int ifTrue, int ifFalse, long value) {
        return code | (long) ifTrue << 16 | (long) ifFalse << 24 | value << 32;
    }

    /**
     * Returns an all-zero message. The tap strips QEMU's header from it, so the received length
     * reveals the header length.
     */
    static ByteBuffer headerSizeProbe() {
        return allocateMessage(0, PROBE_LENGTH).rewind();
    }

    /** Processes a packet from the tap, and returns any released frames as messages for QEMU. */
    List<ByteBuffer> onTapPacket(byte[] packet) {
        var frame =
                ByteBuffer.wrap(packet)
                        .position(Math.min(SOCKET_HEADER_BYTES, packet.length))
                        .slice();
        if (isTicket(packet, frame)) {
            return releaseUpTo(frame.getLong(TICKET_HEADER.length + Long.BYTES));
        }
        if (frame.limit() < ICMP_TYPE_OFFSET) {
            return List.of();
        }
        int strippedBytes = PROBE_LENGTH - frame.limit();
        if (frame.getShort(ETHERTYPE_OFFSET) == 0
                && strippedBytes >= 0
                && strippedBytes <= MAX_QEMU_HEADER_BYTES) {
            if (strippedBytes != qemuHeaderBytes
                    && (strippedBytes == 0 || strippedBytes >= SOCKET_HEADER_BYTES)) {
                qemuHeaderBytes = strippedBytes;
                // Earlier tickets had the wrong header length and were lost, so a new ticket is
                // needed.
                lastTicketNumber = 0;
            }
        } else if (mustHold(frame)
                && queuedBytes + packet.length + FRAME_OVERHEAD_BYTES <= MAX_QUEUED_BYTES) {
            queuedBytes += packet.length + FRAME_OVERHEAD_BYTES;
            queue.add(new QueuedFrame(++lastFrameNumber, ByteBuffer.wrap(packet)));
        }
        return List.of();
    }

    private boolean isTicket(byte[] packet, ByteBuffer frame) {
        return frame.limit() == TICKET_HEADER.length + 2 * Long.BYTES
                && Arrays.equals(
                        packet,
                        SOCKET_HEADER_BYTES,
                        SOCKET_HEADER_BYTES + TICKET_HEADER.length,
                        TICKET_HEADER,
                        0,
                        TICKET_HEADER.length)
                && frame.getLong(TICKET_HEADER.length) == sessionId;
    }

    /**
     * Returns true for IPv6 frames, except for neighbor discovery and for frames that {@link
     * #releaseUpTo} has already marked.
     */
    private static boolean mustHold(ByteBuffer frame) {
        boolean isNeighborDiscovery =
                frame.get(NEXT_HEADER_OFFSET) == 58
                        && frame.limit() > ICMP_TYPE_OFFSET
                        && (frame.get(ICMP_TYPE_OFFSET) == (byte) 135
                                || frame.get(ICMP_TYPE_OFFSET) == (byte) 136);
        return frame.getShort(ETHERTYPE_OFFSET) == (short) 0x86dd
                && (frame.get(SOURCE_MAC_OFFSET) & 1) == 0
                && !isNeighborDiscovery;
    }

    boolean isEmpty() {
        return queue.isEmpty();
    }

    boolean needsTicket() {
        return qemuHeaderBytes >= 0 && !queue.isEmpty() && lastTicketNumber < lastFrameNumber;
    }

    /** Returns a ticket for all frames so far. Call only if {@link #needsTicket}. */
    ByteBuffer createTicket() {
        lastTicketNumber = lastFrameNumber;
        return allocateMessage(qemuHeaderBytes, TICKET_HEADER.length + 2 * Long.BYTES)
                .put(TICKET_HEADER)
                .putLong(sessionId)
                .putLong(lastFrameNumber)
                .rewind();
    }

    /**
     * Removes and returns the frames up to this number. Each frame is marked by setting the
     * multicast bit of its source MAC address, so that the packet filter lets it pass.
     */
    List<ByteBuffer> releaseUpTo(long maxFrameNumber) {
        var messages = new ArrayList<ByteBuffer>();
        while (qemuHeaderBytes >= 0
                && !queue.isEmpty()
                && queue.getFirst().number() <= maxFrameNumber) {
            var packet = queue.removeFirst().packet();
            queuedBytes -= packet.limit() + FRAME_OVERHEAD_BYTES;
            int length = packet.limit() - SOCKET_HEADER_BYTES;
            var message = allocateMessage(qemuHeaderBytes, length);
            int frameOffset = message.position();
            message.put(
                            frameOffset - qemuHeaderBytes,
                            packet,
                            0,
                            Math.min(qemuHeaderBytes, SOCKET_HEADER_BYTES))
                    .put(frameOffset, packet, SOCKET_HEADER_BYTES, length)
                    .put(
                            frameOffset + SOURCE_MAC_OFFSET,
                            (byte) (message.get(frameOffset + SOURCE_MAC_OFFSET) | 1));
            messages.add(message.rewind());
        }
        return messages;
    }

    /**
     * Allocates a message for QEMU's filter-redirector. The buffer's position is at the start of
     * the frame.
     */
    private static ByteBuffer allocateMessage(int qemuHeaderBytes, int frameBytes) {
        return ByteBuffer.allocate(2 * Integer.BYTES + qemuHeaderBytes + frameBytes)
                .putInt(qemuHeaderBytes + frameBytes)
                .putInt(qemuHeaderBytes)
                .position(2 * Integer.BYTES + qemuHeaderBytes);
    }
}
