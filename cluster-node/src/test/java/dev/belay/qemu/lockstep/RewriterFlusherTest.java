package dev.belay.qemu.lockstep;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.BareQemu;
import dev.belay.qemu.network.Taps;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * QEMU's {@code filter-rewriter} queues TCP segments that arrive while the guest is paused, and
 * releases them only when another segment arrives. {@link RewriterFlusher} sends a dummy segment to
 * trigger that release. This test sends two dummy segments to a real QEMU: the first is queued
 * during a pause, and the second releases the first. The test needs root.
 */
@Tag("lockstep")
@Timeout(300)
class RewriterFlusherTest {
    private static final String TAP = "blytest-kept";
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @BeforeEach
    void createTap() {
        Taps.create(List.of(TAP));
        Taps.bringUp(List.of(TAP));
    }

    @AfterEach
    void removeTap() {
        Taps.delete(List.of(TAP));
    }

    @Test
    void segmentQueuedDuringPauseIsReleasedAfterResume() throws IOException {
        var flusher = new RewriterFlusher(List.of(TAP));
        try (var sink = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            try (var qemu = startPausedQemu(sink.getLocalPort());
                    var forwardedFrames = new DataInputStream(sink.accept().getInputStream())) {
                var qmp = qemu.qmp();
                flusher.flush();
                await().atMost(TIMEOUT).until(this::hasQemuReadFromTap);
                qmp.run("cont");
                assertThat(qmp.runState()).isEqualTo("running");
                assertThat(forwardedFrames.available())
                        .as(
                                "bytes that QEMU released by itself, which would make the flusher obsolete")
                        .isZero();

                flusher.flush();

                for (int frame = 1; frame <= 2; frame++) {
                    assertThat(forwardedFrames.readNBytes(forwardedFrames.readInt()))
                            .startsWith(2, 0, 0, 0, 0, 2);
                }
            }
        }
    }

    private boolean hasQemuReadFromTap() throws IOException {
        var counterFile = Path.of("/sys/class/net", TAP, "statistics", "tx_packets");
        return Long.parseLong(Files.readString(counterFile).strip()) > 0;
    }

    private BareQemu startPausedQemu(int port) throws IOException {
        return new BareQemu(
                dir,
                "-S",
                "-machine",
                "pc,accel=tcg",
                "-netdev",
                "tap,id=hn0,script=no,downscript=no,ifname=" + TAP,
                // This NIC model accepts frames even before the guest has loaded a driver.
                "-device",
                "rtl8139,netdev=hn0,romfile=",
                "-chardev",
                "socket,id=out,host=127.0.0.1,port=" + port,
                "-object",
                "filter-rewriter,id=rew0,netdev=hn0,queue=all",
                "-object",
                "filter-redirector,id=out0,netdev=hn0,queue=tx,outdev=out");
    }
}
