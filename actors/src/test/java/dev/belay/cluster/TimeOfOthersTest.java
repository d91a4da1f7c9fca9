package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What nodes tell each other of time, over sockets on loopback. */
class TimeOfOthersTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 1, true, "");

    private final DisarmCountdown own = new DisarmCountdown();

    private TimeOfOthers asking(int port) {
        return new TimeOfOthers(new NodeDirectory(BRAVO.name(), List.of(BRAVO)), port, own);
    }

    @Test
    void aNodeThatCameLaterLearnsWhatIsLeftOfADisarming() throws IOException {
        var theirs = new DisarmCountdown();
        theirs.heard(3, Duration.ofMinutes(5));
        try (var bravo =
                Lifeline.open(
                        "127.0.0.1",
                        0,
                        () -> new Lifeline.Here(ALPHA, "run", new Incarnation(1), 0),
                        theirs)) {
            var time = asking(bravo.port());

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        time.poll(BRAVO);
                        return own.left(3).isPresent() && time.ahead(BRAVO.name()).isEmpty();
                    });

            assertThat(own.left(3).orElseThrow())
                    .isBetween(Duration.ofMinutes(4), Duration.ofMinutes(5));
        }
    }

    @Test
    void aClockThatIsFarOffIsToldUntilItIsNot() throws Exception {
        assertThat(aheadWhenTheirClockIs(Duration.ofMinutes(2)))
                .isBetween(Duration.ofSeconds(115), Duration.ofSeconds(125));
        assertThat(aheadWhenTheirClockIs(Duration.ofMinutes(-2)))
                .isBetween(Duration.ofSeconds(-125), Duration.ofSeconds(-115));
    }

    @Test
    void nobodyIsCalledLateWhoDoesNotAnswer() throws Exception {
        try (var socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            var time = asking(socket.getLocalPort());
            answer(socket, Duration.ofMinutes(2));
            awaitAhead(time);

            socket.close();

            // It may take up one more connection, for which it waited already.
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        time.poll(BRAVO);
                        return time.ahead(BRAVO.name()).isEmpty();
                    });
        }
    }

    private Duration aheadWhenTheirClockIs(Duration ahead) throws IOException {
        try (var socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            var time = asking(socket.getLocalPort());
            answer(socket, ahead);
            return awaitAhead(time);
        }
    }

    /** A node that is late counts as one that does not answer. */
    private static Duration awaitAhead(TimeOfOthers time) {
        return await().atMost(Duration.ofSeconds(60))
                .until(
                        () -> {
                            time.poll(BRAVO);
                            return time.ahead(BRAVO.name());
                        },
                        Optional::isPresent)
                .orElseThrow();
    }

    private static void answer(ServerSocket socket, Duration ahead) {
        Thread.startVirtualThread(() -> {
            while (!socket.isClosed()) {
                try (var connection = socket.accept()) {
                    Lifeline.readLine(Lifeline.reader(connection));
                    connection
                            .getOutputStream()
                            .write(
                                    "belay/1 time %d 0 0\n"
                                            .formatted(
                                                    System.currentTimeMillis() + ahead.toMillis())
                                            .getBytes(StandardCharsets.US_ASCII));
                } catch (IOException _) {
                    // The test is over, or whoever asked waits no longer.
                }
            }
        });
    }
}
