package dev.belay.qemu.migration;

import java.util.Locale;
import java.util.OptionalLong;

/**
 * Predicts a memory copy, which sends a guest's memory in passes. Each pass sends what the guest
 * has written during the previous one, until the rest fits into a short pause.
 *
 * @param writeRate the bytes of memory pages that the guest changes per second, at full speed
 * @param linkRate in bytes per second
 * @param maxThrottle the highest percentage of its CPU time that the guest may lose
 */
public record CopyForecast(double writeRate, double linkRate, int maxThrottle) {
    private static final int MIN_PAUSE_MILLIS = 20;
    private static final int MAX_PAUSE_MILLIS = 2_000;
    private static final double PAUSE_GROWTH_FACTOR = 1.25;

    /**
     * QEMU throttles a guest after two passes in which it wrote more than half of what was sent.
     */
    private static final int FIRST_THROTTLED_PASS = 3;

    /** The passes from then on add up to a third more than the first of them. */
    private static final double THROTTLED_SHARE_OF_LINK = 0.25;

    private static final int MAX_PASSES = 30;

    /** Returns the longest allowed final pause, which grows so that a busy guest gets there. */
    static int pauseLimitMillis(int pass) {
        return (int)
                Math.min(MAX_PAUSE_MILLIS, MIN_PAUSE_MILLIS * Math.pow(PAUSE_GROWTH_FACTOR, pass));
    }

    /** Returns the percentage by which QEMU should slow the guest down, if it has to. */
    public int throttle() {
        double keptShare = THROTTLED_SHARE_OF_LINK * linkRate / Math.max(1, writeRate);
        return (int) Math.min(maxThrottle, Math.max(50, Math.ceil(100 * (1 - keptShare))));
    }

    public boolean needsThrottle() {
        return writeRate > linkRate / 2;
    }

    /**
     * Returns how much is sent after the given pass, or empty if the copy would never finish. The
     * guest is assumed to write different pages all the time, up to the size of that pass.
     *
     * @param pass counted from 1
     */
    public OptionalLong bytesAfter(int pass, long passBytes) {
        double total = 0;
        double bytes = passBytes;
        for (int current = pass; current < pass + MAX_PASSES; current++) {
            boolean isThrottled = current >= FIRST_THROTTLED_PASS && needsThrottle();
            double rate = isThrottled ? writeRate * (100 - throttle()) / 100 : writeRate;
            bytes = Math.min(bytes, rate * bytes / linkRate);
            total += bytes;
            if (bytes <= linkRate * pauseLimitMillis(current + 1) / 1000) {
                return OptionalLong.of((long) total);
            }
        }
        return OptionalLong.empty();
    }

    /** Names both rates, for an operator. */
    public String describeRates() {
        return describeRates("the guest writes %s of memory, and the link carries %s");
    }

    String describePastRates() {
        return describeRates("the guest wrote %s of memory, and the link carried %s");
    }

    private String describeRates(String format) {
        return format.formatted(megabytesPerSecond(writeRate), megabytesPerSecond(linkRate));
    }

    public static String megabytesPerSecond(double rate) {
        return String.format(Locale.ROOT, rate < 10e6 ? "%.1f MB/s" : "%.0f MB/s", rate / 1e6);
    }
}
