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
final class BackgroundLoad {
    private static final Path PROC_STAT = Path.of("/proc/stat");
    private static final Duration SAMPLE_TIME = Duration.ofSeconds(1);
    private static final double WARNING_THRESHOLD = 0.5;
    private static final int IDLE_COLUMN = 3;
    private static final int IOWAIT_COLUMN = 4;

    /** The columns after that one repeat what guests used, which is in the others, too. */
    private static final int STEAL_COLUMN = 7;

    /**
     * Processor time since the machine started, in ticks.
     *
     * @param total of all processors, idle or not
     * @param busy of these, what was used, also by other machines on the same host
     */
    record Ticks(long total, long busy) {
        static Ticks of(String stat) {
            var fields = stat.lines().findFirst().orElse("").strip().split("\\s+");
            var columns =
                    Stream.of(fields).skip(1).limit(STEAL_COLUMN + 1).mapToLong(Long::parseLong).toArray();
            long total = LongStream.of(columns).sum();
            return new Ticks(total, total - columns[IDLE_COLUMN] - columns[IOWAIT_COLUMN]);
        }

        /** The part of all processors that was busy since then, from 0 to 1. */
        double utilizationSince(Ticks before) {
            return (double) (busy - before.busy) / Math.max(1, total - before.total);
        }
    }

    private BackgroundLoad() {}

    /**
     * Takes a second.
     *
     * @param ownPids processes that do not count
     * @return a sentence for people, if it is much
     */
    static Optional<String> warningIfHigh(Set<Long> ownPids) {
        int processors = Runtime.getRuntime().availableProcessors();
        var before = readTicks();
        var ownCpuTimeBefore = cpuTime(ownPids);
        var startNanos = System.nanoTime();
        Shell.sleep(SAMPLE_TIME.toMillis());
        double ownLoad =
                (double) cpuTime(ownPids).minus(ownCpuTimeBefore).toNanos() / (System.nanoTime() - startNanos);
        return warningFor(readTicks().utilizationSince(before) * processors - ownLoad, processors);
    }

    /**
     * @param busyCpus how many processors other programs use
     */
    static Optional<String> warningFor(double busyCpus, int processors) {
        return busyCpus < WARNING_THRESHOLD * processors
                ? Optional.empty()
                : Optional.of(
                        String.format(
                                Locale.ROOT,
                                "Other processes are using %.1f of this machine's %d CPUs.",
                                busyCpus,
                                processors));
    }

    private static Duration cpuTime(Set<Long> pids) {
        return pids.stream()
                .flatMap(pid -> ProcessHandle.of(pid).stream())
                .flatMap(process -> process.info().totalCpuDuration().stream())
                .reduce(Duration.ZERO, Duration::plus);
    }

    private static Ticks readTicks() {
        try {
            return Ticks.of(Files.readString(PROC_STAT));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
