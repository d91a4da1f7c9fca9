package dev.belay.qemu.migration;

import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Follows a memory copy through QEMU's counters. It says how much the guest must be slowed down,
 * how much is left to send, and when to give up. This class does no I/O and reads no clock.
 */
final class CopyConvergence {
    /** With the right throttle, a copy ends before it has sent this multiple of the memory. */
    static final int EXPECTED_VOLUME = 4;

    /** A copy that is still shrinking goes on up to this multiple. */
    private static final int MAX_VOLUME = 12;

    /** QEMU needs a few seconds to reach any throttle, however small the guest is. */
    private static final Duration MIN_DURATION = Duration.ofSeconds(10);

    private static final double MIN_SHRINKAGE = 0.9;

    /**
     * A window this close to the best one has also filled the link, and the best one its buffers.
     */
    private static final double SATURATED_SHARE = 0.75;

    private static final Duration RATE_WINDOW = Duration.ofMillis(500);

    /**
     * QEMU's counters.
     *
     * @param pass counted from 1
     * @param pageBytes the size of the pages that were sent, as deltas or whole, except zero pages
     * @param sentBytes what the link has carried
     * @param pendingBytes what the current pass has not examined yet
     * @param throttle in percent
     */
    record Sample(
            Duration time,
            int pass,
            long pageBytes,
            long sentBytes,
            long pendingBytes,
            int throttle) {}

    private final long usedBytes;
    private final int maxThrottle;
    private Sample latest = new Sample(Duration.ZERO, 1, 0, 0, 0, 0);
    private Sample passStart = latest;
    private Sample windowStart = latest;
    private long firstPassBytes;
    private long previousPassBytes = Long.MAX_VALUE;
    private double linkRate;
    private double writeRate;
    private boolean isStuck;

    CopyConvergence(long usedBytes, int maxThrottle) {
        this.usedBytes = usedBytes;
        this.maxThrottle = maxThrottle;
    }

    void onWriteRateMeasured(long bytesPerSecond) {
        writeRate = Math.max(writeRate, (double) bytesPerSecond);
    }

    void record(Sample sample) {
        var window = sample.time().minus(windowStart.time());
        if (window.compareTo(RATE_WINDOW) >= 0) {
            // Zero pages, deltas and Belay's own limit leave the link idle, so slow windows do not
            // count.
            double rate = perSecond(sample.sentBytes() - windowStart.sentBytes(), window);
            if (rate > linkRate) {
                linkRate = rate;
            } else if (rate > SATURATED_SHARE * linkRate) {
                linkRate = (linkRate + rate) / 2;
            }
            windowStart = sample;
        }
        if (sample.pass() > latest.pass()) {
            onPassBegan(sample);
        } else if (isBetweenPasses(sample)) {
            // QEMU has collected the next pass's pages, and has not counted that pass yet.
            return;
        }
        latest = sample;
    }

    private boolean isBetweenPasses(Sample sample) {
        return sample.pendingBytes() > latest.pendingBytes()
                && latest.pageBytes() > passStart.pageBytes();
    }

    private void onPassBegan(Sample sample) {
        var duration = sample.time().minus(passStart.time());
        if (latest.pass() == 1) {
            firstPassBytes = sample.pageBytes();
        }
        if (duration.compareTo(RATE_WINDOW) >= 0 && latest.throttle() == 0) {
            // A lower bound, which is all that is known about a guest too small to be sampled.
            writeRate = Math.max(writeRate, perSecond(sample.pendingBytes(), duration));
        }
        isStuck =
                passStart.throttle() >= maxThrottle
                        && sample.pendingBytes() > MIN_SHRINKAGE * previousPassBytes;
        previousPassBytes = sample.pendingBytes();
        passStart = sample;
    }

    private static double perSecond(long bytes, Duration time) {
        return bytes * 1e9 / time.toNanos();
    }

    /** Returns empty until the link's rate is known. */
    Optional<CopyForecast> forecast() {
        return linkRate > 0
                ? Optional.of(new CopyForecast(writeRate, linkRate, maxThrottle))
                : Optional.empty();
    }

    /** Returns by how much QEMU should raise a throttle that proves too weak. */
    int throttleIncrement() {
        return Math.clamp(hasSent(EXPECTED_VOLUME - 1) ? 99 : (100 - latest.throttle()) / 2, 1, 99);
    }

    /** Counts the passes to come. Returns empty if the copy is not expected to finish. */
    OptionalLong remainingBytes() {
        boolean isFirstPass = latest.pass() == 1;
        long pending =
                isFirstPass
                        ? Math.clamp(usedBytes - latest.pageBytes(), 0, latest.pendingBytes())
                        : latest.pendingBytes();
        long passBytes = pending + latest.pageBytes() - passStart.pageBytes();
        return forecast()
                .map(forecast -> forecast.bytesAfter(latest.pass(), passBytes))
                .orElse(OptionalLong.of(0))
                .stream()
                .map(laterBytes -> pending + laterBytes)
                .findFirst();
    }

    boolean isHopeless() {
        return latest.time().compareTo(MIN_DURATION) > 0
                && ((isStuck && hasSent(EXPECTED_VOLUME)) || hasSent(MAX_VOLUME));
    }

    private boolean hasSent(int multiple) {
        return latest.pass() > 1
                && latest.pageBytes() > multiple * Math.max(firstPassBytes, previousPassBytes);
    }
}
