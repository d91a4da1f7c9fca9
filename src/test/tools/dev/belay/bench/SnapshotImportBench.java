package dev.belay.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Measures how much an ESXi snapshot slows down a disk import, by importing the same disk with and
 * without a snapshot.
 */
final class SnapshotImportBench {
    private static final int CHANGED_PERCENT = 5;

    /** Imports a VM, removes it again, and returns how long the import took. */
    interface Importer {
        double measureSeconds(Path vmx, String name) throws IOException;
    }

    private SnapshotImportBench() {}

    /** Returns a table of the results. The directory must contain {@code base-flat.vmdk}. */
    static String run(Path directory, int runs, Importer importer) throws IOException {
        long diskBytes = Files.size(directory.resolve("base-flat.vmdk"));
        var baseVmx = EsxiSnapshotFormat.writeBaseDescriptor(directory, diskBytes);
        var changes =
                EsxiSnapshotFormat.randomChanges(
                        new Random(1),
                        diskBytes,
                        diskBytes / EsxiSnapshotFormat.BLOCK_BYTES * CHANGED_PERCENT / 100);
        // Warm up first, because class loading slows down the first import.
        importer.measureSeconds(baseVmx, "warm-up");
        var rows = new ArrayList<List<String>>();
        for (var format : EsxiSnapshotFormat.values()) {
            var snapshotVmx = format.write(directory, "base", diskBytes, changes);
            for (int run = 1; run <= runs; run++) {
                System.err.printf("%s: run %d of %d%n", format.type(), run, runs);
                double baseSeconds = importer.measureSeconds(baseVmx, "base" + rows.size());
                double snapshotSeconds =
                        importer.measureSeconds(snapshotVmx, "snapshot" + rows.size());
                rows.add(
                        List.of(
                                format.type(),
                                ColumnFormatter.formatNumber(baseSeconds),
                                ColumnFormatter.formatNumber(snapshotSeconds),
                                ColumnFormatter.formatNumber(snapshotSeconds / baseSeconds)));
            }
        }
        return ColumnFormatter.formatTable(
                1,
                List.of(
                        "snapshot",
                        "without snapshot (s)",
                        "with snapshot (s)",
                        "ratio (target 2)"),
                rows);
    }
}
