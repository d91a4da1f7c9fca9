package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Runs {@code qemu-img bench} on each QEMU block graph in {@link DiskGraphs}, and holds the
 * results. The graphs are measured in turn over several rounds, so that other activity on the
 * machine affects all graphs about equally.
 *
 * @param notes the extent count and checksum throughput of each test file
 */
record DiskSpeed(List<Row> rows, List<String> notes) {
    private static final double TARGET_SECONDS_PER_RUN = 0.3;
    private static final int MIN_REQUESTS = 50;

    /**
     * Requests wrap around at the end of the disk. Their stride is a prime number of blocks, so
     * that each pass hits different blocks.
     */
    private static final String SCATTERED_4K_OPTIONS = "-s 4k -S " + 4096 * 40507;

    /** The reads must run first, because the writes fill the holes in the test file. */
    static final List<Workload> WORKLOADS =
            List.of(
                    new Workload("4K read QD1", SCATTERED_4K_OPTIONS + " -d 1"),
                    new Workload("4K read QD32", SCATTERED_4K_OPTIONS + " -d 32"),
                    new Workload("1M read", "-s 1M -d 4"),
                    new Workload("4K write QD1", SCATTERED_4K_OPTIONS + " -w -d 1"),
                    new Workload("4K write QD32", SCATTERED_4K_OPTIONS + " -w -d 32"),
                    new Workload(
                            "4K write+flush", SCATTERED_4K_OPTIONS + " -w -d 1 --flush-interval 1"),
                    new Workload("1M write", "-w -s 1M -d 4"));

    private static final Pattern TIMING_OUTPUT =
            Pattern.compile("completed in (\\S+) seconds.\\s+(\\S+) (\\S+)");

    record Workload(String name, String options) {}

    /**
     * The result for one workload.
     *
     * @param load the workload's name
     * @param ratio the IOPS relative to plain QEMU
     * @param cpuMicros the CPU time per request
     */
    record Cell(String load, double iops, double ratio, double cpuMicros) {}

    record Row(String file, String graph, List<Cell> cells) {}

    record Sample(int requests, double seconds, double cpuSeconds) {
        double iops() {
            return requests / Math.max(0.001, seconds);
        }
    }

    static DiskSpeed measure(Path directory, int roundCount, LabOptions.ProgressListener progress)
            throws IOException {
        var result = new DiskSpeed(new ArrayList<>(), new ArrayList<>());
        for (var fileKind : List.of("fresh", "fragmented")) {
            progress.report("writing three %s files".formatted(fileKind));
            try (var graphs = new DiskGraphs(directory, !fileKind.equals("fresh"))) {
                var extents =
                        Tool.run(
                                        LockstepTestbed.TIMEOUT,
                                        List.of(
                                                "/usr/sbin/filefrag",
                                                graphs.localDiskFile().toString()))
                                .output()
                                .replaceAll(".*: | found", "")
                                .strip();
                var rows =
                        graphs.imageArguments().keySet().stream()
                                .map(graph -> new Row(fileKind, graph, new ArrayList<>()))
                                .toList();
                for (var workload : WORKLOADS) {
                    progress.report(workload.name());
                    measureWorkload(graphs, workload, roundCount, rows);
                }
                result.rows.addAll(rows);
                double checksumRate = graphs.checksumMibPerSecond();
                result.notes.add(
                        String.format(
                                Locale.ROOT,
                                "%s file: %s; checksums at %.0f MiB/s",
                                fileKind,
                                extents,
                                checksumRate));
            }
        }
        return result;
    }

    /**
     * Measures the workload on each block graph, and adds the result to that graph's row. A run
     * with a single request measures the startup overhead, which is subtracted from the CPU time.
     */
    private static void measureWorkload(
            DiskGraphs graphs, Workload workload, int roundCount, List<Row> rows) {
        var imageArguments = List.copyOf(graphs.imageArguments().values());
        var overheadSamples =
                imageArguments.stream()
                        .map(imageArgument -> runBench(graphs, imageArgument, workload, 1))
                        .toList();
        var previousRound =
                imageArguments.stream()
                        .map(imageArgument ->
                                runBench(
                                        graphs,
                                        imageArgument,
                                        workload,
                                        workload.options().contains("1M")
                                                ? MIN_REQUESTS
                                                : 10 * MIN_REQUESTS))
                        .toList();
        var rounds = new ArrayList<List<Sample>>();
        while (rounds.size() < roundCount) {
            var round = new ArrayList<Sample>();
            for (int i = 0; i < imageArguments.size(); i++) {
                round.add(
                        runBench(
                                graphs,
                                imageArguments.get(i),
                                workload,
                                (int)
                                        Math.max(
                                                MIN_REQUESTS,
                                                previousRound.get(i).iops()
                                                        * TARGET_SECONDS_PER_RUN)));
            }
            rounds.add(round);
            previousRound = round;
        }
        IntStream.range(0, rows.size())
                .forEach(i ->
                        rows.get(i)
                                .cells()
                                .add(
                                        new Cell(
                                                workload.name(),
                                                median(rounds, round -> round.get(i).iops()),
                                                median(
                                                        rounds,
                                                        round ->
                                                                round.get(i).iops()
                                                                        / round.getFirst().iops()),
                                                median(
                                                        rounds,
                                                        round ->
                                                                1e6
                                                                        * (round.get(i).cpuSeconds()
                                                                                - overheadSamples
                                                                                        .get(i)
                                                                                        .cpuSeconds())
                                                                        / round.get(i)
                                                                                .requests()))));
    }

    /**
     * Returns the speed of mirrored writes with a warm change map, relative to none, by workload.
     */
    static Map<String, Double> measureChangeMap(Path directory, int roundCount) throws IOException {
        var ratios = new LinkedHashMap<String, Double>();
        try (var untracked = new DiskGraphs(directory, false);
                var tracked = new DiskGraphs(directory, false)) {
            untracked.deleteChangeMaps();
            for (var workload :
                    WORKLOADS.stream()
                            .filter(candidate -> candidate.name().contains("write"))
                            .toList()) {
                int requests =
                        (int)
                                Math.max(
                                        MIN_REQUESTS,
                                        runMirrored(tracked, workload, 10 * MIN_REQUESTS).iops()
                                                * TARGET_SECONDS_PER_RUN);
                var rounds =
                        Stream.generate(() ->
                                        List.of(
                                                runMirrored(tracked, workload, requests),
                                                runMirrored(untracked, workload, requests)))
                                .limit(roundCount)
                                .toList();
                ratios.put(
                        workload.name(),
                        median(rounds, round -> round.getFirst().iops() / round.getLast().iops()));
            }
        }
        return ratios;
    }

    private static Sample runMirrored(DiskGraphs graphs, Workload workload, int requests) {
        return runBench(graphs, graphs.mirroredImageArgument(), workload, requests);
    }

    private static double median(List<List<Sample>> rounds, ToDoubleFunction<List<Sample>> value) {
        return rounds.stream().mapToDouble(value).sorted().toArray()[rounds.size() / 2];
    }

    private static Sample runBench(
            DiskGraphs graphs, String imageArgument, Workload workload, int requests) {
        graphs.renewLease();
        double initialDaemonCpuSeconds = graphs.daemonCpuSeconds();
        var sample = runBench(graphs.commandPrefix(), imageArgument, workload, requests);
        return new Sample(
                requests,
                sample.seconds(),
                sample.cpuSeconds() + graphs.daemonCpuSeconds() - initialDaemonCpuSeconds);
    }

    /** Runs {@code qemu-img bench} once, through a wrapper command if one is given. */
    static Sample runBench(
            List<String> wrapper, String imageArgument, Workload workload, int requests) {
        var script = "TIMEFORMAT='%3U %3S'; time \"$0\" bench -t none --pattern 7 -c $1 $2 \"$3\"";
        var result =
                Tool.run(
                        LockstepTestbed.TIMEOUT,
                        Stream.concat(
                                        wrapper.stream(),
                                        Stream.of(
                                                "bash",
                                                "-c",
                                                script,
                                                DiskGraphs.programFromEnv("QEMU_IMG").toString(),
                                                Integer.toString(requests),
                                                workload.options(),
                                                imageArgument))
                                .toList());
        var times = TIMING_OUTPUT.matcher(result.output());
        if (!result.isSuccess() || !times.find()) {
            throw new LabException("qemu-img bench failed: " + result.errorMessage());
        }
        return new Sample(
                requests,
                Double.parseDouble(times.group(1)),
                Double.parseDouble(times.group(2)) + Double.parseDouble(times.group(3)));
    }

    String formatTable() {
        var header =
                Stream.concat(Stream.of("FILE", "PATH"), WORKLOADS.stream().map(Workload::name))
                        .toList();
        var lines =
                rows.stream()
                        .map(row ->
                                Stream.concat(
                                                Stream.of(row.file(), row.graph()),
                                                row.cells().stream()
                                                        .map(cell ->
                                                                ColumnFormatter.formatNumber(
                                                                                row.graph()
                                                                                                .equals(
                                                                                                        DiskGraphs
                                                                                                                .PLAIN_QEMU_LABEL)
                                                                                        ? cell
                                                                                                .iops()
                                                                                        : cell
                                                                                                .ratio())
                                                                        + " / "
                                                                        + Math.round(
                                                                                cell.cpuMicros())))
                                        .toList())
                        .toList();
        return "IOPS (absolute for plain QEMU, otherwise relative to plain QEMU) / CPU time per request over all processes, in microseconds\n"
                + ColumnFormatter.formatTable(2, header, lines)
                + "\n"
                + String.join("\n", notes);
    }
}
