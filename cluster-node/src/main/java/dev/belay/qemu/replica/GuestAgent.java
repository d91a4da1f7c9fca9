package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.input.Mappers;
import dev.belay.qemu.qmp.QmpLines;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * One talk with the guest agent, a program that does in the guest what its host cannot. What it
 * answers is the guest's word, and worth no more. Blocks.
 */
final class GuestAgent implements AutoCloseable {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** An emulated guest may take a second to start the program that an order needs. */
    private static final Duration LIMIT = Duration.ofSeconds(10);

    /** So many lines may be left from earlier talks that were given up. */
    private static final int MOST_OLD_LINES = 100;

    private static final int LONGEST_LINE = 64 * 1024;

    private final SocketChannel channel;
    private final QmpLines lines;
    private final Duration greeting;
    private final Duration limit;
    private volatile boolean greeted;

    private GuestAgent(SocketChannel channel, Duration greeting, Duration limit) {
        this.greeting = greeting;
        this.limit = limit;
        this.channel = channel;
        this.lines = new QmpLines(channel, LONGEST_LINE);
    }

    /** Fails when no agent answers. */
    static GuestAgent meet(Path socket) throws IOException {
        return meet(socket, LIMIT);
    }

    /**
     * @param limit of the whole talk
     */
    static GuestAgent meet(Path socket, Duration limit) throws IOException {
        return meet(socket, limit, limit);
    }

    /**
     * @param greeting the time for the agent's first answer
     */
    static GuestAgent meet(Path socket, Duration greeting, Duration limit) throws IOException {
        var channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        var agent = new GuestAgent(channel, greeting, limit);
        CompletableFuture.delayedExecutor(limit.toMillis(), TimeUnit.MILLISECONDS)
                .execute(agent::close);
        CompletableFuture.delayedExecutor(greeting.toMillis(), TimeUnit.MILLISECONDS)
                .execute(agent::closeUnlessGreeted);
        try {
            channel.connect(UnixDomainSocketAddress.of(socket));
            agent.greet();
            agent.greeted = true;
            return agent;
        } catch (IOException | RuntimeException e) {
            agent.close();
            throw e;
        }
    }

    private void closeUnlessGreeted() {
        if (!greeted) {
            close();
        }
    }

    /** Passes over what is left of earlier talks. */
    private void greet() throws IOException {
        long number = ThreadLocalRandom.current().nextLong(1, Integer.MAX_VALUE);
        send("guest-sync", JSON.createObjectNode().put("id", number));
        for (var line = 0; line < MOST_OLD_LINES; line++) {
            if (next().path("return").asLong() == number) {
                return;
            }
        }
        throw new IOException("unexpected response");
    }

    /** The guest's own time. */
    Instant time() throws IOException {
        send("guest-get-time", JSON.createObjectNode());
        return Instant.EPOCH.plusNanos(next().path("return").asLong());
    }

    void setTime(Instant now) throws IOException {
        long nanos = Math.addExact(now.getEpochSecond() * 1_000_000_000L, now.getNano());
        send("guest-set-time", JSON.createObjectNode().put("time", nanos));
        var reply = next();
        if (!reply.has("return")) {
            throw new IOException(
                    "the request to set the clock was refused: "
                            + reply.path("error").path("desc").asText());
        }
    }

    /** Lets file systems write down all that they have, and hold back what follows. */
    void freeze() throws IOException {
        var reply = order("guest-fsfreeze-freeze");
        if (!reply.has("return")) {
            throw refused(reply);
        }
    }

    /** Does nothing if none is frozen, also where the agent may neither freeze nor thaw them. */
    void thaw() throws IOException {
        var reply = order("guest-fsfreeze-thaw");
        if (!reply.has("return") && isFrozen()) {
            throw refused(reply);
        }
    }

    /** Whether this agent has frozen them; false where it cannot. */
    boolean isFrozen() throws IOException {
        send("guest-fsfreeze-status", JSON.createObjectNode());
        return next().path("return").asText().equals("frozen");
    }

    /** Has the guest switch itself off. An agent that does it answers nothing. */
    void shutDown() throws IOException {
        send("guest-shutdown", JSON.createObjectNode());
        // QEMU drops what it has not handed on when the line is closed, so wait for an answer.
        greet();
    }

    /** The guest's network cards, as the agent lists them. */
    JsonNode cards() throws IOException {
        var reply = order("guest-network-get-interfaces");
        if (!reply.has("return")) {
            throw refused(reply);
        }
        return reply.path("return");
    }

    private JsonNode order(String command) throws IOException {
        send(command, JSON.createObjectNode());
        return next();
    }

    private static IOException refused(JsonNode reply) {
        return new IOException("request refused: " + reply.path("error").path("desc").asText());
    }

    private void send(String command, ObjectNode arguments) throws IOException {
        var order = JSON.createObjectNode().put("execute", command).set("arguments", arguments);
        var bytes = ByteBuffer.wrap((order + "\n").getBytes(StandardCharsets.UTF_8));
        while (bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    private JsonNode next() throws IOException {
        try {
            var line = lines.next();
            if (line != null) {
                return JSON.readTree(line);
            }
        } catch (AsynchronousCloseException e) {
            throw new IOException(
                    "no response within " + (greeted ? limit : greeting).toSeconds() + " s", e);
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
