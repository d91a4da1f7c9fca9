package dev.belay.qemu.uplink;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Sends data continuously over one TCP connection to an echo server, and measures the round-trip
 * times. The client runs in the network namespace "lan", and the server in the namespace "guest".
 */
final class EchoTraffic implements AutoCloseable {
    private static final int PORT = 7;

    /** Large enough to span several Ethernet frames. */
    private static final int PAYLOAD_BYTES = 8000;

    private static final long STALL_PROBE_MILLIS = 10;

    private final ServerSocket server;
    private final Socket client;
    private final Thread clientThread;
    private final AtomicLong roundTripCount = new AtomicLong();
    private final AtomicLong maxRoundTripNanos = new AtomicLong();

    private final AtomicLong maxSchedulingStallNanos = new AtomicLong();

    private volatile boolean isStopped;

    EchoTraffic(UplinkTestNetwork network) {
        server = network.threadFactory("guest").callInNamespace(() -> new ServerSocket(PORT));
        network.threadFactory("guest").newThread(this::runServer).start();
        client =
                network.threadFactory("lan")
                        .callInNamespace(() -> {
                            var socket = new Socket();
                            socket.connect(
                                    new InetSocketAddress(UplinkTestNetwork.GUEST_ADDRESS, PORT),
                                    10_000);
                            socket.setTcpNoDelay(true);
                            socket.setSoTimeout(30_000);
                            return socket;
                        });
        clientThread = Thread.ofPlatform().daemon().name("client").start(this::runClient);
        Thread.ofPlatform().daemon().name("stall-probe").start(this::measureStalls);
    }

    private void runServer() {
        try (var connection = server.accept()) {
            connection.setTcpNoDelay(true);
            connection.getInputStream().transferTo(connection.getOutputStream());
        } catch (IOException e) {
            // The client thread detects the failure.
        }
    }

    private void runClient() {
        try (client) {
            var in = new DataInputStream(client.getInputStream());
            var payload = new byte[PAYLOAD_BYTES];
            while (!isStopped) {
                var startNanos = System.nanoTime();
                client.getOutputStream().write(payload);
                in.readFully(payload);
                maxRoundTripNanos.accumulateAndGet(System.nanoTime() - startNanos, Math::max);
                roundTripCount.incrementAndGet();
                Thread.sleep(1);
            }
        } catch (IOException | InterruptedException e) {
            isStopped = true;
        }
    }

    private void measureStalls() {
        try {
            while (!isStopped) {
                var startNanos = System.nanoTime();
                Thread.sleep(STALL_PROBE_MILLIS);
                maxSchedulingStallNanos.accumulateAndGet(
                        System.nanoTime() - startNanos - STALL_PROBE_MILLIS * 1_000_000, Math::max);
            }
        } catch (InterruptedException e) {
            isStopped = true;
        }
    }

    long roundTripCount() {
        return roundTripCount.get();
    }

    boolean isConnected() {
        return !isStopped;
    }

    /**
     * Returns the longest round trip since the last call, corrected for stalls of the test machine.
     * The longest stall is subtracted three times: once for the stall itself, and twice for the TCP
     * backoff that may follow.
     */
    long getAndResetMaxRoundTripMillis() {
        return (maxRoundTripNanos.getAndSet(0) - 3 * maxSchedulingStallNanos.getAndSet(0))
                / 1_000_000;
    }

    @Override
    public void close() throws IOException, InterruptedException {
        isStopped = true;
        clientThread.join(1000);
        client.close();
        server.close();
    }
}
