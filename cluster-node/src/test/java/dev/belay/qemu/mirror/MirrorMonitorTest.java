package dev.belay.qemu.mirror;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairAddress;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how a server detects the loss of the remote storage daemon that mirrors a VM's disks. */
@Timeout(300)
class MirrorMonitorTest {
    private static final Duration SHORT_TIMEOUT = Duration.ofMillis(400);

    /**
     * The monitor makes four connection attempts per timeout. This value leaves each attempt enough
     * time for a reply, even on a busy machine.
     */
    private static final Duration LONG_TIMEOUT = Duration.ofSeconds(2);

    private interface FakeDaemon {
        void handle(Socket connection, int attempt) throws IOException;
    }

    private static void sendNbdGreeting(Socket connection) throws IOException {
        connection.getOutputStream().write('N');
        connection.close();
    }

    /**
     * Runs the monitor against the fake daemon, and returns the reported reasons for the mirror's
     * loss.
     */
    private static List<String> monitorUntilLost(FakeDaemon daemon, AtomicInteger attempts)
            throws IOException {
        return monitorUntilLost(SHORT_TIMEOUT, daemon, attempts);
    }

    private static List<String> monitorUntilLost(
            Duration timeout, FakeDaemon daemon, AtomicInteger attempts) throws IOException {
        try (var listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.ofPlatform()
                    .daemon()
                    .start(() -> {
                        try {
                            while (true) {
                                var connection = listener.accept();
                                daemon.handle(connection, attempts.incrementAndGet());
                            }
                        } catch (IOException e) {
                            // The server socket was closed.
                        }
                    });
            return monitorUntilLost(timeout, listener.getLocalPort(), _ -> true);
        }
    }

    /**
     * Polls the number of connection attempts, because a connection can be established before the
     * daemon has counted it.
     */
    private static void awaitAttempts(AtomicInteger attempts, int expected) {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(attempts).hasValueGreaterThanOrEqualTo(expected));
    }

    private static List<String> monitorUntilLost(int port) {
        return monitorUntilLost(SHORT_TIMEOUT, port, _ -> true);
    }

    private static List<String> monitorUntilLost(
            Duration timeout, int port, LongPredicate hasQuorumContactSince) {
        var lossReasons = new ArrayList<String>();
        new MirrorMonitor(
                        PairAddress.forMirror("127.0.0.1", port),
                        timeout,
                        hasQuorumContactSince,
                        () -> false)
                .run(() -> !lossReasons.isEmpty(), lossReasons::add);
        return lossReasons;
    }

    @Test
    void refusedConnectionIsReportedImmediately() throws IOException {
        try (var boundSocket = new Socket()) {
            // Reserve a port without listening on it.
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

    /**
     * If this server can reach neither the mirror nor the quorum, its own network may be at fault.
     */
    @Test
    void lossReportIsDelayedUntilQuorumIsReachable() throws IOException {
        try (var silentListener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            var quorumChecks = new AtomicInteger();
            assertThat(
                            monitorUntilLost(
                                    SHORT_TIMEOUT,
                                    silentListener.getLocalPort(),
                                    _ -> quorumChecks.incrementAndGet() > 3))
                    .singleElement()
                    .asString()
                    .contains("has not responded");
            assertThat(quorumChecks).hasValue(4);
        }
    }

    @Test
    void onlyValidCopyGetsItsWholeTimeoutAfterQuorumReturns() throws IOException {
        var timeout = Duration.ofMillis(40);
        var allowance = timeout.multipliedBy(20);
        var quorumReturns = TimeMark.after(allowance);
        var lastCheckWithoutQuorum = new AtomicReference<>(TimeMark.now());
        try (var silentListener = new ServerSocket(0, 500, InetAddress.getLoopbackAddress())) {
            new MirrorMonitor(
                            PairAddress.forMirror("127.0.0.1", silentListener.getLocalPort()),
                            timeout,
                            _ -> {
                                boolean hasQuorum = quorumReturns.hasPassed();
                                if (!hasQuorum) {
                                    lastCheckWithoutQuorum.set(TimeMark.now());
                                }
                                return hasQuorum;
                            },
                            () -> true)
                    .run(() -> false, reason -> assertThat(reason).contains("800 ms"));
        }
        assertThat(lastCheckWithoutQuorum.get().elapsed()).isGreaterThan(allowance.minus(timeout));
    }

    @Test
    void mirrorThatBecomesTheOnlyValidCopyIsStillMonitored() throws IOException {
        var isOnlyCopy = new AtomicBoolean();
        var lossReasons = new ArrayList<String>();
        try (var silentListener = new ServerSocket(0, 500, InetAddress.getLoopbackAddress())) {
            var monitor =
                    new MirrorMonitor(
                            PairAddress.forMirror("127.0.0.1", silentListener.getLocalPort()),
                            Duration.ofMillis(40),
                            _ -> true,
                            isOnlyCopy::get);
            isOnlyCopy.set(true);
            monitor.run(() -> false, lossReasons::add);
        }
        assertThat(lossReasons).singleElement().asString().contains("800 ms");
    }

    @Test
    void slowGreetingsDoNotCountAsSilence() throws IOException {
        var attempts = new AtomicInteger();
        var waiting = new ArrayDeque<Socket>();

        monitorUntilLost(
                LONG_TIMEOUT,
                (connection, attempt) -> {
                    // Each greeting is two probes late, which is half of the timeout.
                    waiting.add(connection);
                    if (attempt > 2 && attempt <= 6) {
                        sendNbdGreeting(waiting.remove());
                    }
                },
                attempts);

        awaitAttempts(attempts, 10);
    }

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

    /**
     * Attempts that fail instantly, as on a flapping link, must still be spread over the whole
     * timeout.
     */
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
