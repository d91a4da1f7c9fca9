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

/** Brings a guest's bytes to a stream, and those of another stream to the guest. */
final class ConsoleRelay implements WebSocket.Listener {
    private static final int MOST_AT_ONCE = 16 * 1024;

    private final OutputStream fromGuest;
    private final Runnable onConnected;
    private final CompletableFuture<String> over = new CompletableFuture<>();

    private ConsoleRelay(OutputStream fromGuest, Runnable onConnected) {
        this.onConnected = onConnected;
        this.fromGuest = fromGuest;
    }

    /**
     * Returns when either side has ended.
     *
     * @param toGuest is read by a thread of its own until it ends, or the guest does
     * @return why it ended, if the guest's side did; otherwise empty
     */
    static String hold(
            ApiClient client,
            String path,
            InputStream toGuest,
            OutputStream fromGuest,
            Runnable onConnected)
            throws InterruptedException {
        var talk = new ConsoleRelay(fromGuest, onConnected);
        var socket = client.talk(path, talk);
        Thread.ofVirtual().name("to-guest").start(() -> talk.send(toGuest, socket));
        try {
            return talk.over.get();
        } catch (ExecutionException e) {
            throw new AssertionError("The future never completes exceptionally", e);
        } finally {
            socket.abort();
        }
    }

    private void send(InputStream toGuest, WebSocket socket) {
        var bytes = new byte[MOST_AT_ONCE];
        try {
            for (int read = toGuest.read(bytes); read >= 0; read = toGuest.read(bytes)) {
                socket.sendBinary(ByteBuffer.wrap(bytes, 0, read), true).get();
            }
            over.complete("");
        } catch (IOException | ExecutionException e) {
            // The other direction tells more, if there is more to tell.
            over.complete("");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public @Nullable CompletionStage<?> onBinary(WebSocket socket, ByteBuffer data, boolean last) {
        var bytes = new byte[data.remaining()];
        data.get(bytes);
        try {
            fromGuest.write(bytes);
            fromGuest.flush();
            socket.request(1);
        } catch (IOException e) {
            over.complete("");
        }
        return null;
    }

    @Override
    public @Nullable CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
        over.complete("The VM's server closed the connection.");
        return null;
    }

    @Override
    public void onOpen(WebSocket socket) {
        onConnected.run();
        socket.request(1);
    }

    @Override
    public void onError(WebSocket socket, Throwable failure) {
        over.complete("Connection lost: " + failure.getMessage());
    }
}
