package dev.belay.qemu;

import dev.belay.model.VmName;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.LoadHistory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Reads the CPU, memory, disk and network counters of this server and its VMs. {@link #read} is a
 * blocking call.
 */
record LoadSampler(QemuSettings settings, ReplicaRegistry replicas) {
    private static final double TICKS_PER_SECOND = 100;
    private static final long SECTOR_BYTES = 512;
    private static final long KIB = 1024;
    private static final Duration QMP_TIMEOUT = Duration.ofSeconds(2);

    private record Traffic(long received, long sent) {}

    LoadHistory.Reading read() throws IOException {
        var trafficByDevice = readTraffic();
        var countersByVm = new ConcurrentHashMap<VmName, LoadHistory.Counters>();
        var queries = new ArrayList<CompletableFuture<?>>();
        for (var replica : replicas.all()) {
            var qmp = replica.qmp();
            if (qmp != null && replica.hasActiveGuest()) {
                queries.add(
                        qmp.execute("query-blockstats", QMP_TIMEOUT)
                                .toCompletableFuture()
                                .thenAcceptAsync(
                                        blockStats ->
                                                vmCounters(replica, blockStats, trafficByDevice)
                                                        .ifPresent(counters ->
                                                                countersByVm.put(
                                                                        replica.replicaId().vm(),
                                                                        counters)),
                                        Thread::startVirtualThread));
            }
        }
        // Ignore failed queries. They only leave a gap in that VM's load history.
        CompletableFuture.allOf(queries.toArray(CompletableFuture[]::new))
                .handle((_, _) -> true)
                .join();
        var disksDir = settings.disksDir().toFile();
        return new LoadHistory.Reading(
                Instant.now(),
                System.nanoTime(),
                serverCounters(trafficByDevice),
                Map.copyOf(countersByVm),
                disksDir.getUsableSpace(),
                disksDir.getTotalSpace());
    }

    private static LoadHistory.Counters serverCounters(Map<String, Traffic> trafficByDevice)
            throws IOException {
        var stat = Files.readAllLines(Path.of("/proc/stat"));
        var cpuTicks = parseNumbers(stat.getFirst().substring("cpu".length()));
        // Sum the user, nice, system, irq and softirq columns. Guest time is already included in
        // user and nice.
        long busyTicks = cpuTicks[0] + cpuTicks[1] + cpuTicks[2] + cpuTicks[5] + cpuTicks[6];
        long cpuCount = stat.stream().filter(line -> line.startsWith("cpu")).count() - 1;
        var meminfo = Files.readAllLines(Path.of("/proc/meminfo"));
        long bytesRead = 0;
        long bytesWritten = 0;
        for (var line : Files.readAllLines(Path.of("/proc/diskstats"))) {
            var fields = line.strip().split(" +", -1);
            // Count only physical disks. Partitions and stacked devices would report the same I/O
            // again.
            if (Files.exists(Path.of("/sys/block", fields[2], "device"))) {
                bytesRead += Long.parseLong(fields[5]) * SECTOR_BYTES;
                bytesWritten += Long.parseLong(fields[9]) * SECTOR_BYTES;
            }
        }
        var physicalNics =
                trafficByDevice.keySet().stream()
                        .filter(name -> Files.exists(Path.of("/sys/class/net", name, "device")))
                        .toList();
        // Fall back to the virtual NICs, because a container has no physical ones.
        var nics =
                physicalNics.isEmpty()
                        ? trafficByDevice.keySet().stream()
                                .filter(name ->
                                        !name.equals("lo")
                                                && !TapNames.isOwnedByBelay(name)
                                                && !Taps.isBridge(name))
                                .toList()
                        : physicalNics;
        var traffic = totalTraffic(nics, trafficByDevice);
        return new LoadHistory.Counters(
                0,
                busyTicks / TICKS_PER_SECOND / cpuCount,
                memoryBytes(meminfo, "MemTotal:") - memoryBytes(meminfo, "MemAvailable:"),
                bytesRead,
                bytesWritten,
                traffic.received(),
                traffic.sent());
    }

    private static Optional<LoadHistory.Counters> vmCounters(
            Replica replica, JsonNode blockStats, Map<String, Traffic> trafficByDevice) {
        var manifest = replica.manifest();
        var procDirectory =
                Path.of("/proc", String.valueOf(manifest.qemu().orElseThrow().program().pid()));
        try {
            var stat = Files.readString(procDirectory.resolve("stat"));
            var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
            long userAndSystemTicks = Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
            // The directions are swapped below, because a tap receives the traffic that the guest
            // sends.
            var tapTraffic = totalTraffic(replica.taps(), trafficByDevice);
            return Optional.of(
                    new LoadHistory.Counters(
                            // Counters from before CPUs were added are not comparable.
                            Objects.hash(
                                    replica.replicaId().epoch().value(), manifest.spec().cpus()),
                            userAndSystemTicks / TICKS_PER_SECOND / manifest.spec().cpus(),
                            memoryBytes(
                                    Files.readAllLines(procDirectory.resolve("status")), "VmRSS:"),
                            blockStats
                                    .valueStream()
                                    .mapToLong(disk -> disk.at("/stats/rd_bytes").asLong(0))
                                    .sum(),
                            blockStats
                                    .valueStream()
                                    .mapToLong(disk -> disk.at("/stats/wr_bytes").asLong(0))
                                    .sum(),
                            tapTraffic.sent(),
                            tapTraffic.received()));
        } catch (IOException _) {
            // The process has just exited.
            return Optional.empty();
        }
    }

    private static Map<String, Traffic> readTraffic() throws IOException {
        var trafficByDevice = new HashMap<String, Traffic>();
        for (var line : Files.readAllLines(Path.of("/proc/net/dev"))) {
            int colon = line.indexOf(':');
            if (colon > 0) {
                var counts = parseNumbers(line.substring(colon + 1));
                trafficByDevice.put(
                        line.substring(0, colon).strip(), new Traffic(counts[0], counts[8]));
            }
        }
        return trafficByDevice;
    }

    private static Traffic totalTraffic(
            List<String> devices, Map<String, Traffic> trafficByDevice) {
        return devices.stream()
                .map(name -> trafficByDevice.getOrDefault(name, new Traffic(0, 0)))
                .reduce(
                        new Traffic(0, 0),
                        (a, b) -> new Traffic(a.received() + b.received(), a.sent() + b.sent()));
    }

    private static long memoryBytes(List<String> lines, String key) {
        return KIB
                * lines.stream()
                        .filter(line -> line.startsWith(key))
                        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                        .sum();
    }

    private static long[] parseNumbers(String text) {
        return Stream.of(text.strip().split(" +")).mapToLong(Long::parseUnsignedLong).toArray();
    }
}
