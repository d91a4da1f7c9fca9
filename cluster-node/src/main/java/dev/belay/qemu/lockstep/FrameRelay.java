package dev.belay.qemu.lockstep;

import dev.belay.os.KernelSocket;
import dev.belay.os.Threads;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Replica;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the I/O thread for {@link HeldFrames}, which delays a lockstep primary's IPv6 output until
 * the next checkpoint. The thread captures frames at the guest's tap, and passes them back to QEMU
 * after that checkpoint.
 *
 * <p>To detect checkpoints, the thread sends QEMU marker packets, called <em>tickets</em>. QEMU
 * forwards a ticket to the tap only when a checkpoint has completed.
 */
final class FrameRelay {
    private static final Logger log = LoggerFactory.getLogger(FrameRelay.class);
    private static final int AF_PACKET = 17;
    private static final int SOL_PACKET = 263;
    private static final int PACKET_VNET_HDR = 15;
    private static final int PACKET_IGNORE_OUTGOING = 23;
    private static final int SOL_SOCKET = 1;
    private static final int SO_RCVBUFFORCE = 33;
    private static final short ALL_PROTOCOLS = Short.reverseBytes((short) 3);

    /**
     * Enough for the largest TCP segment plus its headers, and within the limit of QEMU's
     * redirector filter.
     */
    private static final int MAX_PACKET_BYTES = 65536 + 1024;

    /**
     * Keeps QEMU's packet queue from overflowing. The queue holds 1,024 tickets, and the checkpoint
     * that empties it may be 10 s away.
     */
    private static final Duration TICKET_INTERVAL = Duration.ofMillis(10);

    private static final Duration IDLE_POLL_INTERVAL = Duration.ofMillis(100);

    /**
     * How often to send a probe packet, which measures the size of the header that QEMU puts before
     * each frame.
     */
    private static final Duration HEADER_SIZE_PROBE_INTERVAL = Duration.ofSeconds(1);

    private final Replica replica;
    private final KernelSocket tap;
    private final SocketChannel qemu;
    private final HeldFrames frames = new HeldFrames(ThreadLocalRandom.current().nextLong());
    private final CountDownLatch drained = new CountDownLatch(1);
    private volatile boolean finishing;
    private long nextTicketNanos = System.nanoTime();
    private long nextProbeNanos = System.nanoTime();

    private FrameRelay(Replica replica, KernelSocket tap, SocketChannel qemu) {
        this.replica = replica;
        this.tap = tap;
        this.qemu = qemu;
    }

    static FrameRelay start(Replica replica, String device, Path redirectorSocket)
            throws IOException {
        var tap = KernelSocket.open(AF_PACKET, 0);
        try {
            tap.attachFilter(
                    HeldFrames.SOCKET_FILTER.stream().mapToLong(Long::longValue).toArray());
            tap.setOption(SOL_PACKET, PACKET_VNET_HDR, intOption(1));
            tap.setOption(SOL_PACKET, PACKET_IGNORE_OUTGOING, intOption(1));
            // The buffer must not overflow, or a ticket could be lost. It receives each frame
            // twice: once from the guest, and again after the frame has been passed back to QEMU.
            tap.setOption(SOL_SOCKET, SO_RCVBUFFORCE, intOption(2 * HeldFrames.MAX_QUEUED_BYTES));
            tap.bind(
                    ByteBuffer.allocate(20)
                            .order(ByteOrder.nativeOrder())
                            .putShort((short) AF_PACKET)
                            .putShort(ALL_PROTOCOLS)
                            .putInt(Taps.deviceIndex(device))
                            .rewind());
            var relay =
                    new FrameRelay(
                            replica,
                            tap,
                            SocketChannel.open(UnixDomainSocketAddress.of(redirectorSocket)));
            // Use a platform thread. A virtual thread would pin its carrier in the native receive
            // call.
            Threads.daemon("ipv6-" + device).start(relay::run);
            return relay;
        } catch (IOException | RuntimeException e) {
            tap.close();
            throw e;
        }
    }

    private static ByteBuffer intOption(int value) {
        return ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.nativeOrder()).putInt(0, value);
    }

    /** Sends all frames that are still held, and stops the thread. */
    void finish() {
        finishing = true;
        try {
            if (!drained.await(1, TimeUnit.SECONDS)) {
                log.warn("{}: held IPv6 packets were dropped", replica.replicaId());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void run() {
        try (tap;
                qemu) {
            try {
                while (!finishing && replica.isRunning() && !replica.isDetached()) {
                    relayOnce();
                }
                if (finishing) {
                    sendToQemu(frames.releaseUpTo(Long.MAX_VALUE));
                }
            } finally {
                drained.countDown();
            }
        } catch (IOException e) {
            if (replica.isRunning() && !finishing) {
                log.warn("{}: IPv6 is blocked until lockstep is restarted", replica.replicaId(), e);
            }
        }
    }

    private void relayOnce() throws IOException {
        tap.setReceiveTimeout(frames.needsTicket() ? TICKET_INTERVAL : IDLE_POLL_INTERVAL);
        byte[] packet;
        try {
            packet = tap.receive(MAX_PACKET_BYTES).array();
        } catch (IOException _) {
            // Either the receive timed out, or a packet used an offload type that packet sockets do
            // not support.
            packet = new byte[0];
        }
        sendToQemu(frames.onTapPacket(packet));
        long now = System.nanoTime();
        if (!frames.isEmpty() && now - nextProbeNanos >= 0) {
            nextProbeNanos = now + HEADER_SIZE_PROBE_INTERVAL.toNanos();
            sendToQemu(List.of(HeldFrames.headerSizeProbe()));
        }
        if (frames.needsTicket() && now - nextTicketNanos >= 0) {
            nextTicketNanos = now + TICKET_INTERVAL.toNanos();
            sendToQemu(List.of(frames.createTicket()));
        }
    }

    private void sendToQemu(List<ByteBuffer> messages) throws IOException {
        for (var message : messages) {
            while (message.hasRemaining()) {
                qemu.write(message);
            }
        }
    }
}
