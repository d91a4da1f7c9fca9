package dev.belay.qemu.pair;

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
 * TCP segments that came for a guest while a checkpoint paused it. QEMU's filter-rewriter keeps
 * them, and hands them on only after the next one that passes it (net/filter-rewriter.c, up to
 * 11.1). A client that awaits an answer sends none before TCP repeats its request, 200 ms later. So
 * once the guest goes on its card gets a segment that is for nobody, which QEMU itself drops there.
 */
final class RewriterFlusher {
    private static final Logger log = LoggerFactory.getLogger(RewriterFlusher.class);

    private static final int AF_PACKET = 17;
    private static final int MSG_DONTWAIT = 0x40;

    /** Of a sockaddr_ll, of which sending needs the family and the device. */
    private static final int ADDRESS_BYTES = 20;

    /** An acknowledgement from 192.0.2.1 to 192.0.2.2, which nobody has (RFC 5737). */
    private static final byte[] DUMMY_SEGMENT =
            HexFormat.of()
                    .parseHex(
                            "020000000002020000000001"
                                    + "0800"
                                    + "4500002800000000010635cdc0000201c0000202"
                                    + "0009000900000000000000005010000000000000");

    /** One for all taps, as long as this process lives: the kernel takes long to close one. */
    private static final Optional<KernelSocket> SOCKET = open();

    private final List<String> taps;

    RewriterFlusher(List<String> taps) {
        this.taps = taps;
    }

    private static Optional<KernelSocket> open() {
        try {
            // Of no protocol: it hears nothing.
            return Optional.of(KernelSocket.open(AF_PACKET, 0));
        } catch (IOException e) {
            log.warn(
                    "Clients of lockstep VMs will see occasional 200 ms delays. Run the node as root (or with CAP_NET_RAW)",
                    e);
            return Optional.empty();
        }
    }

    /** The guest goes on. Does not block; what fails TCP makes good. */
    void flush() {
        SOCKET.ifPresent(socket -> {
            for (var tap : taps) {
                try {
                    socket.send(ByteBuffer.wrap(DUMMY_SEGMENT), MSG_DONTWAIT, address(tap));
                } catch (IOException e) {
                    log.debug("Could not send the wake-up frame to {}", tap, e);
                }
            }
        });
    }

    private static ByteBuffer address(String tap) throws IOException {
        return ByteBuffer.allocate(ADDRESS_BYTES)
                .order(ByteOrder.nativeOrder())
                .putShort((short) AF_PACKET)
                .putShort((short) 0)
                .putInt(Taps.index(tap))
                .rewind();
    }
}
