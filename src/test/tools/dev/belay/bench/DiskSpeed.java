package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Runs {@code qemu-img bench} on each block graph, in interleaved rounds.
 *
 * @param notes facts about each file
 */
record DiskSpeed(List<Row> rows, List<String> notes) {
    private static final double SECONDS = 0.3;
    private static final int FEWEST = 50;

    /** The step is a prime number of blocks, which visits the whole disk. */
    private static final String SCATTERED = "-s 4k -S " + 4096 * 40507;

    /** Reads come first, because writes fill the holes. */
    private static final List<Load> LOADS =
            List.of(
                    new Load("4K read QD1", SCATTERED + " -d 1"),
                    new Load("4K read QD32", SCATTERED + " -d 32"),
                    new Load("1M read", "-s 1M -d 4"),
                    new Load("4K write QD1", SCATTERED + " -w -d 1"),
                    new Load("4K write QD32", SCATTERED + " -w -d 32"),
                    new Load("4K write+flush", SCATTERED + " -w -d 1 --flush-interval 1"),
                    new Load("1M write", "-w -s 1M -d 4"));

    private static final Pattern TIMES =
            Pattern.compile("completed in (\\S+) seconds.\\s+(\\S+) (\\S+)");

    record Load(String name, String options) {}

    record Cell(String load, double iops, double ratio, double cpuMicros) {}

    record Row(String file, String graph, List<Cell> cells) {}

    private record Sample(int requests, double seconds, double cpuSeconds) {
        double iops() {
            return requests / Math.max(0.001, seconds);
        }
    }

    static DiskSpeed measure(Path directory, int runs, LabOptions.Progress progress)
            throws IOException {
        var result = new DiskSpeed(new ArrayList<>(), new ArrayList<>());
        for (var file : List.of("fresh", "fragmented")) {
            progress.say("writing two %s files".formatted(file));
            try (var graphs = new DiskGraphs(directory, !file.equals("fresh"))) {
                var extents =
                        Tool.run(
                                        PairStage.PATIENCE,
                                        List.of("/usr/sbin/filefrag", graphs.file().toString()))
                                .output()
                                .replaceAll(".*: | found", "")
                                .strip();
                var rows =
                        graphs.images().keySet().stream()
                                .map(graph -> new Row(file, graph, new ArrayList<>()))
                                .toList();
                for (var load : LOADS) {
                    progress.say(load.name());
                    measure(graphs, load, runs, rows);
                }
                result.rows.addAll(rows);
                double md5 = graphs.checksumMibPerSecond(false);
                double fast = graphs.checksumMibPerSecond(true);
                result.notes.add(
                        String.format(
                                Locale.ROOT,
                                "%s file: %s; checksums at %.0f MiB/s, %.1f times as fast as sequential MD5",
                                file,
                                extents,
                                fast,
                                fast / md5));
            }
        }
        return result;
    }

    private static void measure(DiskGraphs graphs, Load load, int runs, List<Row> rows) {
        var images = List.copyOf(graphs.images().values());
        var startup = images.stream().map(image -> run(graphs, image, load, 1)).toList();
        var last =
                images.stream()
                        .map(image ->
                                run(
                                        graphs,
                                        image,
                                        load,
                                        load.options().contains("1M") ? FEWEST : 10 * FEWEST))
                        .toList();
        var rounds = new ArrayList<List<Sample>>();
        while (rounds.size() < runs) {
            var round = new ArrayList<Sample>();
            for (int k = 0; k < images.size(); k++) {
                round.add(
                        run(
                                graphs,
                                images.get(k),
                                load,
                                (int) Math.max(FEWEST, last.get(k).iops() * SECONDS)));
            }
            rounds.add(round);
            last = round;
        }
        IntStream.range(0, rows.size())
                .forEach(k ->
                        rows.get(k)
                                .cells()
                                .add(
                                        new Cell(
                                                load.name(),
                                                median(rounds, round -> round.get(k).iops()),
                                                median(
                                                        rounds,
                                                        round ->
                                                                round.get(k).iops()
                                                                        / round.getFirst().iops()),
                                                median(
                                                        rounds,
                                                        round ->
                                                                1e6
                                                                        * (round.get(k).cpuSeconds()
                                                                                - startup.get(k)
                                                                                        .cpuSeconds())
                                                                        / round.get(k)
                                                                                .requests()))));
    }

    private static double median(List<List<Sample>> rounds, ToDoubleFunction<List<Sample>> value) {
        return rounds.stream().mapToDouble(value).sorted().toArray()[rounds.size() / 2];
    }

    private static Sample run(DiskGraphs graphs, String image, Load load, int requests) {
        graphs.renewLease();
        double before = graphs.daemonCpuSeconds();
        var script = "TIMEFORMAT='%3U %3S'; time \"$0\" bench -t none --pattern 7 -c $1 $2 \"$3\"";
        var result =
                Tool.run(
                        PairStage.PATIENCE,
                        List.of(
                                "bash",
                                "-c",
                                script,
                                DiskGraphs.program("QEMU_IMG").toString(),
                                Integer.toString(requests),
                                load.options(),
                                image));
        var times = TIMES.matcher(result.output());
        if (!result.ok() || !times.find()) {
            throw new LabException("qemu-img bench failed: " + result.complaint());
        }
        return new Sample(
                requests,
                Double.parseDouble(times.group(1)),
                Double.parseDouble(times.group(2))
                        + Double.parseDouble(times.group(3))
                        + graphs.daemonCpuSeconds()
                        - before);
    }

    String table() {
        var head =
                Stream.concat(Stream.of("FILE", "PATH"), LOADS.stream().map(Load::name)).toList();
        var lines =
                rows.stream()
                        .map(row ->
                                Stream.concat(
                                                Stream.of(row.file(), row.graph()),
                                                row.cells().stream()
                                                        .map(cell ->
                                                                Columns.number(
                                                                                row.graph()
                                                                                                .equals(
                                                                                                        DiskGraphs
                                                                                                                .PLAIN)
                                                                                        ? cell
                                                                                                .iops()
                                                                                        : cell
                                                                                                .ratio())
                                                                        + " / "
                                                                        + Math.round(
                                                                                cell.cpuMicros())))
                                        .toList())
                        .toList();
        return "IOPS of plain QEMU, or the ratio to it / CPU time per request over all processes, in microseconds\n"
                + Columns.text(2, head, lines)
                + "\n"
                + String.join("\n", notes);
    }
}
