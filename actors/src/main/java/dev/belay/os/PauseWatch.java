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
public final class PauseWatch {
    private static final Logger LOG = LoggerFactory.getLogger(PauseWatch.class);
    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(50);
    private static final long NANOS_PER_SECOND = 1_000_000_000L;
    private static final Path OWN_CLOCK = Path.of("/sys/class/rtc/rtc0/since_epoch");
    private static final Path PROCESSORS = Path.of("/proc/cpuinfo");

    /**
     * What both clocks said at one moment, or nearly: this process may have had to wait in between.
     *
     * @param before the kernel's, just before the machine's own clock was read
     * @param after the same, just after that
     */
    record Look(long before, long ownSeconds, long after) {
        /**
         * How long the machine stood still for certain since then, in nanoseconds; or less than 0.
         */
        long stoodUntil(Look now) {
            // Of a second that was told only its end is certain.
            return (now.ownSeconds - ownSeconds - 1) * NANOS_PER_SECOND - (now.after - before);
        }
    }

    private PauseWatch() {}

    /**
     * Watches until the process ends, if this is a virtual server.
     *
     * @param onPause called each time, on a thread that does nothing else
     */
    public static void start(Runnable onPause) {
        try {
            if (isVirtual()) {
                var first = look();
                Thread.ofPlatform()
                        .name("pause-watch")
                        .daemon()
                        .priority(Thread.MAX_PRIORITY)
                        .start(() -> watch(first, onPause));
            }
        } catch (IOException | NumberFormatException e) {
            LOG.warn(
                    "this server is a VM without a real-time clock ({}). Never pause it: its VMs would resume with expired leases",
                    e.getMessage());
        }
    }

    private static boolean isVirtual() throws IOException {
        return Files.readString(PROCESSORS).contains(" hypervisor");
    }

    private static Look look() throws IOException {
        long before = BootClock.nanos();
        long own = Long.parseLong(Files.readString(OWN_CLOCK).strip());
        return new Look(before, own, BootClock.nanos());
    }

    private static void watch(Look first, Runnable onPause) {
        var last = first;
        while (true) {
            try {
                Thread.sleep(BETWEEN_LOOKS);
                var now = look();
                long stood = last.stoodUntil(now);
                last = now;
                if (stood > 0) {
                    onPause.run();
                    LOG.warn(
                            "this virtual server was paused for at least {} s, so its leases may have expired; VMs are paused until renewal",
                            Math.ceilDiv(stood, NANOS_PER_SECOND));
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
