package dev.belay.lab;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * How busy other programs keep this machine. Guests and nodes that do not get the processor look
 * like broken ones, so whoever sees a failure should know of this first.
 */
final class OtherWork {
    private static final Path TIMES = Path.of("/proc/stat");
    private static final Duration SPAN = Duration.ofSeconds(1);
    private static final double MUCH = 0.5;
    private static final int IDLE = 3;
    private static final int WAITING_FOR_DISKS = 4;

    /** The columns after that one repeat what guests used, which is in the others, too. */
    private static final int STOLEN = 7;

    /**
     * Processor time since the machine started, in ticks.
     *
     * @param all of all processors, idle or not
     * @param busy of these, what was used, also by other machines on the same host
     */
    record Ticks(long all, long busy) {
        static Ticks of(String stat) {
            var words = stat.lines().findFirst().orElse("").strip().split("\\s+");
            var columns =
                    Stream.of(words).skip(1).limit(STOLEN + 1).mapToLong(Long::parseLong).toArray();
            long all = LongStream.of(columns).sum();
            return new Ticks(all, all - columns[IDLE] - columns[WAITING_FOR_DISKS]);
        }

        /** The part of all processors that was busy since then, from 0 to 1. */
        double busySince(Ticks before) {
            return (double) (busy - before.busy) / Math.max(1, all - before.all);
        }
    }

    private OtherWork() {}

    /**
     * Takes a second.
     *
     * @param own processes that do not count
     * @return a sentence for people, if it is much
     */
    static Optional<String> much(Set<Long> own) {
        int processors = Runtime.getRuntime().availableProcessors();
        var before = ticks();
        var ownBefore = used(own);
        var began = System.nanoTime();
        Shell.pause(SPAN.toMillis());
        double ownPart =
                (double) used(own).minus(ownBefore).toNanos() / (System.nanoTime() - began);
        return told(ticks().busySince(before) * processors - ownPart, processors);
    }

    /**
     * @param busy how many processors other programs use
     */
    static Optional<String> told(double busy, int processors) {
        return busy < MUCH * processors
                ? Optional.empty()
                : Optional.of(
                        String.format(
                                Locale.ROOT,
                                "Other processes are using %.1f of this machine's %d CPUs.",
                                busy,
                                processors));
    }

    private static Duration used(Set<Long> processes) {
        return processes.stream()
                .flatMap(pid -> ProcessHandle.of(pid).stream())
                .flatMap(process -> process.info().totalCpuDuration().stream())
                .reduce(Duration.ZERO, Duration::plus);
    }

    private static Ticks ticks() {
        try {
            return Ticks.of(Files.readString(TIMES));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
