package dev.belay.system;

import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * A client that repeatedly sends a line to the guest and waits for the reply, all on one
 * connection.
 */
final class ContinuousClient implements AutoCloseable {
    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;

    /** Exceeds the duration of any failover, so a reply that takes longer counts as lost. */
    private static final int REPLY_TIMEOUT_MILLIS = 60_000;

    private final Socket socket = new Socket();
    private final List<String> replies = new ArrayList<>();
    private final CompletableFuture<Void> senderDone;
    private volatile boolean stopRequested;

    ContinuousClient(String address, int port) {
        try {
            socket.connect(new InetSocketAddress(address, port), CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout(REPLY_TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
        } catch (IOException e) {
            throw new UncheckedIOException("no connection to port " + port + " of the guest", e);
        }
        var result = new CompletableFuture<Void>();
        Thread.ofPlatform()
                .daemon()
                .name("continuous client " + port)
                .start(() -> {
                    try {
                        exchangeLines();
                        result.complete(null);
                    } catch (IOException e) {
                        result.completeExceptionally(e);
                    }
                });
        senderDone = result;
    }

    private void exchangeLines() throws IOException {
        var in =
                new BufferedReader(
                        new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
        while (!stopRequested) {
            socket.getOutputStream().write("line\n".getBytes(StandardCharsets.US_ASCII));
            var reply = in.readLine();
            if (reply == null) {
                throw new IOException("the guest closed the connection");
            }
            synchronized (this) {
                replies.add(reply);
            }
        }
    }

    synchronized int replyCount() {
        return replies.size();
    }

    /**
     * Waits for {@code count} additional replies.
     *
     * @throws CompletionException if the connection is lost
     */
    void awaitMoreReplies(int count) {
        var initialCount = replyCount();
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> {
                    if (senderDone.isDone()) {
                        senderDone.join();
                    }
                    return replyCount() > initialCount + count;
                });
    }

    /**
     * Stops sending, and waits for the outstanding reply.
     *
     * @return all replies
     * @throws CompletionException if the connection was lost
     */
    List<String> finish() {
        stopRequested = true;
        senderDone.join();
        synchronized (this) {
            return List.copyOf(replies);
        }
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            throw new UncheckedIOException("the connection cannot be closed", e);
        }
    }
}
