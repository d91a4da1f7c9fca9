package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** A fake QEMU guest agent that listens on a Unix socket and records the commands it receives. */
final class FakeGuestAgent implements AutoCloseable {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    final List<String> commands = new CopyOnWriteArrayList<>();

    /** The times to which the guest's clock was set. */
    final List<Instant> clockUpdates = new CopyOnWriteArrayList<>();

    volatile boolean isFrozen;
    volatile boolean refusesToFreeze;
    volatile boolean refusesToThaw;
    volatile boolean refusesToSetTime;

    /** Runs just before the reply to a successful {@code guest-set-time}. */
    volatile Runnable onSetTime = () -> {};

    volatile Runnable onFreeze = () -> {};

    volatile Instant guestTime = Instant.EPOCH;

    private final ServerSocketChannel socket;

    FakeGuestAgent(Path socketPath) throws IOException {
        socket = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        socket.bind(UnixDomainSocketAddress.of(socketPath));
        Thread.ofPlatform().daemon().start(this::serve);
    }

    private void serve() {
        try {
            while (true) {
                try (var connection = socket.accept();
                        var reader =
                                new BufferedReader(
                                        new InputStreamReader(
                                                Channels.newInputStream(connection),
                                                StandardCharsets.UTF_8))) {
                    for (var line = reader.readLine(); line != null; line = reader.readLine()) {
                        var reply = handle(JSON.readTree(line)) + "\n";
                        connection.write(ByteBuffer.wrap(reply.getBytes(StandardCharsets.UTF_8)));
                    }
                }
            }
        } catch (IOException e) {
            assertThat(socket.isOpen()).as("%s", e).isFalse();
        }
    }

    private String handle(JsonNode request) {
        var command = request.path("execute").asString();
        commands.add(command);
        return switch (command) {
            case "guest-sync" -> successReply(request.at("/arguments/id").asLong());
            case "guest-fsfreeze-freeze" -> {
                onFreeze.run();
                isFrozen = !refusesToFreeze;
                yield refusesToFreeze ? errorReply("no such disk") : successReply(1);
            }
            case "guest-fsfreeze-thaw" -> {
                if (refusesToThaw) {
                    yield errorReply("disabled");
                }
                int count = isFrozen ? 1 : 0;
                isFrozen = false;
                yield successReply(count);
            }
            case "guest-fsfreeze-status" ->
                    "{\"return\": \"%s\"}".formatted(isFrozen ? "frozen" : "thawed");
            case "guest-get-time" ->
                    successReply(Duration.between(Instant.EPOCH, guestTime).toNanos());
            case "guest-set-time" -> {
                if (refusesToSetTime) {
                    yield errorReply("disabled");
                }
                onSetTime.run();
                clockUpdates.add(Instant.EPOCH.plusNanos(request.at("/arguments/time").asLong()));
                yield successReply(1);
            }
            default -> errorReply("unknown command");
        };
    }

    private static String successReply(long result) {
        return "{\"return\": %d}".formatted(result);
    }

    private static String errorReply(String description) {
        return "{\"error\": {\"desc\": \"%s\"}}".formatted(description);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
