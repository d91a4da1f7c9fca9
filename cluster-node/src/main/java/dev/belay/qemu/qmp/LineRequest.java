package dev.belay.qemu.qmp;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends one line to a Unix socket on a new connection, and blocks until a line comes back. */
public final class LineRequest {
    private static final Logger log = LoggerFactory.getLogger(LineRequest.class);

    private LineRequest() {}

    /**
     * Returns the reply, or "nothing" if the other side closes the connection.
     *
     * @throws ClosedChannelException on timeout
     */
    public static String send(Path socket, String line, Duration timeout) throws IOException {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            CompletableFuture.delayedExecutor(timeout.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> close(channel));
            channel.connect(UnixDomainSocketAddress.of(socket));
            channel.write(ByteBuffer.wrap((line + "\n").getBytes(UTF_8)));
            var reply = new QmpLineReader(channel).readLine();
            return reply == null ? "nothing" : reply;
        }
    }

    private static void close(SocketChannel channel) {
        try {
            channel.close();
        } catch (IOException e) {
            log.debug("Could not close a socket", e);
        }
    }
}
