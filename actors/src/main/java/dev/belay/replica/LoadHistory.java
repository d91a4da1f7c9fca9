package dev.belay.replica;

import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** Keeps the load of this server and its VMs for a day, in bounded memory. Thread-safe. */
public final class LoadHistory {
    public static final Duration INTERVAL = Duration.ofSeconds(10);
    private static final long COARSE_SECONDS = 300;
    private static final int HOUR = 360;
    private static final int DAY = 288;
    private static final int LOW_SPACE_PERCENT = 10;

    /**
     * Running totals at one moment.
     *
     * @param instance changes when the totals start over
     * @param cpuSeconds busy time, divided by the number of CPUs
     */
    public record Counters(
            long instance,
            double cpuSeconds,
            long memoryBytes,
            long diskRead,
            long diskWritten,
            long received,
            long sent) {}

    /**
     * @param nanos a monotonic clock
     */
    public record Reading(
            Instant at,
            long nanos,
            Counters server,
            Map<VmName, Counters> vms,
            long diskFreeBytes,
            long diskTotalBytes) {}

    private static final class Series {
        private final Deque<LoadSample> hour = new ArrayDeque<>();
        private final Deque<LoadSample> day = new ArrayDeque<>();

        void add(LoadSample sample) {
            if (!hour.isEmpty() && period(hour.getLast()) != period(sample)) {
                keep(day, currentPeriod(), DAY);
            }
            keep(hour, sample, HOUR);
        }

        LoadSample currentPeriod() {
            var last = hour.getLast();
            var samples = hour.stream().filter(one -> period(one) == period(last)).toList();
            return new LoadSample(
                    period(last) * COARSE_SECONDS,
                    samples.stream().mapToDouble(LoadSample::cpuPercent).average().orElse(0),
                    mean(samples, LoadSample::memoryBytes),
                    mean(samples, LoadSample::diskReadBytes),
                    mean(samples, LoadSample::diskWriteBytes),
                    mean(samples, LoadSample::networkInBytes),
                    mean(samples, LoadSample::networkOutBytes),
                    last.diskFreeBytes(),
                    last.diskTotalBytes());
        }

        private static long period(LoadSample sample) {
            return sample.at() / COARSE_SECONDS;
        }

        private static long mean(List<LoadSample> samples, ToLongFunction<LoadSample> value) {
            return (long) samples.stream().mapToLong(value).average().orElse(0);
        }

        private static void keep(Deque<LoadSample> samples, LoadSample next, int most) {
            samples.add(next);
            if (samples.size() > most) {
                samples.remove();
            }
        }
    }

    /** The server's own series has an empty key. */
    private final Map<Optional<VmName>, Series> all = new HashMap<>();

    private Optional<Reading> last = Optional.empty();

    public synchronized void add(Reading now) {
        last.filter(before -> now.nanos() > before.nanos())
                .ifPresent(before -> {
                    double seconds = (now.nanos() - before.nanos()) / 1e9;
                    add(Optional.empty(), before.server(), now.server(), seconds, now);
                    now.vms()
                            .forEach((vm, counters) ->
                                    Optional.ofNullable(before.vms().get(vm))
                                            .filter(old -> old.instance() == counters.instance())
                                            .ifPresent(old ->
                                                    add(
                                                            Optional.of(vm),
                                                            old,
                                                            counters,
                                                            seconds,
                                                            now)));
                });
        last = Optional.of(now);
        all.values()
                .removeIf(series ->
                        series.hour.getLast().at()
                                < now.at().getEpochSecond() - DAY * COARSE_SECONDS);
    }

    private void add(
            Optional<VmName> key, Counters old, Counters now, double seconds, Reading reading) {
        // A total falls when a device disappears.
        ToLongFunction<ToLongFunction<Counters>> rate =
                total ->
                        Math.max(
                                0,
                                Math.round(
                                        (total.applyAsLong(now) - total.applyAsLong(old))
                                                / seconds));
        double cpu =
                Math.clamp(
                        Math.round(1000 * (now.cpuSeconds() - old.cpuSeconds()) / seconds) / 10.0,
                        0,
                        100);
        all.computeIfAbsent(key, _ -> new Series())
                .add(
                        new LoadSample(
                                reading.at().getEpochSecond(),
                                cpu,
                                now.memoryBytes(),
                                rate.applyAsLong(Counters::diskRead),
                                rate.applyAsLong(Counters::diskWritten),
                                rate.applyAsLong(Counters::received),
                                rate.applyAsLong(Counters::sent),
                                reading.diskFreeBytes(),
                                reading.diskTotalBytes()));
    }

    /** Returns the samples of a VM, or else of the server, oldest first. */
    public synchronized List<LoadSample> of(Optional<VmName> vm, boolean wholeDay) {
        var series = all.get(vm);
        if (series == null) {
            return List.of();
        }
        long since =
                last.orElseThrow().at().getEpochSecond()
                        - (wholeDay ? DAY * COARSE_SECONDS : HOUR * INTERVAL.toSeconds());
        return (wholeDay
                        ? Stream.concat(series.day.stream(), Stream.of(series.currentPeriod()))
                        : series.hour.stream())
                .filter(sample -> sample.at() > since)
                .toList();
    }

    /** Returns the latest sample of the server and of each VM that runs here. */
    public synchronized Map<Optional<VmName>, LoadSample> latest() {
        var latest = new HashMap<Optional<VmName>, LoadSample>();
        all.forEach((key, series) -> latest.put(key, series.hour.getLast()));
        latest.keySet()
                .removeIf(key ->
                        key.filter(vm -> !last.orElseThrow().vms().containsKey(vm)).isPresent());
        return latest;
    }

    public synchronized Optional<Concern> lowDiskSpace(ServerName server) {
        return last.filter(
                        now -> now.diskFreeBytes() < now.diskTotalBytes() / 100 * LOW_SPACE_PERCENT)
                .map(now ->
                        Concern.notice(
                                "disk-space/" + server,
                                Concern.Kind.COMPONENT,
                                "%s is running out of disk space".formatted(server),
                                "Less than %d%% of its disk directory is free. VMs pause or move when it is full."
                                        .formatted(LOW_SPACE_PERCENT),
                                "Remove old snapshots, images or orphaned disks (belay vm disks), or add storage."));
    }

    public synchronized Optional<Long> diskFreeBytes() {
        return last.map(Reading::diskFreeBytes);
    }
}
