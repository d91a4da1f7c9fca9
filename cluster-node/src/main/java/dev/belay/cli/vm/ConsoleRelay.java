package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** Relays bytes in both directions between local streams and a guest's console WebSocket. */
final class ConsoleRelay implements WebSocket.Listener {
    private static final int BUFFER_BYTES = 16 * 1024;

    private final OutputStream localOutput;
    private final Runnable onConnected;
    private final CompletableFuture<String> closeReason = new CompletableFuture<>();

    private ConsoleRelay(OutputStream localOutput, Runnable onConnected) {
        this.onConnected = onConnected;
        this.localOutput = localOutput;
    }

    /**
     * Relays data, and blocks until either side closes the connection. The input is read on a
     * separate thread.
     *
     * @return a message for the user if the remote side ended the connection, or "" otherwise
     */
    static String run(
            ApiClient client,
            String path,
            InputStream localInput,
            OutputStream localOutput,
            Runnable onConnected)
            throws InterruptedException {
        var relay = new ConsoleRelay(localOutput, onConnected);
        var socket = client.openWebSocket(path, relay);
        Thread.ofVirtual().name("to-guest").start(() -> relay.forwardInput(localInput, socket));
        try {
            return relay.closeReason.get();
        } catch (ExecutionException e) {
            throw new AssertionError("The future never completes exceptionally", e);
        } finally {
            socket.abort();
        }
    }

    private void forwardInput(InputStream localInput, WebSocket socket) {
        var bytes = new byte[BUFFER_BYTES];
        try {
            for (int count = localInput.read(bytes); count >= 0; count = localInput.read(bytes)) {
                socket.sendBinary(ByteBuffer.wrap(bytes, 0, count), true).get();
            }
            closeReason.complete("");
        } catch (IOException | ExecutionException e) {
            // This has no effect if onClose or onError has already supplied a reason.
            closeReason.complete("");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public @Nullable CompletionStage<?> onBinary(WebSocket socket, ByteBuffer data, boolean last) {
        var bytes = new byte[data.remaining()];
        data.get(bytes);
        try {
            localOutput.write(bytes);
            localOutput.flush();
            socket.request(1);
        } catch (IOException e) {
            closeReason.complete("");
        }
        return null;
    }

    @Override
    public @Nullable CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
        closeReason.complete("The VM's server closed the connection.");
        return null;
    }

    @Override
    public void onOpen(WebSocket socket) {
        onConnected.run();
        socket.request(1);
    }

    @Override
    public void onError(WebSocket socket, Throwable failure) {
        closeReason.complete("Connection lost: " + failure.getMessage());
    }
}
