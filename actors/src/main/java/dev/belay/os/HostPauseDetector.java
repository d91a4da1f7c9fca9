package dev.belay.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects pauses of a server that is itself a VM. The host may pause such a server or restore it
 * from a memory snapshot. The server measures its lease (its permission to run VMs) on {@link
 * BootClock}. Like all kernel clocks, that clock stops during the pause, so an expired lease would
 * still look valid. The real-time clock (RTC) reveals the pause, because the RTC comes from the
 * host and keeps running.
 *
 * <p>The RTC counts only whole seconds, so pauses shorter than a second or two go undetected. The
 * only protection against such pauses is a longer {@code belay.lease.margin}. An adjustment of the
 * RTC can cause a false alarm, which interrupts the server's VMs only briefly.
 */
public final class HostPauseDetector {
    private static final Logger LOG = LoggerFactory.getLogger(HostPauseDetector.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
    private static final long NANOS_PER_SECOND = 1_000_000_000L;
    private static final Path RTC_PATH = Path.of("/sys/class/rtc/rtc0/since_epoch");
    private static final Path CPU_INFO_PATH = Path.of("/proc/cpuinfo");

    /**
     * An RTC reading between two boot clock readings. A single boot clock reading would not show
     * when the RTC was read, because the thread may be descheduled at any point.
     */
    record ClockSample(long bootNanosBefore, long rtcSeconds, long bootNanosAfter) {
        /**
         * Returns a lower bound on how long the server was paused between this sample and a later
         * sample. Only a positive result indicates a pause.
         */
        long minPausedNanosUntil(ClockSample later) {
            // Subtracts a second because the RTC truncates to whole seconds.
            return (later.rtcSeconds - rtcSeconds - 1) * NANOS_PER_SECOND
                    - (later.bootNanosAfter - bootNanosBefore);
        }
    }

    private HostPauseDetector() {}

    /**
     * Starts monitoring for the lifetime of the process, if this server is a VM.
     *
     * @param onPause called on a dedicated thread after each pause
     */
    public static void start(Runnable onPause) {
        try {
            if (isVirtual()) {
                var initialSample = sampleClocks();
                Thread.ofPlatform()
                        .name("pause-watch")
                        .daemon()
                        .priority(Thread.MAX_PRIORITY)
                        .start(() -> pollForPauses(initialSample, onPause));
            }
        } catch (IOException | NumberFormatException e) {
            LOG.warn(
                    "this server is a VM without a real-time clock ({}). Never pause it: its VMs would resume with expired leases",
                    e.getMessage());
        }
    }

    private static boolean isVirtual() throws IOException {
        return Files.readString(CPU_INFO_PATH).contains(" hypervisor");
    }

    private static ClockSample sampleClocks() throws IOException {
        long bootNanosBefore = BootClock.nanos();
        long rtcSeconds = Long.parseLong(Files.readString(RTC_PATH).strip());
        return new ClockSample(bootNanosBefore, rtcSeconds, BootClock.nanos());
    }

    private static void pollForPauses(ClockSample initialSample, Runnable onPause) {
        var previous = initialSample;
        while (true) {
            try {
                Thread.sleep(POLL_INTERVAL);
                var current = sampleClocks();
                long pausedNanos = previous.minPausedNanosUntil(current);
                previous = current;
                if (pausedNanos > 0) {
                    onPause.run();
                    LOG.warn(
                            "this virtual server was paused for at least {} s, so its leases may have expired; VMs are paused until renewal",
                            Math.ceilDiv(pausedNanos, NANOS_PER_SECOND));
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                return;
            } catch (IOException | RuntimeException e) {
                LOG.debug("cannot read the real-time clock", e);
            }
        }
    }
}
