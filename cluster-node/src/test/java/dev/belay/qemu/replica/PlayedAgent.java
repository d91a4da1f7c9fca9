package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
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

/** Answers at a socket as a guest agent does, and notes what it is told. */
final class PlayedAgent implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();

    final List<String> orders = new CopyOnWriteArrayList<>();

    /** The times that its clock was set to. */
    final List<Instant> times = new CopyOnWriteArrayList<>();

    volatile boolean isFrozen;
    volatile boolean refusesToFreeze;
    volatile boolean refusesToThaw;
    volatile boolean refusesToSetTime;

    /** Runs just before it answers that it has set the clock. */
    volatile Runnable onSetTime = () -> {};

    volatile Runnable onFreeze = () -> {};

    /** What its clock shows. */
    volatile Instant time = Instant.EPOCH;

    private final ServerSocketChannel socket;

    PlayedAgent(Path at) throws IOException {
        socket = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        socket.bind(UnixDomainSocketAddress.of(at));
        Thread.ofPlatform().daemon().start(this::serve);
    }

    private void serve() {
        try {
            while (true) {
                try (var talk = socket.accept();
                        var lines =
                                new BufferedReader(
                                        new InputStreamReader(
                                                Channels.newInputStream(talk),
                                                StandardCharsets.UTF_8))) {
                    for (var line = lines.readLine(); line != null; line = lines.readLine()) {
                        var reply = answer(JSON.readTree(line)) + "\n";
                        talk.write(ByteBuffer.wrap(reply.getBytes(StandardCharsets.UTF_8)));
                    }
                }
            }
        } catch (IOException e) {
            assertThat(socket.isOpen()).as("%s", e).isFalse();
        }
    }

    private String answer(JsonNode order) {
        var command = order.path("execute").asText();
        orders.add(command);
        return switch (command) {
            case "guest-sync" -> done(order.at("/arguments/id").asLong());
            case "guest-fsfreeze-freeze" -> {
                onFreeze.run();
                isFrozen = !refusesToFreeze;
                yield refusesToFreeze ? refused("no such disk") : done(1);
            }
            case "guest-fsfreeze-thaw" -> {
                if (refusesToThaw) {
                    yield refused("disabled");
                }
                isFrozen = false;
                yield done(1);
            }
            case "guest-fsfreeze-status" ->
                    "{\"return\": \"%s\"}".formatted(isFrozen ? "frozen" : "thawed");
            case "guest-get-time" -> done(Duration.between(Instant.EPOCH, time).toNanos());
            case "guest-set-time" -> {
                if (refusesToSetTime) {
                    yield refused("disabled");
                }
                onSetTime.run();
                times.add(Instant.EPOCH.plusNanos(order.at("/arguments/time").asLong()));
                yield done(1);
            }
            default -> refused("what?");
        };
    }

    private static String done(long result) {
        return "{\"return\": %d}".formatted(result);
    }

    private static String refused(String why) {
        return "{\"error\": {\"desc\": \"%s\"}}".formatted(why);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
