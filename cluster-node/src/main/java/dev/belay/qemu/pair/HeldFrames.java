package dev.belay.qemu.pair;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;

/**
 * The IPv6 frames of one NIC that wait for a checkpoint. QEMU would send them at once, so the
 * packet filter drops them and this class keeps a copy. It then sends a ticket into QEMU's
 * comparison: a numbered IPv4 packet, which the secondary never sends. QEMU releases the ticket at
 * the next checkpoint, and with it all earlier frames are safe to send. No clock or event is
 * trusted.
 *
 * <p>This class does no I/O. Its input is what a packet socket reads at the tap, and its output
 * goes into a filter-redirector. Not thread-safe.
 */
final class HeldFrames {
    static final int MAX_BYTES = 4 << 20;

    /** The virtio header that a packet socket adds, which keeps offloaded segments intact. */
    static final int SOCKET_HEADER = 10;

    /**
     * Passes IPv6, probes (EtherType 0) and tickets (source 03:00:…), as classic BPF. It first
     * rejects frames with a VLAN tag, which the socket would strip.
     */
    static final List<Long> FILTER =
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

    /** From 192.0.2.1 to 192.0.2.2 (RFC 5737), with the experimental protocol 253 (RFC 3692). */
    private static final byte[] TICKET =
            HexFormat.of()
                    .parseHex(
                            "020000000002030000000001"
                                    + "0800"
                                    + "450000240000000001fd0000c0000201c0000202");

    private static final int SOURCE = 6;
    private static final int TYPE = 12;
    private static final int NEXT_HEADER = 20;
    private static final int ICMP_TYPE = 54;
    private static final int PROBE_LENGTH = 96;
    private static final int MAX_HEADER = 32;

    /** Each frame also costs this much heap, which matters for a flood of tiny ones. */
    private static final int OVERHEAD = 128;

    private record Held(long number, ByteBuffer packet) {}

    private final Deque<Held> held = new ArrayDeque<>();

    /** Tickets of an earlier node process may still be in QEMU. */
    private final long session;

    private long count;
    private long ticketed;
    private long bytes;

    /** The length of QEMU's own header, which depends on the guest's driver; -1 until probed. */
    private int header = -1;

    HeldFrames(long session) {
        this.session = session;
    }

    private static long bpf(int code, int ifTrue, int ifFalse, long value) {
        return code | (long) ifTrue << 16 | (long) ifFalse << 24 | value << 32;
    }

    /** Returns zeros, from which the tap strips a header. What arrives tells its length. */
    static ByteBuffer probe() {
        return message(0, PROBE_LENGTH).rewind();
    }

    /** Takes a packet from the tap, and returns the messages for QEMU that it releases. */
    List<ByteBuffer> accept(byte[] packet) {
        var frame =
                ByteBuffer.wrap(packet).position(Math.min(SOCKET_HEADER, packet.length)).slice();
        if (isTicket(packet, frame)) {
            return release(frame.getLong(TICKET.length + Long.BYTES));
        }
        if (frame.limit() < ICMP_TYPE) {
            return List.of();
        }
        int stripped = PROBE_LENGTH - frame.limit();
        if (frame.getShort(TYPE) == 0 && stripped >= 0 && stripped <= MAX_HEADER) {
            if (stripped != header && (stripped == 0 || stripped >= SOCKET_HEADER)) {
                header = stripped;
                // Tickets with the wrong header are lost.
                ticketed = 0;
            }
        } else if (mustWait(frame) && bytes + packet.length + OVERHEAD <= MAX_BYTES) {
            bytes += packet.length + OVERHEAD;
            held.add(new Held(++count, ByteBuffer.wrap(packet)));
        }
        return List.of();
    }

    private boolean isTicket(byte[] packet, ByteBuffer frame) {
        return frame.limit() == TICKET.length + 2 * Long.BYTES
                && Arrays.equals(
                        packet,
                        SOCKET_HEADER,
                        SOCKET_HEADER + TICKET.length,
                        TICKET,
                        0,
                        TICKET.length)
                && frame.getLong(TICKET.length) == session;
    }

    private static boolean mustWait(ByteBuffer frame) {
        boolean isNeighborDiscovery =
                frame.get(NEXT_HEADER) == 58
                        && frame.limit() > ICMP_TYPE
                        && (frame.get(ICMP_TYPE) == (byte) 135
                                || frame.get(ICMP_TYPE) == (byte) 136);
        return frame.getShort(TYPE) == (short) 0x86dd
                && (frame.get(SOURCE) & 1) == 0
                && !isNeighborDiscovery;
    }

    boolean isEmpty() {
        return held.isEmpty();
    }

    boolean needsTicket() {
        return header >= 0 && !held.isEmpty() && ticketed < count;
    }

    /** Returns a ticket for all frames so far. Call only if {@link #needsTicket}. */
    ByteBuffer ticket() {
        ticketed = count;
        return message(header, TICKET.length + 2 * Long.BYTES)
                .put(TICKET)
                .putLong(session)
                .putLong(count)
                .rewind();
    }

    /** Returns the frames up to this number, marked for the packet filter. */
    List<ByteBuffer> release(long upTo) {
        var messages = new ArrayList<ByteBuffer>();
        while (header >= 0 && !held.isEmpty() && held.getFirst().number() <= upTo) {
            var packet = held.removeFirst().packet();
            bytes -= packet.limit() + OVERHEAD;
            int length = packet.limit() - SOCKET_HEADER;
            var message = message(header, length);
            int frame = message.position();
            message.put(frame - header, packet, 0, Math.min(header, SOCKET_HEADER))
                    .put(frame, packet, SOCKET_HEADER, length)
                    .put(frame + SOURCE, (byte) (message.get(frame + SOURCE) | 1));
            messages.add(message.rewind());
        }
        return messages;
    }

    /** Returns a message in the redirector's format, positioned at its frame. */
    private static ByteBuffer message(int header, int frame) {
        return ByteBuffer.allocate(2 * Integer.BYTES + header + frame)
                .putInt(header + frame)
                .putInt(header)
                .position(2 * Integer.BYTES + header);
    }
}
