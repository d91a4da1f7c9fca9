package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.TimedProgress;
import dev.belay.os.Directories;
import dev.belay.programs.EmulatedServers;
import dev.belay.programs.SharedDiskVm;
import dev.belay.programs.StorageServers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay bench storage}. */
@Command(
        name = "storage",
        mixinStandardHelpOptions = true,
        description =
                "Compare failover on Ceph or a LUN with failover on a mirror, and the fast path on Ceph with plain QEMU.")
final class StorageBench implements Callable<Integer> {
    private static final double EXTRA_MILLIS_TARGET = 2000;
    private static final String MIRRORED = "mirrored";
    private static final String SHARED = "shared";
    private static final int SPEED_ROUNDS = 7;

    @Option(names = "--runs", description = "Number of failovers. Default: 5")
    private int runs = 5;

    @Option(
            names = "--lun",
            description = "Measure a LUN instead of Ceph. Its servers are emulated and very slow.")
    private boolean measuresLun;

    @Option(names = "--json", description = "Print the results as JSON.")
    private boolean json;

    private final TimedProgress progress = new TimedProgress(System.err);
    private final List<Double> mirroredMillis = new ArrayList<>();
    private final List<Double> sharedMillis = new ArrayList<>();
    private final List<Metric> metrics = new ArrayList<>();

    @Override
    public Integer call() throws IOException {
        try (var storage =
                StorageServers.start(
                        measuresLun ? new String[] {"nfs", "iscsi"} : new String[] {"ceph"})) {
            if (measuresLun) {
                measureLun();
            } else {
                measureCeph(storage);
            }
        }
        var extra = new ArrayList<Double>();
        for (int i = 0; i < sharedMillis.size(); i++) {
            extra.add(sharedMillis.get(i) - mirroredMillis.get(i));
        }
        metrics.addAll(
                0,
                List.of(
                        Metric.of("failover with a mirror", "ms", mirroredMillis),
                        Metric.of(
                                "failover on " + (measuresLun ? "a LUN" : "Ceph"),
                                "ms",
                                sharedMillis),
                        Metric.of(
                                "difference in the same failover",
                                "ms",
                                extra,
                                EXTRA_MILLIS_TARGET)));
        System.out.println(json ? MetricFormatter.json(metrics) : MetricFormatter.table(metrics));
        return 0;
    }

    private void measureCeph(StorageServers storage) throws IOException {
        storage.run(
                "rbd create --size 8M vms/failover; rbd create --size 1G --thick-provision --no-progress vms/speed");
        try (var lab =
                Lab.up(storage.connect(RestartTestbed.options(), "belay.calm.cool-down = 1s"))) {
            Function<String, JsonNode> get = path -> lab.get("/api/v1/" + path).orElseThrow();
            lab.createVm(MIRRORED, _ -> onAlpha(MIRRORED, MIRRORED));
            lab.createVm(SHARED, _ -> onAlpha(SHARED, "rbd:vms/failover"));
            for (int run = 0; run < runs; run++) {
                var server = awaitProtected(get);
                storage.cutOff(StorageServers.addressOf(lab, server));
                lab.cutPower(server);
                recordFailovers(get, server);
                storage.reconnectAll();
                lab.start(server);
            }
            var spec = SharedDiskVm.withoutGuest("speed", List.of("fast rbd:vms/speed"));
            lab.createVm("speed", _ -> spec);
            EmulatedServers.await(
                    "the VM to start",
                    () -> get.apply("vms/speed").path("state").asString().equals("Running"));
            var qemu = lab.qemuProcesses("speed").getFirst();
            var node =
                    List.of(
                                    Files.readString(Path.of("/proc/" + qemu.pid(), "cmdline"))
                                            .split("\0", -1))
                            .stream()
                            .filter(argument -> argument.contains("\"rbd\""))
                            .findFirst()
                            .orElseThrow();
            List.of(MIRRORED, SHARED, "speed")
                    .forEach(vm -> lab.delete("/api/v1/vms/" + vm + "?force=true"));
            EmulatedServers.await(
                    "the image to be free",
                    () -> storage.run("rbd status vms/speed").contains("Watchers: none"));
            measureSpeed(storage, node);
        }
    }

    /** Runs the block nodes from the command line of a real VM in {@code qemu-img bench}. */
    private void measureSpeed(StorageServers storage, String fastPathNode) {
        var fastPath = "json:{\"driver\": \"raw\", \"file\": %s}".formatted(fastPathNode);
        var plain =
                "rbd:vms/speed:id=belay:conf=%s:keyring=%s"
                        .formatted(storage.cephConfig(), storage.cephKeyring());
        var wrapper = List.of("ip", "netns", "exec", StorageServers.NAMESPACE);
        for (var workload : DiskSpeed.WORKLOADS) {
            progress.report(workload.name());
            // Each round should take a few seconds. Ceph reads much faster than it writes.
            int requests =
                    (workload.options().contains("1M") ? 50 : 500)
                            * (workload.options().contains("-w") ? 1 : 20);
            var ratios = new ArrayList<Double>();
            for (int round = 0; round < SPEED_ROUNDS; round++) {
                double plainIops = DiskSpeed.runBench(wrapper, plain, workload, requests).iops();
                ratios.add(
                        100
                                * DiskSpeed.runBench(wrapper, fastPath, workload, requests).iops()
                                / plainIops);
            }
            metrics.add(Metric.of("fast path against plain QEMU, " + workload.name(), "%", ratios));
        }
    }

    private void measureLun() throws IOException {
        var directory = Files.createTempDirectory("bench");
        try (var cluster = EmulatedServers.start(directory)) {
            for (var spec :
                    List.of(onAlpha(MIRRORED, MIRRORED), onAlpha(SHARED, EmulatedServers.lun(1)))) {
                var result = cluster.createVm(spec);
                if (!result.isSuccess()) {
                    throw new LabException(result.errorMessage());
                }
            }
            for (int run = 0; run < runs; run++) {
                var server = awaitProtected(cluster::get);
                cluster.setClusterLink(server, false);
                recordFailovers(cluster::get, server);
                cluster.setClusterLink(server, true);
            }
        } finally {
            Directories.delete(directory);
        }
    }

    private static ObjectNode onAlpha(String name, String disk) {
        var spec = SharedDiskVm.withoutGuest(name, List.of(disk));
        spec.putObject("placement").putArray("prefer").add("alpha");
        return spec;
    }

    /** Returns the server of both VMs. */
    private static String awaitProtected(Function<String, JsonNode> get) {
        for (var vm : List.of(MIRRORED, SHARED)) {
            awaitVm(get, vm, view -> view.path("protection").asString().equals("PROTECTED"));
        }
        return get.apply("vms/" + SHARED).path("primary").asString();
    }

    private void recordFailovers(Function<String, JsonNode> get, String lostServer) {
        for (var vm : List.of(MIRRORED, SHARED)) {
            awaitVm(
                    get,
                    vm,
                    view ->
                            view.path("state").asString().equals("Running")
                                    && !view.path("primary").asString().equals(lostServer));
            var reports = get.apply("vms/" + vm + "/failovers");
            (vm.equals(SHARED) ? sharedMillis : mirroredMillis)
                    .add(reports.get(reports.size() - 1).path("totalMs").asDouble());
        }
        progress.report(
                "mirror %.0f ms, shared disk %.0f ms"
                        .formatted(mirroredMillis.getLast(), sharedMillis.getLast()));
    }

    private static void awaitVm(
            Function<String, JsonNode> get, String vm, Predicate<JsonNode> condition) {
        EmulatedServers.await(
                "VM " + vm,
                () -> {
                    try {
                        return condition.test(get.apply("vms/" + vm));
                    } catch (LabException _) {
                        return false;
                    }
                });
    }
}
