package dev.belay.lab;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A process that copies Ethernet frames between two interfaces, with a delay and a rate limit.
 *
 * <p>The kernel's queueing disciplines cannot replace it: not every kernel has netem, and a queue
 * on a veth device stays short, because the sending socket waits for its own queued packets.
 */
final class LinkRelay {
    static final String READY_MESSAGE = "relaying";

    private static final long MAX_QUEUE_NANOS = Duration.ofMillis(400).toNanos();
    private static final int MAX_FRAME_BYTES = 66_000;
    private static final int RECEIVE_BUFFER_BYTES = 16 << 20;

    private static final int AF_PACKET = 17;
    private static final short ETH_P_ALL = 3;
    private static final int SOL_SOCKET = 1;
    private static final int SO_RCVBUFFORCE = 33;
    private static final int SOL_PACKET = 263;
    private static final int PACKET_VNET_HDR = 15;
    private static final int PACKET_IGNORE_OUTGOING = 23;

    private final Executor sender = Executors.newSingleThreadExecutor();
    private final long delayNanos;
    private final long megabitsPerSecond;
    private long queueEmptyAtNanos = System.nanoTime();

    private LinkRelay(long delayNanos, long megabitsPerSecond) {
        this.delayNanos = delayNanos;
        this.megabitsPerSecond = megabitsPerSecond;
    }

    /** Takes two interface indexes, the one-way delay in milliseconds, and the rate in Mbit/s. */
    public static void main(String[] args) throws IOException {
        var first = open(Integer.parseInt(args[0]));
        var second = open(Integer.parseInt(args[1]));
        var delayNanos = TimeUnit.MILLISECONDS.toNanos(Long.parseLong(args[2]));
        var rate = Long.parseLong(args[3]);
        Thread.ofPlatform().start(() -> new LinkRelay(delayNanos, rate).copy(first, second));
        Thread.ofPlatform().start(() -> new LinkRelay(delayNanos, rate).copy(second, first));
        System.out.println(READY_MESSAGE);
    }

    private static KernelSocket open(int interfaceIndex) throws IOException {
        var socket = KernelSocket.open(AF_PACKET, 0);
        // Frames on a veth device lack checksums and exceed the MTU. This header marks them as
        // such.
        socket.setOption(SOL_PACKET, PACKET_VNET_HDR, struct(4).putInt(0, 1));
        socket.setOption(SOL_PACKET, PACKET_IGNORE_OUTGOING, struct(4).putInt(0, 1));
        socket.setOption(SOL_SOCKET, SO_RCVBUFFORCE, struct(4).putInt(0, RECEIVE_BUFFER_BYTES));
        socket.bind(
                struct(20)
                        .putShort((short) AF_PACKET)
                        .putShort(Short.reverseBytes(ETH_P_ALL))
                        .putInt(interfaceIndex)
                        .clear());
        return socket;
    }

    private static ByteBuffer struct(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
    }

    private void copy(KernelSocket from, KernelSocket to) {
        while (true) {
            try {
                enqueue(from.receive(MAX_FRAME_BYTES), to);
            } catch (IOException _) {
                // The link went down. The next call blocks until it is up again.
            }
        }
    }

    private void enqueue(ByteBuffer frame, KernelSocket to) {
        var now = System.nanoTime();
        var queueNanos = Math.max(0, queueEmptyAtNanos - now);
        if (queueNanos > MAX_QUEUE_NANOS) {
            return;
        }
        queueEmptyAtNanos = now + queueNanos + frame.remaining() * 8_000L / megabitsPerSecond;
        var dueNanos = queueEmptyAtNanos + delayNanos;
        // Sleep instead of scheduling each frame, which could reorder frames that are due together.
        sender.execute(() -> sendAt(dueNanos, frame, to));
    }

    private static void sendAt(long dueNanos, ByteBuffer frame, KernelSocket to) {
        while (dueNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(dueNanos - System.nanoTime());
        }
        try {
            to.send(frame, 0, ByteBuffer.allocate(0));
        } catch (IOException _) {
            // The link is down, so the frame is lost.
        }
    }
}
