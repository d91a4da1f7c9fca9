package dev.belay.qemu;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to the guest continuously over one TCP connection. The guest numbers its replies,
 * so the next reply reveals any request that was lost, repeated or rolled back.
 */
final class SequenceCheckingClient implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 60_000;
    private static final long REQUEST_INTERVAL_MILLIS = 15;

    private final Socket socket = new Socket();
    private final Thread thread;
    private volatile boolean closing;
    private volatile @Nullable String failure;
    private volatile long firstSequenceNumber;
    private volatile long replyCount;
    private volatile long maxLatencyMillis;

    /**
     * Connects and starts sending.
     *
     * @param port 7 for a counter in the guest's memory, or 8 for a counter on its disk
     */
    SequenceCheckingClient(String host, int port) throws IOException {
        socket.connect(new InetSocketAddress(host, port), TIMEOUT_MILLIS);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.setTcpNoDelay(true);
        thread = Thread.ofPlatform().daemon().start(() -> sendRequests(port));
    }

    private void sendRequests(int port) {
        try (var reader =
                new BufferedReader(
                        new InputStreamReader(
                                socket.getInputStream(), StandardCharsets.US_ASCII))) {
            while (!closing) {
                var request = "line-" + replyCount;
                var sentAtNanos = System.nanoTime();
                socket.getOutputStream()
                        .write((request + "\n").getBytes(StandardCharsets.US_ASCII));
                var reply = reader.readLine();
                maxLatencyMillis =
                        Math.max(maxLatencyMillis, (System.nanoTime() - sentAtNanos) / 1_000_000);
                if (reply == null) {
                    throw new IOException("the guest closed the connection");
                }
                var sequenceNumber = Long.parseLong(reply.split(" ", 2)[0]);
                if (replyCount == 0) {
                    firstSequenceNumber = sequenceNumber;
                }
                if (sequenceNumber != firstSequenceNumber + replyCount
                        || (port == 7 && !reply.endsWith(" " + request))) {
                    throw new IOException(
                            "expected "
                                    + (firstSequenceNumber + replyCount)
                                    + " "
                                    + request
                                    + " but got "
                                    + reply);
                }
                replyCount++;
                Thread.sleep(REQUEST_INTERVAL_MILLIS);
            }
        } catch (IOException | InterruptedException | NumberFormatException e) {
            failure = "after " + replyCount + " replies: " + e;
        }
    }

    void awaitMoreReplies(int count) throws InterruptedException {
        var targetCount = replyCount + count;
        while (replyCount < targetCount) {
            assertNoFailure();
            Thread.sleep(5);
        }
    }

    void assertNoFailure() {
        var reason = failure;
        if (reason != null) {
            throw new AssertionError("The connection was disrupted: " + reason);
        }
    }

    long getAndResetMaxLatencyMillis() {
        var latency = maxLatencyMillis;
        maxLatencyMillis = 0;
        return latency;
    }

    /**
     * Returns the sequence number of the latest reply. It exceeds the reply count if the guest also
     * counted requests from earlier connections.
     */
    long lastSequenceNumber() {
        return firstSequenceNumber - 1 + replyCount;
    }

    long replyCount() {
        return replyCount;
    }

    @Override
    public void close() throws IOException {
        closing = true;
        socket.close();
        thread.interrupt();
    }
}
