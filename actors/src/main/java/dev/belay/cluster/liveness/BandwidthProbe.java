package dev.belay.cluster.liveness;

import dev.belay.decision.status.SpeedRequirements;
import dev.belay.os.TimeMark;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Estimates the bandwidth to a {@link LivenessPort} by timing short bursts. The fastest burst
 * counts, because a busy CPU can slow a burst down but never speed it up.
 *
 * <p>The peer first echoes the request line. Each burst then consists of a 32-bit length and that
 * many bytes, and the peer acknowledges it with one byte.
 */
final class BandwidthProbe {
    static final String REQUEST = LivenessPort.PROTOCOL + " discard";

    private static final int MIN_BURST_BYTES = 32 << 10;
    private static final int LAN_BURST_BYTES = 256 << 10;
    private static final int MAX_BURST_BYTES = 2 << 20;

    /** Bursts stop growing at this duration, so that they barely delay guests on a slow link. */
    private static final double LONG_BURST_SECONDS = 0.03;

    private static final double SUSTAINED_SECONDS = 0.3;
    private static final int TIMED_BURSTS = 6;
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private BandwidthProbe() {}

    /** Returns bytes per second. Throws if the peer's release does not support the request. */
    static long measure(String host, int port, long sufficient) throws IOException {
        try (var socket = new Socket()) {
            connect(socket, host, port);
            return fastestRate(socket, sufficient);
        }
    }

    /** Like {@link #measure}, but returns the mean rate of bursts that follow each other. */
    static long measureSustained(String host, int port) throws IOException {
        try (var socket = new Socket()) {
            connect(socket, host, port);
            int size = MIN_BURST_BYTES;
            while (secondsToSend(socket, size) < LONG_BURST_SECONDS && size < MAX_BURST_BYTES) {
                size *= 2;
            }
            long bytes = 0;
            double seconds = 0;
            while (seconds < SUSTAINED_SECONDS) {
                seconds += secondsToSend(socket, size);
                bytes += size;
            }
            return (long) (bytes / seconds);
        }
    }

    private static void connect(Socket socket, String host, int port) throws IOException {
        socket.connect(new InetSocketAddress(host, port), (int) TIMEOUT.toMillis());
        socket.setTcpNoDelay(true);
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        socket.getOutputStream().write((REQUEST + "\n").getBytes(LivenessPort.ASCII));
        if (!REQUEST.equals(LivenessPort.readLine(LivenessPort.reader(socket)))) {
            throw new IOException("the peer refused the request");
        }
    }

    private static long fastestRate(Socket socket, long sufficient) throws IOException {
        var deadline = TimeMark.after(TIMEOUT);
        double roundTrip = Double.MAX_VALUE;
        int size = MIN_BURST_BYTES;
        int timedBursts = 0;
        long fastest = 0;
        while (timedBursts < TIMED_BURSTS && fastest < sufficient && !deadline.hasPassed()) {
            roundTrip = Math.min(roundTrip, secondsToSend(socket, 0));
            double elapsed = secondsToSend(socket, size);
            // A burst must be long compared to the round trip, or it would only measure latency.
            double neededSize =
                    Math.clamp(
                            SpeedRequirements.MIN_BANDWIDTH * roundTrip,
                            LAN_BURST_BYTES,
                            MAX_BURST_BYTES);
            if (size < neededSize && elapsed - roundTrip < LONG_BURST_SECONDS) {
                size *= 2;
                timedBursts = 0;
            } else {
                double seconds = Math.max(elapsed - roundTrip, elapsed / 2);
                fastest = Math.max(fastest, (long) (size / seconds));
                timedBursts++;
            }
        }
        if (timedBursts < TIMED_BURSTS / 2 && fastest < sufficient) {
            throw new IOException("too few bursts were acknowledged in time");
        }
        return fastest;
    }

    private static double secondsToSend(Socket socket, int size) throws IOException {
        var burst = ByteBuffer.allocate(Integer.BYTES + size).putInt(size).array();
        // A write has no timeout, and would block for minutes if the peer vanished.
        var done = new CompletableFuture<Boolean>();
        var _ =
                done.orTimeout(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                        .exceptionally(_ -> tryClose(socket));
        try {
            var sentAt = TimeMark.now();
            socket.getOutputStream().write(burst);
            if (socket.getInputStream().read() < 0) {
                throw new EOFException();
            }
            return sentAt.elapsed().toNanos() / 1e9;
        } finally {
            done.complete(true);
        }
    }

    private static boolean tryClose(Socket socket) {
        try {
            socket.close();
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** Accepts the request and acknowledges bursts. Throws once the peer has disconnected. */
    static void serve(Socket connection) throws IOException {
        connection.getOutputStream().write((REQUEST + "\n").getBytes(LivenessPort.ASCII));
        var in = new DataInputStream(connection.getInputStream());
        var buffer = new byte[2 * MIN_BURST_BYTES];
        while (true) {
            int size = in.readInt();
            if (size < 0 || size > MAX_BURST_BYTES) {
                throw new IOException("invalid burst size: " + size);
            }
            for (int remaining = size; remaining > 0; remaining -= buffer.length) {
                in.readFully(buffer, 0, Math.min(remaining, buffer.length));
            }
            connection.getOutputStream().write(0);
        }
    }
}
