package dev.belay.qemu.qmp;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.Mappers;
import dev.belay.os.DescriptorPassing;
import dev.belay.os.OpenFile;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * An asynchronous QMP (QEMU Machine Protocol) connection to QEMU or its storage daemon. Replies are
 * matched by ID, and events are passed to the listener as they arrive. Out-of-band commands are
 * enabled on connect.
 */
public final class QmpClient implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(QmpClient.class);
    private static final ObjectMapper JSON = Mappers.PLAIN;
    private static final long CONNECT_RETRY_MILLIS = 5;

    /**
     * Ensures that all pending commands fit in the socket's buffer, so that a hung QEMU cannot
     * block the sender.
     */
    private static final int MAX_PENDING_COMMANDS = 64;

    private record PendingCommand(String command, CompletableFuture<JsonNode> reply) {}

    private final String socketName;
    private final SocketChannel channel;
    private final QmpListener listener;
    private final QmpRecorder recorder;
    private final Map<Long, PendingCommand> pendingCommands = new ConcurrentHashMap<>();
    private final AtomicLong lastId = new AtomicLong();
    private final AtomicBoolean closed = new AtomicBoolean();
    private final ReentrantLock writeLock = new ReentrantLock();
    private final Object closeLock = new Object();
    private final CompletableFuture<QmpClient> handshake = new CompletableFuture<>();

    private QmpClient(
            String socketName, SocketChannel channel, QmpListener listener, QmpRecorder recorder) {
        this.socketName = socketName;
        this.channel = channel;
        this.listener = listener;
        this.recorder = recorder;
    }

    /**
     * Connects and negotiates capabilities. Retries until the timeout, because a newly started
     * process may not be listening yet.
     */
    public static CompletionStage<QmpClient> connect(
            Path socket, Duration timeout, QmpListener listener, QmpRecorder recorder) {
        var result = new CompletableFuture<QmpClient>();
        Thread.ofVirtual()
                .name("qmp-connect-" + socket.getFileName())
                .start(() -> connectWithRetries(socket, timeout, listener, recorder, result));
        return result;
    }

    private static void connectWithRetries(
            Path socket,
            Duration timeout,
            QmpListener listener,
            QmpRecorder recorder,
            CompletableFuture<QmpClient> result) {
        var deadline = TimeMark.after(timeout);
        while (true) {
            try {
                var client = new QmpClient(socket.toString(), open(socket), listener, recorder);
                Thread.ofVirtual().name("qmp-" + socket.getFileName()).start(client::readLoop);
                client.handshake
                        .orTimeout(deadline.remaining().toNanos(), TimeUnit.NANOSECONDS)
                        .whenComplete((connectedClient, failure) ->
                                client.completeConnect(result, connectedClient, failure));
                return;
            } catch (IOException e) {
                if (deadline.hasPassed()) {
                    result.completeExceptionally(
                            QmpException.of(
                                    QmpException.Kind.NOT_SENT,
                                    "connect",
                                    "cannot connect to " + socket + " (" + e.getMessage() + ")"));
                    return;
                }
            }
            if (!sleepBeforeRetry()) {
                result.cancel(false);
                return;
            }
        }
    }

    private void completeConnect(
            CompletableFuture<QmpClient> result, QmpClient connectedClient, Throwable failure) {
        if (failure == null) {
            result.complete(connectedClient);
            return;
        }
        disconnect("no greeting: " + failure.getMessage());
        result.completeExceptionally(
                failure instanceof QmpException
                        ? failure
                        : QmpException.of(
                                QmpException.Kind.TIMED_OUT,
                                "connect",
                                socketName
                                        + " is hung: it accepts connections but sends no greeting"));
    }

    private static SocketChannel open(Path socket) throws IOException {
        var channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            channel.connect(UnixDomainSocketAddress.of(socket));
            return channel;
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    private static boolean sleepBeforeRetry() {
        try {
            Thread.sleep(CONNECT_RETRY_MILLIS);
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Returns an empty object for command arguments. */
    public static ObjectNode arguments() {
        return JSON.createObjectNode();
    }

    /**
     * Sends a command. The result completes with the {@code return} field of the reply, or fails
     * with {@link QmpException}.
     */
    public CompletionStage<JsonNode> execute(
            String command, ObjectNode arguments, Duration timeout) {
        return send("execute", command, arguments, timeout, this::write);
    }

    /** Gives QEMU an open file, to which later commands can refer by this name. */
    public CompletionStage<JsonNode> passFile(String name, OpenFile file, Duration timeout) {
        return send(
                "execute",
                "getfd",
                arguments().put("fdname", name),
                timeout,
                json -> writeWithFile(json, file));
    }

    public CompletionStage<JsonNode> execute(String command, Duration timeout) {
        return execute(command, arguments(), timeout);
    }

    /**
     * Sends a command that QEMU handles even while its main loop is blocked. Few commands support
     * this.
     */
    public CompletionStage<JsonNode> executeOutOfBand(
            String command, ObjectNode arguments, Duration timeout) {
        return send("exec-oob", command, arguments, timeout, this::write);
    }

    private CompletionStage<JsonNode> send(
            String commandKey,
            String command,
            ObjectNode arguments,
            Duration timeout,
            Consumer<String> writer) {
        var reply = new CompletableFuture<JsonNode>();
        if (pendingCommands.size() >= MAX_PENDING_COMMANDS) {
            return notSentFailure(
                    command, socketName + " left " + MAX_PENDING_COMMANDS + " commands unanswered");
        }
        var id = lastId.incrementAndGet();
        var message = JSON.createObjectNode().put(commandKey, command).put("id", id);
        if (!arguments.isEmpty()) {
            message.set("arguments", arguments);
        }
        pendingCommands.put(id, new PendingCommand(command, reply));
        if (closed.get()) {
            pendingCommands.remove(id);
            return notSentFailure(command, socketName + " is disconnected");
        }
        CompletableFuture.delayedExecutor(timeout.toMillis(), TimeUnit.MILLISECONDS)
                .execute(() ->
                        failPending(
                                id,
                                QmpException.of(
                                        QmpException.Kind.TIMED_OUT,
                                        command,
                                        "no reply from "
                                                + socketName
                                                + " within "
                                                + timeout.toMillis()
                                                + " ms")));
        writer.accept(message.toString());
        return reply;
    }

    private static CompletionStage<JsonNode> notSentFailure(String command, String reason) {
        return CompletableFuture.failedFuture(
                QmpException.of(QmpException.Kind.NOT_SENT, command, reason));
    }

    private void failPending(long id, QmpException failure) {
        var pendingCommand = pendingCommands.remove(id);
        if (pendingCommand != null) {
            pendingCommand.reply().completeExceptionally(failure);
        }
    }

    private void write(String json) {
        writeLock.lock();
        try {
            recorder.recordLine(true, json);
            var bytes = ByteBuffer.wrap((json + "\n").getBytes(UTF_8));
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
        } catch (IOException e) {
            disconnect("write failed: " + e.getMessage());
        } finally {
            writeLock.unlock();
        }
    }

    private void writeWithFile(String json, OpenFile file) {
        writeLock.lock();
        try {
            recorder.recordLine(true, json);
            synchronized (closeLock) {
                DescriptorPassing.send(Path.of(socketName), (json + "\n").getBytes(UTF_8), file);
            }
        } catch (IOException e) {
            // The command times out, and the connection stays usable.
            log.warn("Could not pass a file to {}", socketName, e);
        } finally {
            writeLock.unlock();
        }
    }

    private void readLoop() {
        try {
            var reader = new QmpLineReader(channel);
            var line = reader.readLine();
            if (line == null) {
                disconnect("closed before the greeting");
                return;
            }
            onGreeting(parse(line));
            while ((line = reader.readLine()) != null) {
                dispatch(parse(line));
            }
            disconnect("end of file");
        } catch (IOException e) {
            disconnect("read failed: " + e);
        } catch (RuntimeException e) {
            log.warn("QMP reader for {} failed", socketName, e);
            disconnect("failed: " + e);
        }
    }

    private JsonNode parse(String line) throws IOException {
        recorder.recordLine(false, line);
        try {
            var message = JSON.readTree(line);
            if (message != null && message.isObject()) {
                return message;
            }
        } catch (JacksonException e) {
            log.debug("Invalid JSON from {}", socketName, e);
        }
        throw new IOException(
                "protocol error: expected a JSON object, but got " + abbreviate(line));
    }

    private void onGreeting(JsonNode greeting) throws IOException {
        var capabilities = greeting.path("QMP").path("capabilities");
        if (!capabilities.isArray()) {
            throw new IOException(
                    "protocol error: expected a greeting, but got "
                            + abbreviate(greeting.toString()));
        }
        var arguments = arguments();
        capabilities.forEach(capability -> {
            if (capability.asString("").equals("oob")) {
                arguments.putArray("enable").add("oob");
            }
        });
        execute("qmp_capabilities", arguments, Duration.ofSeconds(10))
                .whenComplete((_, failure) -> {
                    if (failure == null) {
                        handshake.complete(this);
                    } else {
                        handshake.completeExceptionally(failure);
                    }
                });
    }

    private void dispatch(JsonNode message) throws IOException {
        if (message.has("event")) {
            listener.onEvent(message.get("event").asString(""), message.path("data"));
            return;
        }
        if (!message.has("id")) {
            throw new IOException(
                    "protocol error: expected an event or a reply, but got "
                            + abbreviate(message.toString()));
        }
        var pendingCommand = pendingCommands.remove(message.get("id").asLong(0));
        if (pendingCommand == null) {
            log.debug(
                    "{} replied after the timeout: {}", socketName, abbreviate(message.toString()));
        } else if (message.has("return")) {
            pendingCommand.reply().complete(message.get("return"));
        } else {
            var error = message.path("error");
            pendingCommand
                    .reply()
                    .completeExceptionally(
                            QmpException.refused(
                                    pendingCommand.command(),
                                    error.path("class").asString(""),
                                    error.path("desc").asString("")));
        }
    }

    private static String abbreviate(String text) {
        return text.length() <= 120 ? text : text.substring(0, 120) + "…";
    }

    /**
     * Closes the socket and fails all pending commands. The listener is notified only if the
     * handshake had succeeded.
     */
    private void disconnect(String reason) {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        try {
            synchronized (closeLock) {
                channel.close();
            }
        } catch (IOException e) {
            log.debug("Could not close {}", socketName, e);
        }
        var message = socketName + " disconnected (" + reason + ")";
        pendingCommands.forEach((id, pendingCommand) ->
                failPending(
                        id,
                        QmpException.of(
                                QmpException.Kind.LOST, pendingCommand.command(), message)));
        handshake.completeExceptionally(
                QmpException.of(QmpException.Kind.LOST, "connect", message));
        if (!handshake.isCompletedExceptionally()) {
            listener.onClose(reason);
        }
    }

    public boolean isOpen() {
        return !closed.get();
    }

    @Override
    public void close() {
        disconnect("closed locally");
    }
}
