package dev.belay.cli.common;

import dev.belay.job.ProgressLine;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Prints each new percentage and each wait, and the bytes in between if a percent takes long. */
final class ProgressPrinter {
    private static final Duration BYTE_COUNT_PRINT_INTERVAL = Duration.ofSeconds(10);

    private final Consumer<String> out;
    private @Nullable ProgressLine lastPrinted;
    private TimeMark lastPrintedNanos = TimeMark.now();

    ProgressPrinter(Consumer<String> out) {
        this.out = out;
    }

    void print(ProgressLine update) {
        if (lastPrinted == null
                || update.percent() != lastPrinted.percent()
                || !update.waitingFor().equals(lastPrinted.waitingFor())
                || (!update.bytes().equals(lastPrinted.bytes())
                        && lastPrintedNanos.isOlderThan(BYTE_COUNT_PRINT_INTERVAL))) {
            lastPrinted = update;
            lastPrintedNanos = TimeMark.now();
            out.accept(update.summary());
        }
    }
}
