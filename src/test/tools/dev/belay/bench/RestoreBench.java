package dev.belay.bench;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.Checksum;
import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.DurableFile;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code belay bench restore}. */
@Command(
        name = "restore",
        mixinStandardHelpOptions = true,
        description =
                "Compare vm restore --wait with qemu-img convert, and an incremental backup with a full one. Needs twice the disk's size in free space.")
final class RestoreBench implements Callable<Integer> {
    private static final Duration LIMIT = Duration.ofHours(1);
    private static final int PAGE = 4096;

    @Option(names = "--gib", description = "Size of the disk, which is full of data. Default: 20")
    private int gib = 20;

    @Option(names = "--runs", description = "Default: 1")
    private int runs = 1;

    @Override
    public Integer call() throws IOException {
        try (var lab = Lab.up(LabOptions.of("restorebench", 2, 1).boundToThisProcess())) {
            var legs = lab.disks(lab.servers().getFirst()).resolve("legs");
            var target = Files.createDirectories(lab.sharedFolder().resolve("backups"));
            // A mirror would share this machine's disk.
            belay(lab, "server", "maintenance", lab.servers().getLast());
            var spec =
                    Files.writeString(
                            lab.sharedFolder().resolve("source.yaml"),
                            "{name: source, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: %d}]}"
                                    .formatted(gib * 1024));
            belay(lab, "vm", "create", "-f", spec.toString(), "--wait");
            belay(lab, "vm", "stop", "source", "--kill", "--wait");
            var disk = legs.resolve("source/root.raw");
            System.err.println("backing up 1 GiB of data");
            fill(disk);
            Runnable backUp = () -> belay(lab, "vm", "backup", "source", "--to", target.toString());
            double full = ImportBench.seconds(backUp);
            var backup = BackupDirectory.in(target).getFirst().path();
            double increment = ImportBench.seconds(backUp);
            System.out.printf(
                    "1 GiB of data: full backup: %s s, increment without changes: %s s%n",
                    Columns.number(full), Columns.number(increment));
            System.err.printf("filling the backup with %d GiB%n", gib);
            inflate(backup, disk);
            Files.delete(disk);
            var rows = new ArrayList<List<String>>();
            for (int run = 1; run <= runs; run++) {
                rows.add(compare(lab, backup, legs, run));
            }
            System.out.println(
                    Columns.text(0, List.of("run", "qemu-img s", "restore s", "ratio"), rows));
        }
        return 0;
    }

    private static List<String> compare(Lab lab, Path backup, Path legs, int run)
            throws IOException {
        var image = backup.resolve("root.qcow2");
        var copy = legs.resolveSibling("baseline.raw");
        evict(image);
        // A restore is durable when it ends, so the baseline is flushed, too.
        double baseline =
                ImportBench.seconds(() ->
                        ImportBench.img(
                                "convert",
                                "-t",
                                "writeback",
                                "-O",
                                "raw",
                                image.toString(),
                                copy.toString()));
        Files.delete(copy);
        var name = "copy" + run;
        evict(image);
        double restore =
                ImportBench.seconds(() ->
                        belay(lab, "vm", "restore", backup.toString(), "--as", name, "--wait"));
        belay(lab, "vm", "stop", name, "--kill", "--wait");
        Files.delete(legs.resolve(name + "/root.raw"));
        return Stream.of((double) run, baseline, restore, restore / baseline)
                .map(Columns::number)
                .toList();
    }

    /**
     * Repeats the disk's first GiB in the backup, which is quicker than a real one of that size.
     */
    private void inflate(Path backup, Path disk) throws IOException {
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.setLength(1 << 30);
        }
        var image = backup.resolve("root.qcow2");
        var words =
                new ArrayList<>(
                        List.of(
                                "convert",
                                "-W",
                                "-c",
                                "-o",
                                "compression_type=zstd",
                                "-f",
                                "raw",
                                "-O",
                                "qcow2"));
        words.addAll(Collections.nCopies(gib, disk.toString()));
        words.add(image.toString());
        ImportBench.img(words.toArray(String[]::new));
        DurableFile.force(image);
        var json = Mappers.PLAIN;
        var file = backup.resolve("backup.json").toFile();
        var manifest = json.readTree(file);
        manifest.withObjectProperty("files").putPOJO("root.qcow2", Checksum.of(image, _ -> {}));
        json.writeValue(file, manifest);
    }

    /** Writes 1 GiB of data that compresses to half its size. */
    private static void fill(Path disk) throws IOException {
        var block = new byte[64 << 20];
        new Random(1).nextBytes(block);
        for (int page = 0; page < block.length; page += PAGE) {
            Arrays.fill(block, page, page + PAGE / 2, (byte) 'x');
        }
        try (var out = new RandomAccessFile(disk.toFile(), "rw")) {
            for (int k = 0; k < 16; k++) {
                out.write(block);
            }
        }
    }

    /** Removes a file from the page cache. */
    private static void evict(Path file) {
        run(List.of("dd", "if=" + file, "iflag=nocache", "count=0"));
    }

    private static void belay(Lab lab, String... words) {
        var command =
                new ArrayList<>(
                        List.of(
                                "env",
                                "BELAY_BUILT=yes",
                                System.getProperty("belay.root") + "/belay"));
        command.addAll(List.of(words));
        command.addAll(List.of("--lab", lab.name()));
        run(command);
    }

    private static void run(List<String> command) {
        var result = Tool.run(LIMIT, command);
        if (!result.ok()) {
            throw new LabException(String.join(" ", command) + " failed: " + result.complaint());
        }
    }
}
