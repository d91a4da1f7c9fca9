package dev.belay.bench;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Measures how long the first directory listing from a backup takes, for a small and a large disk.
 */
record FileListingBench(Lab lab, int largeGib, int runs) {
    private static final int SMALL_GIB = 2;
    private static final int FILES = 1000;

    void run() throws IOException {
        var content = Files.createDirectories(lab.sharedDirectory().resolve("content"));
        for (int number = 0; number < FILES; number++) {
            Files.writeString(content.resolve("file-" + number), "text");
        }
        var backups = Files.createDirectories(lab.sharedDirectory().resolve("backups"));
        createVm("small", SMALL_GIB, content);
        createVm("large", largeGib, content);
        var rows = new ArrayList<List<String>>();
        for (int run = 1; run <= runs; run++) {
            // A new backup is not open yet.
            Stream.of("small", "large")
                    .forEach(vm ->
                            RestoreBench.runBelay(
                                    lab, "vm", "backup", vm, "--to", backups.toString()));
            try (var files = Files.walk(backups)) {
                files.filter(Files::isRegularFile).forEach(RestoreBench::evictFromPageCache);
            }
            double small = measureListing("small");
            double large = measureListing("large");
            rows.add(
                    Stream.of((double) run, small, large, large / small)
                            .map(ColumnFormatter::formatNumber)
                            .toList());
        }
        System.out.println(
                ColumnFormatter.formatTable(
                        0,
                        List.of("run", SMALL_GIB + " GiB s", largeGib + " GiB s", "ratio"),
                        rows));
    }

    private double measureListing(String vm) {
        return ImportBench.measureSeconds(
                () -> RestoreBench.runBelay(lab, "vm", "files", vm, "/root"));
    }

    /** The file system is made on top of data, so that the backup is as large as the disk. */
    private void createVm(String name, int gib, Path content) throws IOException {
        System.err.printf("filling a disk of %d GiB%n", gib);
        var disk = RestoreBench.createStoppedVm(lab, name, gib);
        RestoreBench.writeHalfCompressible(disk, gib);
        RestoreBench.runCommand(
                List.of(
                        "mke2fs",
                        "-q",
                        "-F",
                        "-t",
                        "ext4",
                        "-E",
                        "nodiscard",
                        "-d",
                        content.toString(),
                        disk.toString()));
    }
}
