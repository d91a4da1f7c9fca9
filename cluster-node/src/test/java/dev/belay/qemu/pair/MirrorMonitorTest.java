package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(300)
class MirrorMonitorTest {
    private static final Duration SHORT_TIMEOUT = Duration.ofMillis(400);

    /** Each try has a quarter of it, which is enough for an answer on a busy machine, too. */
    private static final Duration LONG_TIMEOUT = Duration.ofSeconds(2);

    /** What a storage daemon does with each connection. */
    private interface FakeDaemon {
        void handle(Socket connection, int attempt) throws IOException;
    }

    private static void sendNbdGreeting(Socket connection) throws IOException {
        connection.getOutputStream().write('N');
        connection.close();
    }

    /** Why it was told to be lost. */
    private static List<String> monitorUntilLost(FakeDaemon daemon, AtomicInteger attempts) throws IOException {
        return monitorUntilLost(SHORT_TIMEOUT, daemon, attempts);
    }

    private static List<String> monitorUntilLost(Duration timeout, FakeDaemon daemon, AtomicInteger attempts)
            throws IOException {
        try (var server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.ofPlatform()
                    .daemon()
                    .start(() -> {
                        try {
                            while (true) {
                                var connection = server.accept();
                                daemon.handle(connection, attempts.incrementAndGet());
                            }
                        } catch (IOException e) {
                            // It is closed.
                        }
                    });
            return monitorUntilLost(timeout, server.getLocalPort(), _ -> true);
        }
    }

    /** A connection may be there a moment before the daemon has counted it. */
    private static void awaitAttempts(AtomicInteger attempts, int expected) {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(attempts).hasValue(expected));
    }

    private static List<String> monitorUntilLost(int port) {
        return monitorUntilLost(SHORT_TIMEOUT, port, _ -> true);
    }

    private static List<String> monitorUntilLost(Duration timeout, int port, LongPredicate hasQuorumContactSince) {
        var lossReasons = new ArrayList<String>();
        new MirrorMonitor(PairAddress.forMirror("127.0.0.1", port), timeout, hasQuorumContactSince, false)
                .run(() -> !lossReasons.isEmpty(), lossReasons::add);
        return lossReasons;
    }

    @Test
    void refusedConnectionIsReportedImmediately() throws IOException {
        try (var boundSocket = new Socket()) {
            // Nobody listens there.
            boundSocket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));

            assertThat(monitorUntilLost(boundSocket.getLocalPort()))
                    .containsExactly("its storage daemon is refusing connections");
        }
    }

    @Test
    void hungDaemonIsReportedAfterFourAttempts() throws IOException {
        var attempts = new AtomicInteger();
        assertThat(monitorUntilLost(LONG_TIMEOUT, (_, _) -> {}, attempts))
                .singleElement()
                .asString()
                .contains("2000 ms");
        awaitAttempts(attempts, 4);
    }

    /** It may be this server that nobody hears. */
    @Test
    void lossIsNotReportedWithoutQuorumContact() throws IOException {
        try (var silentServer = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            var quorumChecks = new AtomicInteger();
            assertThat(monitorUntilLost(SHORT_TIMEOUT, silentServer.getLocalPort(), _ -> quorumChecks.incrementAndGet() > 3))
                    .singleElement()
                    .asString()
                    .contains("700 ms");
        }
    }

    /** A greeting in between, and all is well again. */
    @Test
    void successfulAttemptResetsFailureCount() throws IOException {
        var attempts = new AtomicInteger();
        var lossReasons =
                monitorUntilLost(
                        LONG_TIMEOUT,
                        (connection, attempt) -> {
                            if (attempt == 4) {
                                sendNbdGreeting(connection);
                            }
                        },
                        attempts);
        assertThat(lossReasons).hasSize(1);
        awaitAttempts(attempts, 8);
    }

    /** A link that flaps, say: the silence that is borne is not used up in a moment. */
    @Test
    void immediateFailuresDoNotShortenTimeout() throws IOException {
        var attempts = new AtomicInteger();
        var startNanos = System.nanoTime();
        assertThat(monitorUntilLost((connection, _) -> connection.close(), attempts)).hasSize(1);
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
                .isGreaterThan(SHORT_TIMEOUT.multipliedBy(3).dividedBy(4).minusMillis(50));
        awaitAttempts(attempts, 4);
    }
}
