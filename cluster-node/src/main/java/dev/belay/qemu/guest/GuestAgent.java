package dev.belay.qemu.guest;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.qemu.qmp.QmpLineReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * One session with the QEMU guest agent, which runs commands inside the guest. Its replies come
 * from the guest and are therefore untrusted. All methods block.
 */
public final class GuestAgent implements AutoCloseable {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** Under CPU emulation, the agent may need a second just to launch a helper program. */
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);

    /** The handshake skips up to this many unread replies from earlier, aborted sessions. */
    private static final int MAX_STALE_LINES = 100;

    private static final int MAX_LINE_BYTES = 64 * 1024;

    private final SocketChannel channel;
    private final QmpLineReader lineReader;
    private final Duration handshakeTimeout;
    private final Duration sessionTimeout;
    private volatile boolean handshakeDone;

    private GuestAgent(SocketChannel channel, Duration handshakeTimeout, Duration sessionTimeout) {
        this.handshakeTimeout = handshakeTimeout;
        this.sessionTimeout = sessionTimeout;
        this.channel = channel;
        this.lineReader = new QmpLineReader(channel, MAX_LINE_BYTES);
    }

    /** Opens a session, or throws if no agent responds. */
    public static GuestAgent connect(Path socket) throws IOException {
        return connect(socket, DEFAULT_TIMEOUT);
    }

    /** Opens a session that is closed automatically after the timeout. */
    public static GuestAgent connect(Path socket, Duration sessionTimeout) throws IOException {
        return connect(socket, sessionTimeout, sessionTimeout);
    }

    public static GuestAgent connect(
            Path socket, Duration handshakeTimeout, Duration sessionTimeout) throws IOException {
        var channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        var agent = new GuestAgent(channel, handshakeTimeout, sessionTimeout);
        CompletableFuture.delayedExecutor(sessionTimeout.toMillis(), TimeUnit.MILLISECONDS)
                .execute(agent::close);
        CompletableFuture.delayedExecutor(handshakeTimeout.toMillis(), TimeUnit.MILLISECONDS)
                .execute(agent::closeIfHandshakePending);
        try {
            channel.connect(UnixDomainSocketAddress.of(socket));
            agent.handshake();
            agent.handshakeDone = true;
            return agent;
        } catch (IOException | RuntimeException e) {
            agent.close();
            throw e;
        }
    }

    private void closeIfHandshakePending() {
        if (!handshakeDone) {
            close();
        }
    }

    private void handshake() throws IOException {
        long syncId = ThreadLocalRandom.current().nextLong(1, Integer.MAX_VALUE);
        send("guest-sync", JSON.createObjectNode().put("id", syncId));
        for (var line = 0; line < MAX_STALE_LINES; line++) {
            if (readReply().path("return").asLong(0) == syncId) {
                return;
            }
        }
        throw new IOException("unexpected response");
    }

    public Instant guestTime() throws IOException {
        send("guest-get-time", JSON.createObjectNode());
        return Instant.EPOCH.plusNanos(readReply().path("return").asLong(0));
    }

    public void setGuestTime(Instant now) throws IOException {
        long nanos = Math.addExact(now.getEpochSecond() * 1_000_000_000L, now.getNano());
        send("guest-set-time", JSON.createObjectNode().put("time", nanos));
        var reply = readReply();
        if (!reply.has("return")) {
            throw new IOException(
                    "the request to set the clock was refused: "
                            + reply.path("error").path("desc").asString(""));
        }
    }

    /** Flushes the guest's file systems and blocks further writes to them. */
    public void freezeFileSystems() throws IOException {
        var reply = execute("guest-fsfreeze-freeze");
        if (!reply.has("return")) {
            throw refusalException(reply);
        }
    }

    /**
     * Thaws the file systems, and throws only if they stay frozen.
     *
     * @return why the freeze had ended early, if it had. Windows reports that only now.
     */
    public Optional<String> thawFileSystems() throws IOException {
        var reply = execute("guest-fsfreeze-thaw");
        if (reply.has("return")) {
            return Optional.of("the guest agent found no frozen file system")
                    .filter(_ -> reply.path("return").asInt(0) == 0);
        }
        if (areFileSystemsFrozen()) {
            throw refusalException(reply);
        }
        return Optional.of(
                "the guest agent reported: " + reply.path("error").path("desc").asString(""));
    }

    /** Returns false if the agent does not support freezing. */
    public boolean areFileSystemsFrozen() throws IOException {
        send("guest-fsfreeze-status", JSON.createObjectNode());
        return readReply().path("return").asString("").equals("frozen");
    }

    /** Asks the guest to power off. The agent sends no reply on success. */
    public void shutDownGuest() throws IOException {
        send("guest-shutdown", JSON.createObjectNode());
        // QEMU drops undelivered data when the socket closes. A reply to this handshake proves that
        // the shutdown command was delivered.
        handshake();
    }

    public JsonNode networkInterfaces() throws IOException {
        var reply = execute("guest-network-get-interfaces");
        if (!reply.has("return")) {
            throw refusalException(reply);
        }
        return reply.path("return");
    }

    private JsonNode execute(String command) throws IOException {
        send(command, JSON.createObjectNode());
        return readReply();
    }

    private static IOException refusalException(JsonNode reply) {
        return new IOException("request refused: " + reply.path("error").path("desc").asString(""));
    }

    private void send(String command, ObjectNode arguments) throws IOException {
        var request = JSON.createObjectNode().put("execute", command).set("arguments", arguments);
        var bytes = ByteBuffer.wrap((request + "\n").getBytes(UTF_8));
        while (bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    private JsonNode readReply() throws IOException {
        try {
            var line = lineReader.readLine();
            if (line != null) {
                return CheckedJson.read(() -> JSON.readTree(line));
            }
        } catch (AsynchronousCloseException e) {
            throw new IOException(
                    "no response within "
                            + (handshakeDone ? sessionTimeout : handshakeTimeout).toSeconds()
                            + " s",
                    e);
        }
        throw new IOException("connection closed");
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            throw new AssertionError("Could not close a local socket", e);
        }
    }
}
