package dev.belay.cli.common;

import dev.belay.job.Progress;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Prints each new percentage and each wait, and the bytes in between if a percent takes long. */
final class ProgressPrinter {
    private static final Duration BYTES_INTERVAL = Duration.ofSeconds(10);

    private final Consumer<String> out;
    private @Nullable Progress printed;
    private TimeMark printedAt = TimeMark.now();

    ProgressPrinter(Consumer<String> out) {
        this.out = out;
    }

    void print(Progress step) {
        if (printed == null
                || step.percent() != printed.percent()
                || !step.waitingFor().equals(printed.waitingFor())
                || (!step.bytes().equals(printed.bytes())
                        && printedAt.isOlderThan(BYTES_INTERVAL))) {
            printed = step;
            printedAt = TimeMark.now();
            out.accept(step.summary());
        }
    }
}
