package dev.belay.qemu;

import com.fasterxml.jackson.databind.JsonNode;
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
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Reads the load counters of this server and of the VMs that it runs. Blocks. */
record LoadSampler(QemuSettings settings, KnownReplicas replicas) {
    private static final double TICKS_PER_SECOND = 100;
    private static final long SECTOR = 512;
    private static final long KIB = 1024;
    private static final Duration QMP_LIMIT = Duration.ofSeconds(2);

    private record Traffic(long received, long sent) {}

    LoadHistory.Reading read() throws IOException {
        var devices = traffic();
        var vms = new ConcurrentHashMap<VmName, LoadHistory.Counters>();
        var asked = new ArrayList<CompletableFuture<?>>();
        for (var replica : replicas.all()) {
            var qmp = replica.qmp();
            if (qmp != null && replica.leadsGuest()) {
                asked.add(
                        qmp.execute("query-blockstats", QMP_LIMIT)
                                .toCompletableFuture()
                                .thenAcceptAsync(
                                        disks ->
                                                counters(replica, disks, devices)
                                                        .ifPresent(counters ->
                                                                vms.put(
                                                                        replica.right().vm(),
                                                                        counters)),
                                        Thread::startVirtualThread));
            }
        }
        // A VM that does not answer has a gap in its history.
        CompletableFuture.allOf(asked.toArray(CompletableFuture[]::new))
                .handle((_, _) -> true)
                .join();
        var directory = settings.disksDir().toFile();
        return new LoadHistory.Reading(
                Instant.now(),
                System.nanoTime(),
                server(devices),
                Map.copyOf(vms),
                directory.getUsableSpace(),
                directory.getTotalSpace());
    }

    private static LoadHistory.Counters server(Map<String, Traffic> devices) throws IOException {
        var stat = Files.readAllLines(Path.of("/proc/stat"));
        var cpu = numbers(stat.getFirst().substring("cpu".length()));
        // User, nice, system, interrupts and soft interrupts. Guest time is part of the first two.
        long busy = cpu[0] + cpu[1] + cpu[2] + cpu[5] + cpu[6];
        long cpus = stat.stream().filter(line -> line.startsWith("cpu")).count() - 1;
        var memory = Files.readAllLines(Path.of("/proc/meminfo"));
        long read = 0;
        long written = 0;
        for (var line : Files.readAllLines(Path.of("/proc/diskstats"))) {
            var fields = line.strip().split(" +", -1);
            // Partitions and stacked devices would count the same I/O again.
            if (Files.exists(Path.of("/sys/block", fields[2], "device"))) {
                read += Long.parseLong(fields[5]) * SECTOR;
                written += Long.parseLong(fields[9]) * SECTOR;
            }
        }
        var physical =
                devices.keySet().stream()
                        .filter(name -> Files.exists(Path.of("/sys/class/net", name, "device")))
                        .toList();
        // A container has only virtual NICs.
        var nics =
                physical.isEmpty()
                        ? devices.keySet().stream()
                                .filter(name ->
                                        !name.equals("lo")
                                                && !TapNames.isBelays(name)
                                                && !Taps.isBridge(name))
                                .toList()
                        : physical;
        var traffic = sum(nics, devices);
        return new LoadHistory.Counters(
                0,
                busy / TICKS_PER_SECOND / cpus,
                bytes(memory, "MemTotal:") - bytes(memory, "MemAvailable:"),
                read,
                written,
                traffic.received(),
                traffic.sent());
    }

    private static Optional<LoadHistory.Counters> counters(
            Replica replica, JsonNode disks, Map<String, Traffic> devices) {
        var manifest = replica.manifest();
        var process =
                Path.of("/proc", String.valueOf(manifest.qemu().orElseThrow().program().pid()));
        try {
            var stat = Files.readString(process.resolve("stat"));
            var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
            long ticks = Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
            // What a tap receives, the guest has sent.
            var taps = sum(replica.taps(), devices);
            return Optional.of(
                    new LoadHistory.Counters(
                            replica.right().epoch().value(),
                            ticks / TICKS_PER_SECOND / manifest.spec().cpus(),
                            bytes(Files.readAllLines(process.resolve("status")), "VmRSS:"),
                            disks.valueStream()
                                    .mapToLong(disk -> disk.at("/stats/rd_bytes").asLong())
                                    .sum(),
                            disks.valueStream()
                                    .mapToLong(disk -> disk.at("/stats/wr_bytes").asLong())
                                    .sum(),
                            taps.sent(),
                            taps.received()));
        } catch (IOException _) {
            // It has just ended.
            return Optional.empty();
        }
    }

    private static Map<String, Traffic> traffic() throws IOException {
        var devices = new HashMap<String, Traffic>();
        for (var line : Files.readAllLines(Path.of("/proc/net/dev"))) {
            int colon = line.indexOf(':');
            if (colon > 0) {
                var counts = numbers(line.substring(colon + 1));
                devices.put(line.substring(0, colon).strip(), new Traffic(counts[0], counts[8]));
            }
        }
        return devices;
    }

    private static Traffic sum(List<String> names, Map<String, Traffic> devices) {
        return names.stream()
                .map(name -> devices.getOrDefault(name, new Traffic(0, 0)))
                .reduce(
                        new Traffic(0, 0),
                        (a, b) -> new Traffic(a.received() + b.received(), a.sent() + b.sent()));
    }

    private static long bytes(List<String> lines, String key) {
        return KIB
                * lines.stream()
                        .filter(line -> line.startsWith(key))
                        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                        .sum();
    }

    private static long[] numbers(String text) {
        return Stream.of(text.strip().split(" +")).mapToLong(Long::parseUnsignedLong).toArray();
    }
}
