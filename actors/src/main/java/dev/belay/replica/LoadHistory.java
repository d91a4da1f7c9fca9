package dev.belay.replica;

import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a day of load samples for this server and its VMs, in bounded memory. It also keeps copies
 * of another server's samples, which outlive that server's failure. This class is thread-safe.
 */
public final class LoadHistory {
    public static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(10);
    private static final long AVERAGING_PERIOD_SECONDS = 300;
    private static final int SAMPLES_PER_HOUR = 360;
    private static final int PERIODS_PER_DAY = 288;
    private static final int LOW_SPACE_PERCENT = 10;

    /**
     * Cumulative counters of a server or VM.
     *
     * @param generation a value that changes whenever the counters are reset
     * @param cpuSeconds busy time, divided by the number of CPUs
     */
    public record Counters(
            long generation,
            double cpuSeconds,
            long memoryBytes,
            long diskReadBytes,
            long diskWrittenBytes,
            long receivedBytes,
            long sentBytes) {}

    /**
     * The counters of the server and all its VMs at one point in time.
     *
     * @param nanos the time on a monotonic clock
     */
    public record Reading(
            Instant at,
            long nanos,
            Counters server,
            Map<VmName, Counters> vms,
            long diskFreeBytes,
            long diskTotalBytes) {}

    private static final class Series {
        private final Deque<LoadSample> lastHour = new ArrayDeque<>();
        private final Deque<LoadSample> lastDay = new ArrayDeque<>();

        void add(LoadSample sample) {
            if (!lastHour.isEmpty() && periodIndex(lastHour.getLast()) != periodIndex(sample)) {
                addBounded(lastDay, currentPeriodAverage(), PERIODS_PER_DAY);
            }
            addBounded(lastHour, sample, SAMPLES_PER_HOUR);
        }

        LoadSample currentPeriodAverage() {
            var lastSample = lastHour.getLast();
            var samples =
                    lastHour.stream()
                            .filter(sample -> periodIndex(sample) == periodIndex(lastSample))
                            .toList();
            return new LoadSample(
                    periodIndex(lastSample) * AVERAGING_PERIOD_SECONDS,
                    samples.stream().mapToDouble(LoadSample::cpuPercent).average().orElse(0),
                    mean(samples, LoadSample::memoryBytes),
                    mean(samples, LoadSample::diskReadBytes),
                    mean(samples, LoadSample::diskWriteBytes),
                    mean(samples, LoadSample::networkInBytes),
                    mean(samples, LoadSample::networkOutBytes),
                    lastSample.diskFreeBytes(),
                    lastSample.diskTotalBytes());
        }

        private static long periodIndex(LoadSample sample) {
            return sample.at() / AVERAGING_PERIOD_SECONDS;
        }

        private static long mean(List<LoadSample> samples, ToLongFunction<LoadSample> value) {
            return (long) samples.stream().mapToLong(value).average().orElse(0);
        }

        private static void addBounded(Deque<LoadSample> samples, LoadSample sample, int maxSize) {
            samples.add(sample);
            if (samples.size() > maxSize) {
                samples.remove();
            }
        }
    }

    /** The key {@code Optional.empty()} stands for the server itself. */
    private final Map<Optional<VmName>, Series> seriesByVm = new HashMap<>();

    private record Origin(ServerName server, Optional<VmName> vm) {}

    private final Map<Origin, Series> copies = new HashMap<>();

    private Optional<Reading> lastReading = Optional.empty();

    public synchronized void add(Reading reading) {
        lastReading
                .filter(previous -> reading.nanos() > previous.nanos())
                .ifPresent(previous -> {
                    double elapsedSeconds = (reading.nanos() - previous.nanos()) / 1e9;
                    addSample(
                            Optional.empty(),
                            previous.server(),
                            reading.server(),
                            elapsedSeconds,
                            reading);
                    reading.vms()
                            .forEach((vm, counters) ->
                                    Optional.ofNullable(previous.vms().get(vm))
                                            .filter(oldCounters ->
                                                    oldCounters.generation()
                                                            == counters.generation())
                                            .ifPresent(oldCounters ->
                                                    addSample(
                                                            Optional.of(vm),
                                                            oldCounters,
                                                            counters,
                                                            elapsedSeconds,
                                                            reading)));
                });
        lastReading = Optional.of(reading);
        long dayAgo = reading.at().getEpochSecond() - PERIODS_PER_DAY * AVERAGING_PERIOD_SECONDS;
        seriesByVm.values().removeIf(series -> series.lastHour.getLast().at() < dayAgo);
        copies.values().removeIf(series -> series.lastHour.getLast().at() < dayAgo);
    }

    /** Stores another server's {@link #latestSamples}, except for those that it has already. */
    public synchronized void addCopies(
            ServerName server, Map<Optional<VmName>, LoadSample> samples) {
        samples.forEach((vm, sample) -> {
            var series = copies.computeIfAbsent(new Origin(server, vm), _ -> new Series());
            if (series.lastHour.isEmpty() || series.lastHour.getLast().at() != sample.at()) {
                series.add(sample);
            }
        });
    }

    /** Returns the copies of a server's own samples, like {@link #samples}. */
    public synchronized List<LoadSample> copiedSamples(ServerName server, boolean wholeDay) {
        return samplesOf(copies.get(new Origin(server, Optional.empty())), wholeDay);
    }

    private void addSample(
            Optional<VmName> key,
            Counters oldCounters,
            Counters newCounters,
            double elapsedSeconds,
            Reading reading) {
        // Clamp the rate at zero, because a counter can decrease when a device is removed.
        ToLongFunction<ToLongFunction<Counters>> rate =
                counter ->
                        Math.max(
                                0,
                                Math.round(
                                        (counter.applyAsLong(newCounters)
                                                        - counter.applyAsLong(oldCounters))
                                                / elapsedSeconds));
        double cpuPercent =
                Math.clamp(
                        Math.round(
                                        1000
                                                * (newCounters.cpuSeconds()
                                                        - oldCounters.cpuSeconds())
                                                / elapsedSeconds)
                                / 10.0,
                        0,
                        100);
        seriesByVm
                .computeIfAbsent(key, _ -> new Series())
                .add(
                        new LoadSample(
                                reading.at().getEpochSecond(),
                                cpuPercent,
                                newCounters.memoryBytes(),
                                rate.applyAsLong(Counters::diskReadBytes),
                                rate.applyAsLong(Counters::diskWrittenBytes),
                                rate.applyAsLong(Counters::receivedBytes),
                                rate.applyAsLong(Counters::sentBytes),
                                reading.diskFreeBytes(),
                                reading.diskTotalBytes()));
    }

    /**
     * Returns samples, oldest first.
     *
     * @param vm the VM, or empty for the server itself
     * @param wholeDay true for five-minute averages over the last day, false for all samples of the
     *     last hour
     */
    public synchronized List<LoadSample> samples(Optional<VmName> vm, boolean wholeDay) {
        var copied =
                copies.entrySet().stream()
                        .filter(copy -> vm.isPresent() && copy.getKey().vm().equals(vm))
                        .flatMap(copy -> samplesOf(copy.getValue(), wholeDay).stream());
        return Stream.concat(samplesOf(seriesByVm.get(vm), wholeDay).stream(), copied)
                .sorted(Comparator.comparingLong(LoadSample::at))
                .toList();
    }

    private List<LoadSample> samplesOf(@Nullable Series series, boolean wholeDay) {
        if (series == null || lastReading.isEmpty()) {
            return List.of();
        }
        long since =
                lastReading.orElseThrow().at().getEpochSecond()
                        - (wholeDay
                                ? PERIODS_PER_DAY * AVERAGING_PERIOD_SECONDS
                                : SAMPLES_PER_HOUR * SAMPLE_INTERVAL.toSeconds());
        return (wholeDay
                        ? Stream.concat(
                                series.lastDay.stream(), Stream.of(series.currentPeriodAverage()))
                        : series.lastHour.stream())
                .filter(sample -> sample.at() > since)
                .toList();
    }

    /** Returns the latest sample of the server and of each VM that runs here. */
    public synchronized Map<Optional<VmName>, LoadSample> latestSamples() {
        var latest = new HashMap<Optional<VmName>, LoadSample>();
        seriesByVm.forEach((key, series) -> latest.put(key, series.lastHour.getLast()));
        latest.keySet()
                .removeIf(key ->
                        key.filter(vm -> !lastReading.orElseThrow().vms().containsKey(vm))
                                .isPresent());
        return latest;
    }

    public synchronized Optional<Concern> lowDiskSpaceWarning(ServerName server) {
        return lastReading
                .filter(reading ->
                        reading.diskFreeBytes()
                                < reading.diskTotalBytes() / 100 * LOW_SPACE_PERCENT)
                .map(reading ->
                        Concern.notice(
                                "disk-space/" + server,
                                Concern.Kind.COMPONENT,
                                "%s is running out of disk space".formatted(server),
                                "Less than %d%% of its disk directory is free. When the directory is full, VMs pause or migrate."
                                        .formatted(LOW_SPACE_PERCENT),
                                "Remove old snapshots, images or orphaned disks (belay vm disks), or add storage."));
    }

    public synchronized Optional<Long> diskFreeBytes() {
        return lastReading.map(Reading::diskFreeBytes);
    }
}
