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

/** {@code belay bench import}. */
@Command(
        name = "import",
        mixinStandardHelpOptions = true,
        description =
                "Compare vm import with qemu-img convert, and watch the node's memory. Needs three times the disk's size in free space.")
final class ImportBench implements Callable<Integer> {
    private static final Duration LIMIT = Duration.ofHours(1);

    @Option(names = "--gib", description = "Size of the disk, which is full of data. Default: 10")
    private int gib = 10;

    @Option(names = "--runs", description = "Default: 3")
    private int runs = 3;

    @Option(
            names = "--snapshot",
            description = "Instead, compare a VMware disk that has a snapshot with its base alone")
    private boolean snapshot;

    @Override
    public Integer call() throws IOException {
        try (var lab = Lab.up(LabOptions.of("importbench", 2, 1).boundToThisProcess())) {
            var server = lab.servers().getFirst();
            long node =
                    lab.status().nodes().stream()
                            .filter(one -> one.name().equals(server))
                            .findFirst()
                            .orElseThrow()
                            .jvm()
                            .orElseThrow();
            var source = Files.createDirectories(lab.sharedFolder().resolve("export"));
            if (snapshot) {
                writeRaw(source.resolve("base-flat.vmdk"));
                System.out.println(
                        SnapshotImportBench.run(
                                source, runs, (vmx, name) -> timeImport(lab, server, vmx, name)));
                return 0;
            }
            System.err.printf("writing a VHDX with %d GiB of data%n", gib);
            var vhdx = writeDisk(source);
            var conf =
                    Files.writeString(
                            source.resolve("1.conf"),
                            "ostype: l26\nmemory: 128\nsata0: %s\n".formatted(vhdx));
            var copy = lab.disks(server).resolve("baseline.raw");
            var rows = new ArrayList<List<String>>();
            for (int run = 1; run <= runs; run++) {
                System.err.printf("run %d of %d%n", run, runs);
                // An import is durable when it ends, so the baseline is flushed, too.
                double baseline =
                        seconds(() ->
                                img(
                                        "convert",
                                        "-t",
                                        "writeback",
                                        "-O",
                                        "raw",
                                        vhdx.toString(),
                                        copy.toString()));
                Files.delete(copy);
                var name = "vm" + run;
                double before = Quiet.residentMib(node);
                double imported = timeImport(lab, server, conf, name);
                double after = Quiet.residentMib(node);
                rows.add(
                        Stream.of(
                                        (double) run,
                                        baseline,
                                        imported,
                                        imported / baseline,
                                        before,
                                        after)
                                .map(Columns::number)
                                .toList());
            }
            System.out.println(
                    Columns.text(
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

    private static double timeImport(Lab lab, String server, Path description, String name)
            throws IOException {
        double seconds = seconds(() -> importVm(lab, server, description, name));
        lab.delete("/api/v1/vms/" + name + "?force=true");
        Directories.delete(lab.disks(server).resolve("imports"));
        return seconds;
    }

    private void writeRaw(Path raw) throws IOException {
        var block = new byte[64 << 20];
        new Random(1).nextBytes(block);
        try (var out = Files.newOutputStream(raw)) {
            for (int k = 0; k < 16 * gib; k++) {
                out.write(block);
            }
        }
    }

    private Path writeDisk(Path directory) throws IOException {
        var raw = directory.resolve("disk.raw");
        writeRaw(raw);
        var vhdx = directory.resolve("disk.vhdx");
        img("convert", "-f", "raw", "-O", "vhdx", raw.toString(), vhdx.toString());
        Files.delete(raw);
        return vhdx;
    }

    private static void importVm(Lab lab, String server, Path conf, String name) {
        var request =
                HttpRequest.newBuilder(lab.api(server).resolve("/api/v1/imports"))
                        .header("Content-Type", "application/json")
                        .POST(
                                BodyPublishers.ofString(
                                        "{\"path\": \"%s\", \"name\": \"%s\"}"
                                                .formatted(conf, name)))
                        .build();
        try (var client = HttpClient.newHttpClient()) {
            var lines = client.sendAsync(request, BodyHandlers.ofString()).join().body();
            if (!lines.contains("\"done\":true")) {
                throw new LabException("the import failed: " + lines);
            }
        }
    }

    static double seconds(Runnable work) {
        Tool.run(LIMIT, List.of("sync"));
        long begun = System.nanoTime();
        work.run();
        return (System.nanoTime() - begun) / 1e9;
    }

    static void img(String... words) {
        var result =
                Tool.run(
                        LIMIT,
                        Stream.concat(Stream.of(System.getenv("BELAY_QEMU_IMG")), Stream.of(words))
                                .toList());
        if (!result.ok()) {
            throw new LabException("qemu-img failed: " + result.complaint());
        }
    }
}
