package dev.belay.qemu.qmp;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * A fake QEMU that replays a recorded QMP session, and verifies that the client sends the recorded
 * commands.
 */
public final class ScriptedQmpServer implements AutoCloseable {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    private final ServerSocketChannel server;
    private final CompletableFuture<Void> completion = new CompletableFuture<>();

    /**
     * Starts the server.
     *
     * @param script lines in the format of {@link QmpRecorder#toFile}, where "sent" and "received"
     *     are from the client's point of view. In addition, {@code {"raw":"…"}} sends text
     *     verbatim, and {@code {"silence":true}} keeps the connection open without sending
     *     anything.
     */
    public ScriptedQmpServer(Path socket, List<String> script) throws IOException {
        server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        server.bind(UnixDomainSocketAddress.of(socket));
        Thread.ofVirtual().start(() -> replay(script));
    }

    /**
     * Returns a future that completes at the end of the script, or fails if the client deviates
     * from the script.
     */
    public CompletableFuture<Void> completion() {
        return completion;
    }

    private void replay(List<String> script) {
        try (var client = server.accept()) {
            var reader = new QmpLineReader(client);
            for (var line : script) {
                runStep(client, reader, JSON.readTree(line));
            }
            completion.complete(null);
        } catch (IOException | RuntimeException e) {
            completion.completeExceptionally(e);
        }
    }

    private void runStep(SocketChannel client, QmpLineReader reader, JsonNode step)
            throws IOException {
        if (step.has("received")) {
            send(client, step.get("received").toString() + "\r\n");
        } else if (step.has("raw")) {
            send(client, step.get("raw").asString());
        } else if (step.has("silence")) {
            reader.readLine();
        } else {
            var line = reader.readLine();
            var command = line == null ? null : JSON.readTree(line);
            if (!step.get("sent").equals(command)) {
                throw new IOException("Expected " + step.get("sent") + ", but received " + command);
            }
        }
    }

    private static void send(SocketChannel client, String text) throws IOException {
        var bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
        while (bytes.hasRemaining()) {
            client.write(bytes);
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
