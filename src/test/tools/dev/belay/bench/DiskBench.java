package dev.belay.bench;

import dev.belay.input.Mappers;
import dev.belay.lab.TimedProgress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The command {@code belay bench disk}, which measures disk I/O and the cost of bringing a disk's
 * mirror up to date.
 */
@Command(
        name = "disk",
        mixinStandardHelpOptions = true,
        description = {
            "Measure disk I/O compared with plain QEMU, also in a guest, the cost of the change map, the time until a VM is protected again after a power cut or restart, a guest's disk speed during a scheduled comparison, backups and snapshots of an idle VM, the initial sync of a sparse disk, and the node's heap usage during 50 resyncs.",
            "Takes about 30 minutes. Needs xfsprogs, and twice as much free disk space as the largest --gib value. Run it on an idle machine."
        })
final class DiskBench implements Callable<Integer> {
    private static final int MAX_GIB = 50;

    @Option(
            names = "--runs",
            paramLabel = "N",
            defaultValue = "3",
            description =
                    "Number of times to run each measurement of io, guest, map, start and compare (default: ${DEFAULT-VALUE}).")
    private int runs;

    @Option(
            names = "--dir",
            paramLabel = "DIRECTORY",
            defaultValue = "/var/tmp",
            description = "Where to measure I/O. Needs 3 GiB (default: ${DEFAULT-VALUE}).")
    private Path directory = Path.of("");

    @Option(
            names = "--gib",
            paramLabel = "N",
            split = ",",
            defaultValue = "2,20",
            description =
                    "GiB of data on the VM's disk in each power-cut or start test (default: ${DEFAULT-VALUE}).")
    private List<Integer> sizesGib = List.of();

    @Option(
            names = "--only",
            paramLabel = "io|guest|map|resync|start|compare|reflink|holes|heap",
            description = "Run only this part.")
    private String selectedPart = "";

    @Option(names = "--json", description = "Print the results as JSON.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() throws IOException {
        require(runs >= 1, "--runs must be at least 1");
        require(
                sizesGib.stream().allMatch(size -> size >= 1 && size <= MAX_GIB),
                "--gib must be from 1 to " + MAX_GIB);
        require(
                selectedPart.matches("|io|guest|map|resync|start|compare|reflink|holes|heap"),
                "--only must be io, guest, map, resync, start, compare, reflink, holes or heap");
        require(Files.isDirectory(directory), "--dir must be an existing directory");
        // Disable logging, because log lines would be mixed into the JSON on standard output.
        System.setProperty("belay.log.level", "OFF");
        var progress = new TimedProgress(System.err);
        var out = spec.commandLine().getOut();
        var results = new LinkedHashMap<String, Object>();
        if (isSelected("io")) {
            var speed = DiskSpeed.measure(directory, runs, progress);
            results.put("io", speed);
            out.print(json ? "" : speed.formatTable() + "\n\n");
            out.flush();
        }
        if (isSelected("guest")) {
            var rows = GuestDiskSpeed.measure(directory, runs, progress);
            results.put("guest", rows);
            out.print(json ? "" : GuestDiskSpeed.formatTable(rows) + "\n\n");
            out.flush();
        }
        if (isSelected("map")) {
            var ratios = DiskSpeed.measureChangeMap(directory, runs);
            results.put("map", ratios);
            ratios.forEach((workload, ratio) ->
                    out.print(
                            json
                                    ? ""
                                    : "%s with a change map: %.2f of the speed without%n"
                                            .formatted(workload, ratio)));
        }
        var operations = new ArrayList<OperationTime>();
        if (isSelected("resync")) {
            var resyncTimes =
                    ResyncTime.measure(
                            sizesGib,
                            progress,
                            (testbed, gib) ->
                                    operations.addAll(OperationTime.measure(testbed, gib)));
            results.put("resync", resyncTimes);
            out.print(json ? "" : ResyncTime.formatTable(resyncTimes) + "\n\n");
        }
        if (isSelected("start")) {
            for (int gib : sizesGib) {
                progress.report("starting a VM with %d GiB of data %d times".formatted(gib, runs));
                operations.add(OperationTime.measureStart(gib, runs));
            }
        }
        if (isSelected("reflink")) {
            operations.addAll(OperationTime.measureOnXfs(Collections.max(sizesGib)));
        }
        if (!operations.isEmpty()) {
            results.put("operations", operations);
            out.print(json ? "" : OperationTime.formatTable(operations) + "\n\n");
        }
        if (isSelected("compare")) {
            var speeds = ComparisonCost.measure(runs, progress);
            results.put("compare", speeds);
            out.print(json ? "" : ComparisonCost.formatTable(speeds) + "\n\n");
        }
        if (isSelected("holes")) {
            var initialSync = InitialSyncTime.measure(progress);
            results.put("holes", initialSync);
            out.print(json ? "" : initialSync.formatTable() + "\n\n");
        }
        if (isSelected("heap")) {
            var heapSamples = ResyncHeapUsage.measure(progress);
            results.put("heap", heapSamples);
            out.print(json ? "" : ResyncHeapUsage.formatTable(heapSamples));
        }
        out.println(json ? Mappers.PLAIN.writeValueAsString(results) : "");
        out.flush();
        return 0;
    }

    private boolean isSelected(String part) {
        return selectedPart.isEmpty() || selectedPart.equals(part);
    }

    private void require(boolean condition, String message) {
        if (!condition) {
            throw new ParameterException(spec.commandLine(), message);
        }
    }
}
