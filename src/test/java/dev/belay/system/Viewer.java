package dev.belay.system;

import java.io.IOException;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** As much of a VNC viewer as it takes to press a key: RFC 6143 over a WebSocket. */
final class Viewer implements AutoCloseable {
    private static final int KEY_EVENT = 4;

    private final HttpClient client = HttpClient.newHttpClient();
    private final PipedInputStream shown = new PipedInputStream(64 * 1024);
    private final WebSocket socket;
    private final int width;

    Viewer(URI screen) throws Exception {
        var heard = new PipedOutputStream(shown);
        var address = URI.create(screen.toString().replaceFirst("^http", "ws"));
        socket = client.newWebSocketBuilder().buildAsync(address, new Listener(heard)).get();
        var version = shown.readNBytes(12);
        send(version);
        int kinds = shown.read();
        shown.readNBytes(kinds);
        send(new byte[] {1}); // no password
        shown.readNBytes(4);
        send(new byte[] {1}); // others may look, too
        var server = ByteBuffer.wrap(shown.readNBytes(24));
        width = server.getShort(0);
        shown.readNBytes(server.getInt(20));
        if (!new String(version, StandardCharsets.US_ASCII).startsWith("RFB 003.")) {
            throw new IOException("This is no VNC");
        }
    }

    private record Listener(PipedOutputStream heard) implements WebSocket.Listener {
        @Override
        public @Nullable CompletionStage<?> onBinary(
                WebSocket from, ByteBuffer data, boolean last) {
            var bytes = new byte[data.remaining()];
            data.get(bytes);
            try {
                heard.write(bytes);
                heard.flush();
            } catch (IOException e) {
                from.abort();
            }
            from.request(1);
            return null;
        }
    }

    /** Of the guest's screen. */
    int width() {
        return width;
    }

    void press(char key) throws Exception {
        for (byte down = 1; down >= 0; down--) {
            send(
                    ByteBuffer.allocate(8)
                            .put((byte) KEY_EVENT)
                            .put(down)
                            .putShort((short) 0)
                            .putInt(key)
                            .array());
        }
    }

    private void send(byte[] bytes) throws Exception {
        socket.sendBinary(ByteBuffer.wrap(bytes), true).get();
    }

    @Override
    public void close() {
        socket.abort();
        client.shutdownNow();
    }
}
