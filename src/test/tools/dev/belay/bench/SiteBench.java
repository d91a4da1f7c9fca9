package dev.belay.bench;

import dev.belay.decision.Replication;
import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/** The command {@code belay bench site}, which measures replication to a second site. */
@Command(
        name = "site",
        mixinStandardHelpOptions = true,
        description =
                "Measure transfers to a second site behind 100 Mbit/s and 50 ms, takeovers, and what replication costs a guest.")
final class SiteBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofMinutes(10);
    private static final int CHANGED_BLOCKS = 200;
    private static final int BLOCK_BYTES = 16 * 1024;
    private static final int REPEATS = 5;
    private static final int NEVER_SECONDS = 86_400;
    private static final int APPEND_PORT = 8;

    @Option(
            names = "--vms",
            description = "Number of writing VMs whose standbys' ages are watched. Default: 10")
    private int vmCount = 10;

    private final List<List<String>> rows = new ArrayList<>();

    private record Sites(Lab source, Lab standby) {}

    /** The medians of several transfers. */
    private record Transfers(double bytes, double seconds) {}

    @Override
    public Integer call() throws IOException {
        try (var source = Lab.up(LabOptions.of("sitebench", 2, 1).boundToThisProcess());
                var standby = Lab.up(LabOptions.of("sitebench2", 1, 0).boundToThisProcess())) {
            var link = source.linkTo(standby);
            link.connect(Duration.ofMillis(25), 100);
            link.pair();
            var sites = new Sites(source, standby);
            measureGuestCost(sites);
            var small = measureTransfers(sites, "small", 2);
            var large = measureTransfers(sites, "large", 20);
            addRow(
                    "transfer / changed blocks, 2 GiB, KiB",
                    small.bytes() / 1024,
                    CHANGED_BLOCKS * BLOCK_BYTES / 1024.0);
            addRow(
                    "transfer / changed blocks, 20 GiB, KiB",
                    large.bytes() / 1024,
                    CHANGED_BLOCKS * BLOCK_BYTES / 1024.0);
            addRow("transfer, 20 GiB / 2 GiB, s", large.seconds(), small.seconds());
            addRow(
                    "last point to QEMU, 20 GiB / 2 GiB, s",
                    measureTakeover(sites, "large"),
                    measureTakeover(sites, "small"));
            measureAges(sites);
        }
        System.out.println(
                ColumnFormatter.formatTable(
                        1, List.of("measure", "value", "baseline", "ratio"), rows));
        return 0;
    }

    private void addRow(String name, double value, double baseline) {
        rows.add(ColumnFormatter.ratioRow(name, value, baseline));
        System.err.println(String.join("  ", rows.getLast()));
    }

    private static String createVm(Lab lab, String name, int sizeMiB) {
        var address =
                lab.createVm(
                                name,
                                own -> {
                                    var spec = TestVm.disklessSpec(name, own, "belay.shell=10");
                                    spec.putArray("disks")
                                            .addObject()
                                            .put("name", "data")
                                            .put("kind", "mirrored")
                                            .put("sizeMiB", 32);

                                    return spec;
                                })
                        .address();
        lab.awaitGuest(address, TIMEOUT);
        awaitProtected(lab, name);
        if (sizeMiB > 32) {
            // The guest has formatted its disk by now, so the rest is free to overwrite.
            RestoreBench.runBelay(lab, "vm", "change", name, "--disk", "data=" + sizeMiB + "M");
        }
        return address;
    }

    private static void awaitProtected(Lab lab, String vm) {
        await(
                vm + " to be protected",
                () ->
                        lab.get("/api/v1/vms/" + vm)
                                .orElseThrow()
                                .path("protection")
                                .asString()
                                .equals("PROTECTED"));
    }

    private static void await(String description, BooleanSupplier condition) {
        if (!Await.until(TIMEOUT, 200, condition)) {
            throw new LabException("timed out waiting for " + description);
        }
    }

    private static void replicate(Sites sites, String vm, int seconds) {
        sites.source()
                .put(
                        "/api/v1/replications/" + vm,
                        Mappers.PLAIN
                                .createObjectNode()
                                .put("to", sites.standby().name())
                                .put("everySeconds", seconds));
    }

    private static JsonNode view(Lab lab, String vm) {
        return lab.get("/api/v1/replications")
                .orElseThrow()
                .valueStream()
                .filter(each -> each.path("name").asString().equals(vm))
                .findFirst()
                .orElse(MissingNode.getInstance());
    }

    /** Runs one transfer, and returns the standby after it. */
    private static JsonNode transfer(Sites sites, String vm) {
        var before = view(sites.standby(), vm).path("pointAt").asString("");
        replicate(sites, vm, Replication.MIN_INTERVAL_SECONDS);
        var seen = new AtomicReference<JsonNode>(MissingNode.getInstance());
        await(
                "a point of " + vm,
                () ->
                        !seen.updateAndGet(_ -> view(sites.standby(), vm))
                                .path("pointAt")
                                .asString("")
                                .equals(before));
        replicate(sites, vm, NEVER_SECONDS);
        await(
                "the end of the transfers",
                () -> view(sites.standby(), vm).path("everySeconds").asInt() == NEVER_SECONDS);
        return seen.get();
    }

    /**
     * Each write is one block in another place, which is the worst case for a large disk's change
     * map.
     */
    private static Transfers measureTransfers(Sites sites, String vm, int gib) throws IOException {
        var random = new Random(1);
        var results = new ArrayList<JsonNode>();
        try (var shell = new GuestShell(createVm(sites.source(), vm, gib * 1024))) {
            shell.run(
                    "while [ $(cat /sys/block/vda/size) -lt %d ]; do sleep 1; done"
                            .formatted(gib << 21));
            transfer(sites, vm);
            for (int round = 0; round < REPEATS; round++) {
                for (int block = 0; block < CHANGED_BLOCKS; block++) {
                    shell.run(
                            "dd if=/dev/urandom of=/dev/vda bs=16k count=1 oflag=direct seek="
                                    + random.nextInt(4096, gib << 16));
                }
                results.add(transfer(sites, vm));
            }
        }
        return new Transfers(median(results, "lastBytes"), median(results, "lastMillis") / 1000);
    }

    private static double median(List<JsonNode> views, String field) {
        return views.stream()
                .mapToLong(view -> view.path(field).asLong())
                .sorted()
                .toArray()[views.size() / 2];
    }

    private static double measureTakeover(Sites sites, String vm) {
        var standby = sites.standby();
        standby.post("/api/v1/replications/%s/takeover".formatted(vm));
        var lastPoint = new AtomicReference<>(Instant.now());
        await(
                "the takeover of " + vm,
                () -> {
                    Optional.ofNullable(view(standby, vm).path("pointAt").stringValue(null))
                            .map(Instant::parse)
                            .filter(lastPoint.get()::isBefore)
                            .ifPresent(lastPoint::set);
                    return !standby.qemuProcesses(vm).isEmpty();
                });
        double seconds =
                Duration.between(lastPoint.get(), standby.qemuProcesses(vm).getFirst().startedAt())
                                .toMillis()
                        / 1000.0;
        standby.delete("/api/v1/replications/" + vm);
        standby.post("/api/v1/vms/%s/stop?kill=true".formatted(vm));
        return seconds;
    }

    /** Alternates between the two conditions, because this machine's speed drifts. */
    private void measureGuestCost(Sites sites) {
        var source = sites.source();
        var address = createVm(source, "twin", 32);
        source.post("/api/v1/vms/twin/protect?level=system");
        source.awaitLockstep("twin", TIMEOUT);
        transfer(sites, "twin");
        var during = new ArrayList<Double>();
        var quiet = new ArrayList<Double>();
        for (int round = 0; round < REPEATS; round++) {
            var startedAt = TimeMark.now();
            during.add(
                    Collections.max(
                            GuestDelays.during(address, APPEND_PORT, () -> transfer(sites, "twin"))
                                    .values()));
            long millis = startedAt.elapsed().toMillis();
            quiet.add(
                    Collections.max(
                            GuestDelays.during(
                                            address, APPEND_PORT, () -> Await.sleepMillis(millis))
                                    .values()));
        }
        addRow(
                "longest write in lockstep, with / without a transfer, ms",
                during.stream().sorted().toList().get(REPEATS / 2),
                quiet.stream().sorted().toList().get(REPEATS / 2));
        source.delete("/api/v1/vms/twin?force=true");
    }

    private void measureAges(Sites sites) throws IOException {
        var names =
                IntStream.rangeClosed(1, vmCount).mapToObj(number -> "writer" + number).toList();
        for (var name : names) {
            try (var shell = new GuestShell(createVm(sites.source(), name, 32))) {
                shell.run(
                        "(setsid sh -c 'while sleep 5; do dd if=/dev/urandom of=/dev/vda bs=64k count=1 oflag=direct seek=$((128 + RANDOM % 300)); done' &)");
            }
            replicate(sites, name, 60);
        }
        await(
                "the first copies",
                () ->
                        names.stream()
                                .allMatch(
                                        name -> view(sites.standby(), name).hasNonNull("pointAt")));
        var server = sites.source().serversRunning(names.getFirst()).getFirst();
        addRow(
                "oldest of %d standbys / interval, s".formatted(vmCount),
                oldestPoint(sites, names),
                60);
        sites.source().cutPower(server);
        addRow("the same, across a local failover, s", oldestPoint(sites, names), 60);
    }

    private static double oldestPoint(Sites sites, List<String> names) {
        long oldest = 0;
        for (var end = TimeMark.after(Duration.ofSeconds(130));
                !end.hasPassed() && Await.sleepMillis(1000); ) {
            for (var view : sites.standby().get("/api/v1/replications").orElseThrow()) {
                oldest =
                        Math.max(
                                oldest,
                                names.contains(view.path("name").asString())
                                        ? view.path("ageSeconds").asLong()
                                        : 0);
            }
        }
        return oldest;
    }
}
