package dev.belay.qemu.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.PairAddress;
import dev.belay.qemu.mirror.MirrorMonitor.ProbeResult;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how a server detects the loss of the remote storage daemon that mirrors a VM's disks. */
@Timeout(300)
class MirrorMonitorTest {
    private static final Duration TIMEOUT = Duration.ofMillis(400);

    private final AtomicBoolean hasQuorum = new AtomicBoolean(true);
    private final AtomicBoolean isOnlyCopy = new AtomicBoolean();
    private final MirrorMonitor monitor = monitorOf(1);

    private MirrorMonitor monitorOf(int port) {
        return new MirrorMonitor(
                PairAddress.forMirror("127.0.0.1", port),
                TIMEOUT,
                _ -> hasQuorum.get(),
                isOnlyCopy::get);
    }

    private Optional<String> timeOut(long probe) {
        return monitor.onResult(
                new ProbeResult(probe, Optional.of(new SocketTimeoutException("timed out"))));
    }

    private void greet(long probe) {
        assertThat(monitor.onResult(new ProbeResult(probe, Optional.empty()))).isEmpty();
    }

    private void failWithoutLoss(int probes) {
        for (int i = 0; i < probes; i++) {
            assertThat(timeOut(monitor.countProbe(0))).isEmpty();
        }
    }

    private void assertNextFailureIsLoss(String silence) {
        assertThat(timeOut(monitor.countProbe(0)).orElseThrow())
                .contains("has not responded for " + silence);
    }

    private List<String> runUntilLost(int port) {
        var reasons = new ArrayList<String>();
        monitorOf(port).run(() -> false, reasons::add);
        return reasons;
    }

    @Test
    void refusedConnectionIsReported() throws IOException {
        try (var boundSocket = new Socket()) {
            // Reserve a port without listening on it.
            boundSocket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            assertThat(runUntilLost(boundSocket.getLocalPort()))
                    .containsExactly("its storage daemon is refusing connections");
        }
    }

    /**
     * Attempts that fail at once, as on a flapping link, are still spread over the whole timeout.
     */
    @Test
    void immediateFailuresDoNotShortenTimeout() throws IOException {
        try (var listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.startVirtualThread(() -> closeEachConnection(listener));
            long start = System.nanoTime();

            assertThat(runUntilLost(listener.getLocalPort()))
                    .singleElement()
                    .asString()
                    .contains("400 ms");
            assertThat(Duration.ofNanos(System.nanoTime() - start))
                    .isGreaterThan(TIMEOUT.multipliedBy(3).dividedBy(4).minusMillis(50));
        }
    }

    private static void closeEachConnection(ServerSocket listener) {
        try {
            while (true) {
                listener.accept().close();
            }
        } catch (IOException _) {
            // The test is over.
        }
    }

    @Test
    void silentDaemonIsReported() throws IOException {
        try (var listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            assertThat(runUntilLost(listener.getLocalPort()))
                    .singleElement()
                    .asString()
                    .contains("has not responded");
        }
    }

    @Test
    void greetingResetsCountOfFourProbes() {
        failWithoutLoss(3);
        greet(monitor.countProbe(0));
        failWithoutLoss(3);
        assertNextFailureIsLoss("400 ms");
    }

    @Test
    void slowGreetingsDoNotCountAsSilence() {
        long slow = monitor.countProbe(0);
        long lost = monitor.countProbe(0);
        var _ = monitor.countProbe(0);
        var _ = monitor.countProbe(0);
        greet(slow);

        assertThat(timeOut(lost)).isEmpty();
        failWithoutLoss(3);
    }

    /**
     * If this server reaches neither the mirror nor the quorum, its own network may be at fault.
     */
    @Test
    void lossReportIsDelayedUntilQuorumIsReachable() {
        hasQuorum.set(false);
        failWithoutLoss(50);
        hasQuorum.set(true);
        assertNextFailureIsLoss("400 ms");
    }

    @Test
    void onlyValidCopyGetsItsWholeTimeoutAfterQuorumReturns() {
        isOnlyCopy.set(true);
        hasQuorum.set(false);
        failWithoutLoss(200);
        hasQuorum.set(true);
        failWithoutLoss(79);
        assertNextFailureIsLoss("8000 ms");
    }

    @Test
    void mirrorThatBecomesTheOnlyValidCopyIsStillMonitored() {
        failWithoutLoss(2);
        isOnlyCopy.set(true);
        failWithoutLoss(77);
        assertNextFailureIsLoss("8000 ms");
    }
}
