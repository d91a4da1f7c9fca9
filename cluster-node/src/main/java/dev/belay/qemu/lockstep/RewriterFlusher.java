package dev.belay.qemu.lockstep;

import dev.belay.os.KernelSocket;
import dev.belay.qemu.network.Taps;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Flushes the TCP segments that are stuck in QEMU after a lockstep checkpoint.
 *
 * <p>QEMU's filter-rewriter queues incoming segments while the guest is paused, and forwards them
 * only when another segment arrives (net/filter-rewriter.c in QEMU 11.1 and earlier). That can take
 * 200 ms, because a client that is waiting for a response sends nothing until TCP retransmits.
 *
 * <p>To avoid the delay, this class sends a dummy segment to each NIC when the guest resumes. The
 * dummy segment never reaches the guest, because QEMU drops it.
 */
public final class RewriterFlusher {
    private static final Logger log = LoggerFactory.getLogger(RewriterFlusher.class);

    private static final int AF_PACKET = 17;
    private static final int MSG_DONTWAIT = 0x40;

    /** The size of a sockaddr_ll. Sending needs only its family and device fields. */
    private static final int ADDRESS_BYTES = 20;

    /** A TCP ACK from 192.0.2.1 to 192.0.2.2, which are reserved addresses (RFC 5737). */
    private static final byte[] DUMMY_SEGMENT =
            HexFormat.of()
                    .parseHex(
                            "020000000002020000000001"
                                    + "0800"
                                    + "4500002800000000010635cdc0000201c0000202"
                                    + "0009000900000000000000005010000000000000");

    /** Shared by all taps for the life of the process, because closing a packet socket is slow. */
    private static final Optional<KernelSocket> SOCKET = openPacketSocket();

    private final List<String> taps;

    public RewriterFlusher(List<String> taps) {
        this.taps = taps;
    }

    private static Optional<KernelSocket> openPacketSocket() {
        try {
            // With protocol 0, the socket receives nothing.
            return Optional.of(KernelSocket.open(AF_PACKET, 0));
        } catch (IOException e) {
            log.warn(
                    "Clients of lockstep VMs will see occasional 200 ms delays. Run the node as root (or with CAP_NET_RAW)",
                    e);
            return Optional.empty();
        }
    }

    /**
     * Sends the dummy segment without blocking. Call this when the guest resumes. A failure only
     * delays the client until it retransmits.
     */
    public void flush() {
        SOCKET.ifPresent(socket -> {
            for (var tap : taps) {
                try {
                    socket.send(ByteBuffer.wrap(DUMMY_SEGMENT), MSG_DONTWAIT, socketAddress(tap));
                } catch (IOException e) {
                    log.debug("Could not send the dummy segment to {}", tap, e);
                }
            }
        });
    }

    private static ByteBuffer socketAddress(String tap) throws IOException {
        return ByteBuffer.allocate(ADDRESS_BYTES)
                .order(ByteOrder.nativeOrder())
                .putShort((short) AF_PACKET)
                .putShort((short) 0)
                .putInt(Taps.deviceIndex(tap))
                .rewind();
    }
}
