package dev.belay.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices that a virtual server stood still: its host paused it, or went back to a snapshot with
 * its memory. No clock of the kernel went on meanwhile, not even that of leases ({@link
 * BootClock}), but the machine's own clock did, which its host keeps.
 *
 * <p>That one tells whole seconds and is set now and then, so a pause of less than a second or two
 * is not noticed, and one may be seen where there was none. Against the first only a longer {@code
 * belay.lease.margin} helps; the second costs a moment.
 */
public final class HostPauseDetector {
    private static final Logger LOG = LoggerFactory.getLogger(HostPauseDetector.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
    private static final long NANOS_PER_SECOND = 1_000_000_000L;
    private static final Path RTC_PATH = Path.of("/sys/class/rtc/rtc0/since_epoch");
    private static final Path CPU_INFO_PATH = Path.of("/proc/cpuinfo");

    /**
     * What both clocks said at one moment, or nearly: this process may have had to wait in between.
     *
     * @param bootNanosBefore the kernel's, just before the machine's own clock was read
     * @param bootNanosAfter the same, just after that
     */
    record ClockSample(long bootNanosBefore, long rtcSeconds, long bootNanosAfter) {
        /**
         * How long the machine stood still for certain since then, in nanoseconds; or less than 0.
         */
        long minPausedNanosUntil(ClockSample later) {
            // Of a second that was told only its end is certain.
            return (later.rtcSeconds - rtcSeconds - 1) * NANOS_PER_SECOND - (later.bootNanosAfter - bootNanosBefore);
        }
    }

    private HostPauseDetector() {}

    /**
     * Watches until the process ends, if this is a virtual server.
     *
     * @param onPause called each time, on a thread that does nothing else
     */
    public static void start(Runnable onPause) {
        try {
            if (isVirtual()) {
                var initialSample = sampleClocks();
                Thread.ofPlatform()
                        .name("pause-watch")
                        .daemon()
                        .priority(Thread.MAX_PRIORITY)
                        .start(() -> watch(initialSample, onPause));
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

    private static void watch(ClockSample initialSample, Runnable onPause) {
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
