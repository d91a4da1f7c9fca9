package dev.belay.bench;

import static java.util.stream.Collectors.joining;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.LinkFault;
import dev.belay.lab.TestVm;
import dev.belay.lab.TimedProgress;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Breaks the cluster link in use again and again, while a lockstep VM and a mirrored VM are
 * writing.
 */
@Command(
        name = "links",
        mixinStandardHelpOptions = true,
        description =
                "Measure how long TCP stalls when one of two cluster links fails, and the CPU cost of probing.")
final class LinkBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /**
     * Longer than the prober's history, and than every timeout that a fault could trigger except
     * the lease.
     */
    private static final int PHASE_MILLIS = 1500;

    private static final int GAP_TARGET_MILLIS = 300;
    private static final List<String> VMS = List.of("mirrored", "twin");

    private record Cut(LinkFault fault, Lab.Direction direction) {}

    private static final List<Cut> CUTS =
            Stream.concat(
                            Stream.of(LinkFault.values())
                                    .map(fault -> new Cut(fault, Lab.Direction.BOTH)),
                            Stream.of(new Cut(LinkFault.SILENT, Lab.Direction.IN)))
                    .toList();

    @Option(names = "--runs", description = "Number of faults. Default: 100")
    private int runs = 100;

    @Option(names = "--tunnel", description = "Encrypt cluster traffic.")
    private boolean isEncrypted;

    @Option(names = "--json", description = "Print the results as JSON.")
    private boolean json;

    private final TimedProgress progress = new TimedProgress(System.err);

    @Override
    public Integer call() throws IOException, InterruptedException, ExecutionException {
        try (var lab =
                Lab.up(
                        LabOptions.of("linkbench", 2, 1)
                                .withLinks(2)
                                .withEncryption(isEncrypted)
                                .withProgress(progress)
                                .boundToThisProcess())) {
            var mirrored = lab.createVm(TestVm.of(VMS.getFirst()).withDisk(TestVm.Disk.MIRRORED));
            var twin =
                    lab.createVm(
                            TestVm.of(VMS.getLast())
                                    .withDisk(TestVm.Disk.MIRRORED)
                                    .withLevel("SYSTEM"));
            lab.awaitLockstep(twin.name(), TIMEOUT);
            awaitSettledLeader(lab);
            try (var _ = new DiskWriteClient(mirrored.address());
                    var _ = new DiskWriteClient(twin.address());
                    var toServer = new TcpGapMeter(lab, "alpha", "bravo");
                    var toWitness = new TcpGapMeter(lab, "alpha", "witness")) {
                var metrics = measure(lab, toServer, toWitness);
                System.out.println(
                        json ? MetricFormatter.json(metrics) : MetricFormatter.table(metrics));
            }
        }
        return 0;
    }

    private List<Metric> measure(Lab lab, TcpGapMeter toServer, TcpGapMeter toWitness)
            throws InterruptedException {
        var baseline = new ArrayList<Double>();
        var gaps = new ArrayList<Double>();
        var cpuBefore = proberCpuTime(lab);
        var start = TimeMark.now();
        var roles = roles(lab);
        double disruptions = 0;
        for (int run = 0; run < runs; run++) {
            var cut = CUTS.get(run % CUTS.size());
            var node = lab.nodes().get(run % lab.nodes().size());
            var meter = node.equals("witness") ? toWitness : toServer;
            int link = lab.linkInUse("alpha", node.equals("witness") ? node : "bravo");
            var _ = meter.takeLongestMillis();
            lab.cutLink(node, link, cut.fault(), cut.direction());
            Thread.sleep(PHASE_MILLIS);
            gaps.add(meter.takeLongestMillis());
            lab.healLink(node, link);
            Thread.sleep(PHASE_MILLIS);
            baseline.add(meter.takeLongestMillis());
            var newRoles = roles(lab);
            progress.report(
                    "fault %d: link %d on %s, %s %s: %.0f ms%s"
                            .formatted(
                                    run + 1,
                                    link,
                                    node,
                                    cut.fault(),
                                    cut.direction(),
                                    gaps.getLast(),
                                    newRoles.equals(roles) ? "" : "; DISRUPTED: " + newRoles));
            if (!newRoles.equals(roles)) {
                disruptions++;
                lab.awaitLockstep(VMS.getLast(), TIMEOUT);
                awaitSettledLeader(lab);
                roles = roles(lab);
            }
            awaitBothLinks(lab);
        }
        double cpuPercent =
                100.0 * proberCpuTime(lab).minus(cpuBefore).toMillis() / start.elapsed().toMillis();
        return List.of(
                Metric.of("longest TCP gap during a fault", "ms", gaps)
                        .withP99Target(OptionalDouble.of(GAP_TARGET_MILLIS)),
                Metric.of("... baseline: between faults", "ms", baseline),
                Metric.of(
                        "gaps of %d ms or more".formatted(GAP_TARGET_MILLIS),
                        "",
                        List.of(
                                (double)
                                        gaps.stream()
                                                .filter(gap -> gap >= GAP_TARGET_MILLIS)
                                                .count()),
                        runs / 100.0),
                Metric.of(
                        "faults that caused a failover, resync or election",
                        "",
                        List.of(disruptions),
                        0),
                Metric.of("CPU usage of one prober", "%", List.of(cpuPercent), 2));
    }

    /** The next fault must not hit the only working link. */
    private static void awaitBothLinks(Lab lab) {
        if (!Await.until(
                TIMEOUT,
                250,
                () ->
                        !lab.get("/api/v1/cluster/links")
                                .orElseThrow()
                                .findValuesAsString("state")
                                .contains("DOWN"))) {
            throw new LabException("a repaired link stays down");
        }
    }

    private static List<String> roles(Lab lab) {
        var vms =
                lab.get("/api/v1/vms")
                        .orElseThrow()
                        .valueStream()
                        .map(vm ->
                                Stream.of("name", "state", "epoch", "secondary")
                                        .map(field -> vm.path(field).asString())
                                        .collect(joining(" ")));
        return Stream.concat(vms, Stream.of("term " + lab.raftTerm("witness"))).toList();
    }

    private static Duration proberCpuTime(Lab lab) {
        return lab.processIds("alpha").stream()
                .flatMap(pid -> ProcessHandle.of(pid).stream())
                .map(ProcessHandle::info)
                .filter(info -> info.command().orElse("").endsWith("belay-links"))
                .findFirst()
                .flatMap(ProcessHandle.Info::totalCpuDuration)
                .orElseThrow();
    }

    /** Leadership moves to the witness by itself, which must not count as an election. */
    private static void awaitSettledLeader(Lab lab) {
        if (!Await.until(
                TIMEOUT,
                250,
                () ->
                        lab.get("/api/v1/health/ready")
                                .orElseThrow()
                                .path("journalLeader")
                                .asString()
                                .equals("witness"))) {
            throw new IllegalStateException("the witness did not become the Raft leader");
        }
    }
}
