package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * The command {@code belay bench import}, which compares VM imports with {@code qemu-img convert}.
 */
@Command(
        name = "import",
        mixinStandardHelpOptions = true,
        description =
                "Compare vm import with qemu-img convert, and watch the node's memory. Needs three times the disk's size in free space.")
final class ImportBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofHours(1);

    @Option(
            names = "--gib",
            description =
                    "Size of the test disk in GiB. It is filled with random data. Default: 10")
    private int gib = 10;

    @Option(names = "--runs", description = "Number of runs. Default: 3")
    private int runs = 3;

    @Option(
            names = "--snapshot",
            description =
                    "Instead, compare the import of a VMware disk with and without a snapshot")
    private boolean comparesSnapshot;

    @Override
    public Integer call() throws IOException {
        try (var lab = Lab.up(LabOptions.of("importbench", 2, 1).boundToThisProcess())) {
            var server = lab.servers().getFirst();
            long nodePid =
                    lab.status().nodes().stream()
                            .filter(status -> status.name().equals(server))
                            .findFirst()
                            .orElseThrow()
                            .jvmPid()
                            .orElseThrow();
            var exportDirectory = Files.createDirectories(lab.sharedDirectory().resolve("export"));
            if (comparesSnapshot) {
                writeRandomRawDisk(exportDirectory.resolve("base-flat.vmdk"));
                System.out.println(
                        SnapshotImportBench.run(
                                exportDirectory,
                                runs,
                                (vmx, name) -> measureImportSeconds(lab, server, vmx, name)));
                return 0;
            }
            System.err.printf("writing a VHDX with %d GiB of data%n", gib);
            var vhdx = writeVhdx(exportDirectory);
            var vmConfig =
                    Files.writeString(
                            exportDirectory.resolve("1.conf"),
                            "ostype: l26\nmemory: 128\nsata0: %s\n".formatted(vhdx));
            var qemuImgOutput = lab.disksDirectory(server).resolve("baseline.raw");
            var rows = new ArrayList<List<String>>();
            for (int run = 1; run <= runs; run++) {
                System.err.printf("run %d of %d%n", run, runs);
                // Use a cache mode that flushes at the end, because an import also flushes its
                // data.
                double qemuImgSeconds =
                        measureSeconds(() ->
                                runQemuImg(
                                        "convert",
                                        "-t",
                                        "writeback",
                                        "-O",
                                        "raw",
                                        vhdx.toString(),
                                        qemuImgOutput.toString()));
                Files.delete(qemuImgOutput);
                var name = "vm" + run;
                double memoryBeforeMib = HealthyClusterBenchmark.residentMib(nodePid);
                double importSeconds = measureImportSeconds(lab, server, vmConfig, name);
                double memoryAfterMib = HealthyClusterBenchmark.residentMib(nodePid);
                rows.add(
                        Stream.of(
                                        (double) run,
                                        qemuImgSeconds,
                                        importSeconds,
                                        importSeconds / qemuImgSeconds,
                                        memoryBeforeMib,
                                        memoryAfterMib)
                                .map(ColumnFormatter::formatNumber)
                                .toList());
            }
            System.out.println(
                    ColumnFormatter.formatTable(
                            0,
                            List.of(
                                    "run",
                                    "qemu-img s",
                                    "import s",
                                    "ratio",
                                    "node MiB before",
                                    "after"),
                            rows));
        }
        return 0;
    }

    private static double measureImportSeconds(Lab lab, String server, Path vmConfig, String name)
            throws IOException {
        double seconds = measureSeconds(() -> importVm(lab, server, vmConfig, name));
        lab.delete("/api/v1/vms/" + name + "?force=true");
        Directories.delete(lab.disksDirectory(server).resolve("imports"));
        return seconds;
    }

    private void writeRandomRawDisk(Path rawDisk) throws IOException {
        var block = new byte[64 << 20];
        new Random(1).nextBytes(block);
        try (var out = Files.newOutputStream(rawDisk)) {
            for (int k = 0; k < 16 * gib; k++) {
                out.write(block);
            }
        }
    }

    private Path writeVhdx(Path directory) throws IOException {
        var rawDisk = directory.resolve("disk.raw");
        writeRandomRawDisk(rawDisk);
        var vhdx = directory.resolve("disk.vhdx");
        runQemuImg("convert", "-f", "raw", "-O", "vhdx", rawDisk.toString(), vhdx.toString());
        Files.delete(rawDisk);
        return vhdx;
    }

    private static void importVm(Lab lab, String server, Path vmConfig, String name) {
        var request =
                HttpRequest.newBuilder(lab.apiUri(server).resolve("/api/v1/imports"))
                        .header("Content-Type", "application/json")
                        .POST(
                                BodyPublishers.ofString(
                                        "{\"path\": \"%s\", \"name\": \"%s\"}"
                                                .formatted(vmConfig, name)))
                        .build();
        try (var client = HttpClient.newHttpClient()) {
            var responseBody = client.sendAsync(request, BodyHandlers.ofString()).join().body();
            if (!responseBody.contains("\"done\":true")) {
                throw new LabException("the import failed: " + responseBody);
            }
        }
    }

    static double measureSeconds(Runnable work) {
        Tool.run(TIMEOUT, List.of("sync"));
        long startNanos = System.nanoTime();
        work.run();
        return (System.nanoTime() - startNanos) / 1e9;
    }

    static void runQemuImg(String... args) {
        var result =
                Tool.run(
                        TIMEOUT,
                        Stream.concat(Stream.of(System.getenv("BELAY_QEMU_IMG")), Stream.of(args))
                                .toList());
        if (!result.isSuccess()) {
            throw new LabException("qemu-img failed: " + result.errorMessage());
        }
    }
}
