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

/** The command {@code belay bench restore}, which measures backup and restore times. */
@Command(
        name = "restore",
        mixinStandardHelpOptions = true,
        description =
                "Compare vm restore --wait with qemu-img convert, and an incremental backup with a full one. Needs twice the disk's size in free space.")
final class RestoreBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofHours(1);
    private static final int PAGE_BYTES = 4096;

    @Option(
            names = "--gib",
            description = "Size of the test disk in GiB, all filled with data. Default: 20")
    private int gib = 20;

    @Option(names = "--runs", description = "Number of restores to measure. Default: 1")
    private int runs = 1;

    @Option(
            names = "--files",
            description =
                    "Instead, compare the first listing of belay vm files with that from a backup of 2 GiB")
    private boolean listsFiles;

    @Option(
            names = "--proofs",
            description =
                    "Instead, measure restore tests, freezes, large directories and downloads on a small guest")
    private boolean measuresProofs;

    @Override
    public Integer call() throws IOException {
        try (var lab = Lab.up(LabOptions.of("restorebench", 2, 1).boundToThisProcess())) {
            if (measuresProofs) {
                new BackupProofBench(lab).run();
                return 0;
            }
            var diskCopyDirectory = lab.disksDirectory(lab.servers().getFirst()).resolve("legs");
            var backupRoot = Files.createDirectories(lab.sharedDirectory().resolve("backups"));
            // Take the second server out of service, because mirroring to it would compete for the
            // same physical disk.
            runBelay(lab, "server", "maintenance", lab.servers().getLast());
            if (listsFiles) {
                new FileListingBench(lab, gib, runs).run();
                return 0;
            }
            var disk = createStoppedVm(lab, "source", gib);
            System.err.println("backing up 1 GiB of data");
            writeHalfCompressible(disk, 1);
            Runnable runBackup =
                    () -> runBelay(lab, "vm", "backup", "source", "--to", backupRoot.toString());
            double fullSeconds = ImportBench.measureSeconds(runBackup);
            var backup = BackupDirectory.listIn(backupRoot).getFirst().path();
            double incrementalSeconds = ImportBench.measureSeconds(runBackup);
            System.out.printf(
                    "1 GiB of data: full backup: %s s, increment without changes: %s s%n",
                    ColumnFormatter.formatNumber(fullSeconds),
                    ColumnFormatter.formatNumber(incrementalSeconds));
            System.err.printf("filling the backup with %d GiB%n", gib);
            enlargeBackup(backup, disk);
            Files.delete(disk);
            var rows = new ArrayList<List<String>>();
            for (int run = 1; run <= runs; run++) {
                rows.add(compareRestoreWithQemuImg(lab, backup, diskCopyDirectory, run));
            }
            System.out.println(
                    ColumnFormatter.formatTable(
                            0, List.of("run", "qemu-img s", "restore s", "ratio"), rows));
        }
        return 0;
    }

    private static List<String> compareRestoreWithQemuImg(
            Lab lab, Path backup, Path diskCopyDirectory, int run) throws IOException {
        var image = backup.resolve("root.qcow2");
        var qemuImgOutput = diskCopyDirectory.resolveSibling("baseline.raw");
        evictFromPageCache(image);
        // Use a cache mode that flushes at the end, because a restore also flushes its data.
        double qemuImgSeconds =
                ImportBench.measureSeconds(() ->
                        ImportBench.runQemuImg(
                                "convert",
                                "-t",
                                "writeback",
                                "-O",
                                "raw",
                                image.toString(),
                                qemuImgOutput.toString()));
        Files.delete(qemuImgOutput);
        var name = "copy" + run;
        evictFromPageCache(image);
        double restoreSeconds =
                ImportBench.measureSeconds(() ->
                        runBelay(lab, "vm", "restore", backup.toString(), "--as", name, "--wait"));
        runBelay(lab, "vm", "stop", name, "--kill", "--wait");
        Files.delete(diskCopyDirectory.resolve(name + "/root.raw"));
        return Stream.of(
                        (double) run,
                        qemuImgSeconds,
                        restoreSeconds,
                        restoreSeconds / qemuImgSeconds)
                .map(ColumnFormatter::formatNumber)
                .toList();
    }

    /**
     * Replaces the backup's image with repeated copies of the disk's first GiB. This is faster than
     * filling the whole disk and backing it up.
     */
    private void enlargeBackup(Path backup, Path disk) throws IOException {
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.setLength(1 << 30);
        }
        var image = backup.resolve("root.qcow2");
        var args =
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
        args.addAll(Collections.nCopies(gib, disk.toString()));
        args.add(image.toString());
        ImportBench.runQemuImg(args.toArray(String[]::new));
        DurableFile.force(image);
        var mapper = Mappers.PLAIN;
        var file = backup.resolve("backup.json").toFile();
        var manifest = mapper.readTree(file);
        manifest.withObjectProperty("files").putPOJO("root.qcow2", Checksum.of(image, _ -> {}));
        mapper.writeValue(file, manifest);
    }

    /** Returns the file of its disk. */
    static Path createStoppedVm(Lab lab, String name, int gib) throws IOException {
        var specFile =
                Files.writeString(
                        lab.sharedDirectory().resolve(name + ".yaml"),
                        "{name: %s, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: %d}]}"
                                .formatted(name, gib * 1024));
        runBelay(lab, "vm", "create", "-f", specFile.toString(), "--wait");
        runBelay(lab, "vm", "stop", name, "--kill", "--wait");
        return lab.disksDirectory(lab.servers().getFirst()).resolve("legs/" + name + "/root.raw");
    }

    static void writeHalfCompressible(Path disk, int gib) throws IOException {
        var block = new byte[64 << 20];
        new Random(1).nextBytes(block);
        for (int pageOffset = 0; pageOffset < block.length; pageOffset += PAGE_BYTES) {
            Arrays.fill(block, pageOffset, pageOffset + PAGE_BYTES / 2, (byte) 'x');
        }
        try (var out = new RandomAccessFile(disk.toFile(), "rw")) {
            for (int k = 0; k < 16 * gib; k++) {
                out.write(block);
            }
        }
    }

    static void evictFromPageCache(Path file) {
        runCommand(List.of("dd", "if=" + file, "iflag=nocache", "count=0"));
    }

    static void runBelay(Lab lab, String... args) {
        var command =
                new ArrayList<>(
                        List.of(
                                "env",
                                "BELAY_BUILT=yes",
                                System.getProperty("belay.root") + "/belay"));
        command.addAll(List.of(args));
        command.addAll(List.of("--lab", lab.name()));
        runCommand(command);
    }

    static void runCommand(List<String> command) {
        var result = Tool.run(TIMEOUT, command);
        if (!result.isSuccess()) {
            throw new LabException(String.join(" ", command) + " failed: " + result.errorMessage());
        }
    }
}
