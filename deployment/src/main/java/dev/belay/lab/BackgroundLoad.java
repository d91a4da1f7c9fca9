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
 * Detects high CPU load from other programs. Such load starves the guests and nodes, which then
 * appear broken.
 */
final class BackgroundLoad {
    private static final Path PROC_STAT = Path.of("/proc/stat");
    private static final Duration SAMPLE_TIME = Duration.ofSeconds(1);
    private static final double HIGH_UTILIZATION_THRESHOLD = 0.5;
    private static final int IDLE_COLUMN = 3;
    private static final int IOWAIT_COLUMN = 4;

    /**
     * The last column of {@code /proc/stat} to count. Later columns hold guest time, which the
     * earlier columns already include.
     */
    private static final int STEAL_COLUMN = 7;

    /**
     * CPU time since boot, summed over all processors.
     *
     * @param busy the non-idle ticks, including those stolen by a hypervisor
     */
    record Ticks(long total, long busy) {
        static Ticks of(String procStatText) {
            var fields = procStatText.lines().findFirst().orElse("").strip().split("\\s+");
            var columns =
                    Stream.of(fields)
                            .skip(1)
                            .limit(STEAL_COLUMN + 1)
                            .mapToLong(Long::parseLong)
                            .toArray();
            long total = LongStream.of(columns).sum();
            return new Ticks(total, total - columns[IDLE_COLUMN] - columns[IOWAIT_COLUMN]);
        }

        /** Returns the CPU utilization since an earlier sample, from 0 to 1. */
        double utilizationSince(Ticks before) {
            return (double) (busy - before.busy) / Math.max(1, total - before.total);
        }
    }

    private BackgroundLoad() {}

    /**
     * Samples the CPU load for one second, and returns a warning if the load is high.
     *
     * @param ownPids the processes to exclude
     */
    static Optional<String> warningIfHigh(Set<Long> ownPids) {
        int cpuCount = Runtime.getRuntime().availableProcessors();
        var before = readTicks();
        var ownCpuTimeBefore = cpuTime(ownPids);
        var startNanos = System.nanoTime();
        Shell.sleep(SAMPLE_TIME.toMillis());
        double ownBusyCpus =
                (double) cpuTime(ownPids).minus(ownCpuTimeBefore).toNanos()
                        / (System.nanoTime() - startNanos);
        return warningFor(readTicks().utilizationSince(before) * cpuCount - ownBusyCpus, cpuCount);
    }

    static Optional<String> warningFor(double busyCpus, int cpuCount) {
        return busyCpus < HIGH_UTILIZATION_THRESHOLD * cpuCount
                ? Optional.empty()
                : Optional.of(
                        String.format(
                                Locale.ROOT,
                                "Other processes are using %.1f of this machine's %d CPUs.",
                                busyCpus,
                                cpuCount));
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
