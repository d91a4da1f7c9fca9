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

/** Implements just enough of VNC (RFC 6143) over a WebSocket to press a key. */
final class MinimalVncClient implements AutoCloseable {
    private static final int KEY_EVENT = 4;

    private final HttpClient client = HttpClient.newHttpClient();
    private final PipedInputStream in = new PipedInputStream(64 * 1024);
    private final WebSocket socket;
    private final int screenWidth;

    MinimalVncClient(URI screenUri) throws Exception {
        var sink = new PipedOutputStream(in);
        var webSocketUri = URI.create(screenUri.toString().replaceFirst("^http", "ws"));
        socket = client.newWebSocketBuilder().buildAsync(webSocketUri, new Listener(sink)).get();
        var version = in.readNBytes(12);
        send(version);
        int securityTypeCount = in.read();
        in.readNBytes(securityTypeCount);
        send(new byte[] {1}); // security type: none
        in.readNBytes(4);
        send(new byte[] {1}); // share the screen with other clients
        var serverInit = ByteBuffer.wrap(in.readNBytes(24));
        screenWidth = serverInit.getShort(0);
        in.readNBytes(serverInit.getInt(20));
        if (!new String(version, StandardCharsets.US_ASCII).startsWith("RFB 003.")) {
            throw new IOException("Not a VNC server");
        }
    }

    private record Listener(PipedOutputStream sink) implements WebSocket.Listener {
        @Override
        public @Nullable CompletionStage<?> onBinary(
                WebSocket webSocket, ByteBuffer data, boolean last) {
            var bytes = new byte[data.remaining()];
            data.get(bytes);
            try {
                sink.write(bytes);
                sink.flush();
            } catch (IOException e) {
                webSocket.abort();
            }
            webSocket.request(1);
            return null;
        }
    }

    int screenWidth() {
        return screenWidth;
    }

    void pressKey(char key) throws Exception {
        for (byte downFlag = 1; downFlag >= 0; downFlag--) {
            send(
                    ByteBuffer.allocate(8)
                            .put((byte) KEY_EVENT)
                            .put(downFlag)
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
