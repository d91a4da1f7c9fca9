package dev.belay.model;

import java.util.List;
import java.util.Locale;

/** The progress of a job, in bytes. */
public record ByteProgress(long doneBytes, long totalBytes) {
    private static final List<String> UNITS = List.of("KiB", "MiB", "GiB", "TiB");

    public int percent() {
        return totalBytes <= 0 ? 0 : Math.clamp(100 * doneBytes / totalBytes, 0, 100);
    }

    /**
     * Returns a text such as "512.0 MiB of 20.0 GiB". A total of 0 means unknown and is omitted.
     */
    public String text() {
        return totalBytes == 0
                ? formatSize(doneBytes)
                : formatSize(doneBytes) + " of " + formatSize(totalBytes);
    }

    public static String formatSize(long bytes) {
        double amount = bytes / 1024.0;
        int unitIndex = 0;
        // Allow up to four digits before switching to a larger unit, so that the number keeps
        // changing visibly even for a large disk.
        for (; amount >= 10_000 && unitIndex < UNITS.size() - 1; unitIndex++) {
            amount /= 1024;
        }
        return String.format(Locale.ROOT, "%.1f %s", amount, UNITS.get(unitIndex));
    }
}
