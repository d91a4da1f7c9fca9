package dev.belay.bench;

import dev.belay.lab.LabException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Generates closed-loop load on the test guest: each client keeps one connection open and waits for
 * a reply before it sends the next line.
 */
final class GuestLoadGenerator {
    private static final int TIMEOUT_MILLIS = 30_000;
    private static final Duration WARM_UP = Duration.ofMillis(300);
    private static final Duration THINK_TIME = Duration.ofMillis(10);
    private static final int CLIENT_COUNT = 8;

    private GuestLoadGenerator() {}

    /**
     * The kind of reply to request. In lockstep, two replicas of the guest handle each request, and
     * differing replies force a costly checkpoint.
     */
    enum ReplyKind {
        /** The guest echoes the line with its sequence number. */
        IDENTICAL(7),
        /** The reply includes the guest's uptime, which differs between the replicas. */
        DIVERGING(9);

        private final int port;

        ReplyKind(int port) {
            this.port = port;
        }
    }

    private static final class Connection implements AutoCloseable {
        private final Socket socket = new Socket();
        private final BufferedReader in;
        private final ReplyKind replyKind;
        private long requestCount;

        Connection(String address, ReplyKind replyKind) throws IOException {
            this.replyKind = replyKind;
            socket.connect(new InetSocketAddress(address, replyKind.port), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            in =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            if (replyKind == ReplyKind.DIVERGING) {
                var _ = in.readLine(); // Skip the greeting.
            }
        }

        long measureRoundTripNanos() throws IOException {
            var line = "line " + ++requestCount;
            var startNanos = System.nanoTime();
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
            var reply = in.readLine();
            var elapsedNanos = System.nanoTime() - startNanos;
            var isExpected =
                    reply != null
                            && (replyKind == ReplyKind.DIVERGING
                                    ? reply.split(" ").length == 3
                                    : reply.equals(requestCount + " " + line));
            if (!isExpected) {
                throw new IOException("'" + line + "' got the unexpected reply '" + reply + "'");
            }
            return elapsedNanos;
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    /** Measures a single client that pauses between requests. */
    static List<Double> measureLatenciesMillis(
            String address, ReplyKind replyKind, Duration duration) {
        var latencies = new ArrayList<Double>();
        try (var connection = new Connection(address, replyKind)) {
            var warmUpEndNanos = System.nanoTime() + WARM_UP.toNanos();
            var endNanos = warmUpEndNanos + duration.toNanos();
            while (System.nanoTime() < endNanos) {
                var sentNanos = System.nanoTime();
                var roundTripNanos = connection.measureRoundTripNanos();
                if (sentNanos >= warmUpEndNanos) {
                    latencies.add(roundTripNanos / 1e6);
                }
                RestartTestbed.sleep(THINK_TIME);
            }
        } catch (IOException e) {
            throw requestFailure(replyKind, e);
        }
        return latencies;
    }

    /** Returns the combined throughput of concurrent clients that do not pause between requests. */
    static double measureRepliesPerSecond(String address, ReplyKind replyKind, Duration duration) {
        var replies = new AtomicLong();
        var endNanos = System.nanoTime() + WARM_UP.plus(duration).toNanos();
        var clients = new ArrayList<Future<?>>();
        try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < CLIENT_COUNT; i++) {
                clients.add(
                        executor.submit(() -> {
                            try (var connection = new Connection(address, replyKind)) {
                                while (System.nanoTime() < endNanos) {
                                    connection.measureRoundTripNanos();
                                    replies.incrementAndGet();
                                }
                                return true;
                            }
                        }));
            }
            RestartTestbed.sleep(WARM_UP);
            var startNanos = System.nanoTime();
            var repliesDuringWarmUp = replies.get();
            RestartTestbed.sleep(Duration.ofNanos(Math.max(0, endNanos - System.nanoTime())));
            var rate =
                    (replies.get() - repliesDuringWarmUp) * 1e9 / (System.nanoTime() - startNanos);
            for (var client : clients) {
                client.get();
            }
            return rate;
        } catch (ExecutionException e) {
            throw requestFailure(replyKind, e.getCause() == null ? e : e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private static LabException requestFailure(ReplyKind replyKind, Throwable cause) {
        return new LabException(
                "a request to the guest failed on port " + replyKind.port + ": " + cause);
    }
}
