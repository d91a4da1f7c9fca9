package dev.belay.cli.common;

import dev.belay.job.ProgressLine;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Prints the progress of a long-running operation without flooding the terminal. An update is
 * printed for each tenth of the work, and if the reason for waiting has changed. Smaller steps are
 * printed at most once a second, and a change in the byte count alone at most every ten seconds.
 */
final class ProgressPrinter {
    private static final Duration PERCENT_PRINT_INTERVAL = Duration.ofSeconds(1);
    private static final Duration BYTE_COUNT_PRINT_INTERVAL = Duration.ofSeconds(10);

    private final Consumer<String> out;
    private @Nullable ProgressLine lastPrinted;
    private TimeMark lastPrintedAt = TimeMark.now();

    ProgressPrinter(Consumer<String> out) {
        this.out = out;
    }

    void print(ProgressLine update) {
        if (lastPrinted == null
                || update.percent() / 10 != lastPrinted.percent() / 10
                || (update.percent() != lastPrinted.percent()
                        && lastPrintedAt.isOlderThan(PERCENT_PRINT_INTERVAL))
                || !update.waitingFor().equals(lastPrinted.waitingFor())
                || (!update.bytes().equals(lastPrinted.bytes())
                        && lastPrintedAt.isOlderThan(BYTE_COUNT_PRINT_INTERVAL))) {
            lastPrinted = update;
            lastPrintedAt = TimeMark.now();
            out.accept(update.summary());
        }
    }
}
