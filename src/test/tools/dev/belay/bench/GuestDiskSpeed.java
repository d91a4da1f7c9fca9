package dev.belay.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.os.Tool;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Measures the block graphs of {@link DiskGraphs} from inside one emulated guest, which has a disk
 * for each. They are measured in random order in each round, so that other activity affects all
 * about equally.
 */
final class GuestDiskSpeed implements AutoCloseable {

    private static final int MILLIS_PER_RUN = 500;
    private static final Pattern RESULT =
            Pattern.compile("([0-9.]+) requests per second|diskload failed");

    /**
     * The options are those of the guest's {@code diskload}, for each of {@link
     * DiskSpeed#WORKLOADS}.
     */
    private static final List<String> LOADS =
            List.of(
                    "read 4096 1",
                    "read 4096 32",
                    "read 1048576 4",
                    "write 4096 1",
                    "write 4096 32",
                    "flush 4096 1",
                    "write 1048576 4");

    /**
     * The median of a graph's speed, and of its ratios to plain QEMU and to a mirror without the
     * ring in the same round.
     */
    record Cell(String load, double iops, double ratio, double ratioToNbd) {}

    record Row(String graph, List<Cell> cells) {}

    private final Process qemu;
    private final Writer keyboard;
    private final BufferedReader screen;

    private GuestDiskSpeed(DiskGraphs graphs) throws IOException {
        var command = new ArrayList<>(graphs.commandPrefix());
        command.add(DiskGraphs.programFromEnv("QEMU").toString());
        command.addAll(
                List.of(
                        "-accel tcg -m 256 -nodefaults -display none -no-reboot -serial stdio"
                                .split(" ", -1)));
        command.addAll(
                List.of(
                        "-kernel",
                        System.getenv("BELAY_GUEST_KERNEL"),
                        "-initrd",
                        System.getenv("BELAY_GUEST_INITRD"),
                        "-append",
                        TestVm.KERNEL_OPTIONS + " rdinit=/bin/sh"));
        for (var image : graphs.imageArguments().values()) {
            command.addAll(
                    List.of("-drive", "if=virtio,cache=none,file=" + image.replace(",", ",,")));
        }
        qemu =
                Tool.of(command)
                        .withRedirects(Redirect.PIPE, Redirect.PIPE, Redirect.INHERIT)
                        .spawn();
        keyboard = qemu.outputWriter(ISO_8859_1);
        screen = qemu.inputReader(ISO_8859_1);
    }

    static List<Row> measure(Path directory, int roundCount, LabOptions.ProgressListener progress)
            throws IOException {
        progress.report("writing three files, and booting a guest on them");
        try (var graphs = new DiskGraphs(directory, false);
                var guest = new GuestDiskSpeed(graphs)) {
            guest.awaitLine(Pattern.compile("job control"));
            guest.type(
                    "export PATH=/bin; mount -t proc none /proc; mount -t sysfs none /sys; mount -t devtmpfs none /dev; guestd drive");
            var rows =
                    graphs.imageArguments().keySet().stream()
                            .map(graph -> new Row(graph, new ArrayList<>()))
                            .toList();
            int nbd = List.copyOf(graphs.imageArguments().keySet()).indexOf(DiskGraphs.NBD_LABEL);
            for (int load = 0; load < LOADS.size(); load++) {
                var name = DiskSpeed.WORKLOADS.get(load).name();
                progress.report(name);
                var rounds = new ArrayList<double[]>();
                while (rounds.size() < roundCount) {
                    graphs.renewLease();
                    rounds.add(
                            guest.measureRound(
                                    LOADS.get(load), rows.size(), new Random(rounds.size())));
                }
                for (int disk : IntStream.range(0, rows.size()).toArray()) {
                    rows.get(disk)
                            .cells()
                            .add(
                                    new Cell(
                                            name,
                                            Metric.median(
                                                    rounds.stream()
                                                            .map(round -> round[disk])
                                                            .toList()),
                                            Metric.median(
                                                    rounds.stream()
                                                            .map(round -> round[disk] / round[0])
                                                            .toList()),
                                            Metric.median(
                                                    rounds.stream()
                                                            .map(round -> round[disk] / round[nbd])
                                                            .toList())));
                }
            }
            return rows;
        }
    }

    private double[] measureRound(String load, int diskCount, Random random) throws IOException {
        var disks = new ArrayList<>(IntStream.range(0, diskCount).boxed().toList());
        Collections.shuffle(disks, random);
        var speeds = new double[diskCount];
        for (int disk : disks) {
            // The quotes keep the command's echo from looking like its failure.
            type(
                    "diskload /dev/vd%c %s %d || echo diskload 'failed'"
                            .formatted('a' + disk, load, MILLIS_PER_RUN));
            var speed = awaitLine(RESULT).group(1);
            if (speed == null) {
                throw new LabException("diskload failed in the guest: " + load);
            }
            speeds[disk] = Double.parseDouble(speed);
        }
        return speeds;
    }

    private void type(String line) throws IOException {
        keyboard.write(line + "\n");
        keyboard.flush();
    }

    private MatchResult awaitLine(Pattern pattern) throws IOException {
        var deadline =
                CompletableFuture.runAsync(
                        this::close, CompletableFuture.delayedExecutor(1, TimeUnit.MINUTES));
        for (var line = screen.readLine(); line != null; line = screen.readLine()) {
            var match = pattern.matcher(line);
            if (match.find()) {
                deadline.cancel(false);
                return match;
            }
        }
        throw new LabException("the guest exited or stopped responding");
    }

    static String formatTable(List<Row> rows) {
        return "In a guest: IOPS / ratio to plain QEMU / ratio to a mirror without the ring\n"
                + ColumnFormatter.formatTable(
                        1,
                        Stream.concat(
                                        Stream.of("PATH"),
                                        DiskSpeed.WORKLOADS.stream().map(DiskSpeed.Workload::name))
                                .toList(),
                        rows.stream()
                                .map(row ->
                                        Stream.concat(
                                                        Stream.of(row.graph()),
                                                        row.cells().stream()
                                                                .map(cell ->
                                                                        Math.round(cell.iops())
                                                                                + " / "
                                                                                + ColumnFormatter
                                                                                        .formatNumber(
                                                                                                cell
                                                                                                        .ratio())
                                                                                + " / "
                                                                                + ColumnFormatter
                                                                                        .formatNumber(
                                                                                                cell
                                                                                                        .ratioToNbd())))
                                                .toList())
                                .toList());
    }

    @Override
    public void close() {
        qemu.destroyForcibly();
    }
}
