package dev.belay.bench;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.TestVm;
import dev.belay.os.Await;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.function.DoubleSupplier;
import java.util.function.Function;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/**
 * Measures restore tests, freezes and file downloads, each against its baseline in the same run.
 */
final class BackupProofBench {
    private static final String VM = "web";
    private static final int FILE_MIB = 256;
    private static final int ECHO_PORT = 7;
    private static final int APPEND_PORT = 8;
    private static final Duration QUIET_TIME = Duration.ofSeconds(15);
    private static final int REPEATS = 5;
    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    /** ext4 allows 65,000 links to one file. */
    private static final int LINKS_PER_FILE = 50_000;

    private final Lab lab;
    private final Path backups;
    private final List<List<String>> rows = new ArrayList<>();
    private String address = "";

    BackupProofBench(Lab lab) throws IOException {
        this.lab = lab;
        backups = Files.createDirectories(lab.sharedDirectory().resolve("backups"));
    }

    void run() throws IOException {
        createVm(writeImage());
        backUp();
        measureRestoreTest();
        measureFiles();
        measureFreeze();
        var rescue = Path.of(System.getenv("BELAY_RESCUE_GUEST"));
        addRow(
                "rescue guest / test guest, MB",
                (Files.size(rescue.resolve("vmlinuz")) + Files.size(rescue.resolve("initrd")))
                        / 1e6,
                (Files.size(Path.of(System.getenv("BELAY_GUEST_KERNEL")))
                                + Files.size(Path.of(System.getenv("BELAY_GUEST_INITRD"))))
                        / 1e6);
        System.out.println(
                ColumnFormatter.formatTable(
                        1, List.of("measure", "value", "baseline", "ratio"), rows));
    }

    private void addRow(String name, double value, double baseline) {
        rows.add(ColumnFormatter.ratioRow(name, value, baseline));
        System.err.println(String.join("  ", rows.getLast()));
    }

    private Path writeImage() throws IOException {
        var image = lab.sharedDirectory().resolve("image");
        var root = Files.createDirectory(lab.sharedDirectory().resolve("mount"));
        RestoreBench.runCommand(
                List.of(
                        "sh",
                        "-ec",
                        "truncate -s 512M $0; mke2fs -q -t ext4 -b 4096 $0; mount -o loop $0 $1; head -c %dM /dev/urandom >$1/large"
                                .formatted(FILE_MIB),
                        image.toString(),
                        root.toString()));
        try {
            for (int count : List.of(1000, 1_000_000)) {
                var directory = Files.createDirectory(root.resolve(Integer.toString(count)));
                for (int number = 0; number < count; number++) {
                    var name = directory.resolve("file-" + number);
                    var _ =
                            number % LINKS_PER_FILE == 0
                                    ? Files.createFile(name)
                                    : Files.createLink(
                                            name,
                                            directory.resolve(
                                                    "file-" + (number - number % LINKS_PER_FILE)));
                }
            }
        } finally {
            RestoreBench.runCommand(List.of("umount", root.toString()));
        }
        return image;
    }

    private void createVm(Path image) {
        address =
                lab.createVm(
                                VM,
                                own -> {
                                    var spec =
                                            TestVm.disklessSpec(VM, own, "")
                                                    .put("guestAgent", true);
                                    spec.putArray("disks")
                                            .addObject()
                                            .put("name", "data")
                                            .put("kind", "mirrored")
                                            .put("format", "raw")
                                            .put("image", image.toString());

                                    spec.putObject("healthCheck")
                                            .put("type", "tcp")
                                            .put("port", ECHO_PORT)
                                            .put("timeoutSeconds", QUIET_TIME.toSeconds())
                                            .put("restart", false);
                                    return spec;
                                })
                        .address();
        lab.awaitGuest(address, LockstepTestbed.TIMEOUT);
        awaitProtected();
    }

    private void awaitProtected() {
        if (!Await.until(
                LockstepTestbed.TIMEOUT,
                200,
                () ->
                        lab.get("/api/v1/vms/" + VM)
                                .orElseThrow()
                                .path("protection")
                                .asString()
                                .equals("PROTECTED"))) {
            throw new LabException("the VM did not become protected");
        }
    }

    private void backUp() {
        RestoreBench.runBelay(lab, "vm", "backup", VM, "--to", backups.toString());
    }

    private void measureRestoreTest() throws IOException {
        RestoreBench.runBelay(lab, "vm", "stop", VM, "--wait");
        double normalBoot =
                ImportBench.measureSeconds(() -> {
                    lab.post("/api/v1/vms/" + VM + "/start");
                    lab.awaitGuest(address, LockstepTestbed.TIMEOUT);
                });
        awaitProtected();
        var before =
                GuestDelays.during(
                        address, ECHO_PORT, () -> Await.sleepMillis(QUIET_TIME.toMillis()));
        var phaseStarts = new HashMap<String, Long>();
        var during =
                GuestDelays.during(
                        address,
                        ECHO_PORT,
                        () ->
                                request(
                                                "POST",
                                                "/restore-tests",
                                                HttpResponse.BodyHandlers.ofLines())
                                        .forEach(line ->
                                                Stream.of("guest to boot", "second check", "PASSED")
                                                        .filter(line::contains)
                                                        .forEach(phase ->
                                                                phaseStarts.putIfAbsent(
                                                                        phase,
                                                                        System.nanoTime()))));
        if (!phaseStarts.containsKey("PASSED")) {
            throw new LabException("the restore test did not pass");
        }
        addRow(
                "test boot / normal boot, s",
                (phaseStarts.getOrDefault("second check", 0L)
                                - phaseStarts.getOrDefault("guest to boot", 0L))
                        / 1e9,
                normalBoot);
        var after =
                GuestDelays.during(
                        address, ECHO_PORT, () -> Await.sleepMillis(QUIET_TIME.toMillis()));
        long bootAt = phaseStarts.getOrDefault("guest to boot", 0L);
        double quiet = p99(before.values());
        addRow("p99 of a guest during / before a test, ms", p99(during.values()), quiet);
        addRow("  while the backup is verified", p99(during.headMap(bootAt).values()), quiet);
        addRow("  while its guest runs", p99(during.tailMap(bootAt).values()), quiet);
        addRow("  after the test", p99(after.values()), quiet);
    }

    private static double p99(Collection<Double> delays) {
        return delays.stream().sorted().toList().get(delays.size() * 99 / 100);
    }

    private void measureFiles() throws IOException {
        var backup = BackupDirectory.listIn(backups).getLast();
        var base = "/backups/" + backup.name();
        RestoreBench.runBelay(lab, "vm", "files", VM);
        Function<String, DoubleSupplier> fetch =
                path ->
                        () ->
                                ImportBench.measureSeconds(() ->
                                        request(
                                                "GET",
                                                base + path,
                                                HttpResponse.BodyHandlers.discarding()));
        addRow(
                "first page, million / thousand entries, s",
                median(fetch.apply("/files?path=/data/1000000")),
                median(fetch.apply("/files?path=/data/1000")));
        double downloadSeconds = median(fetch.apply("/download?path=/data/large"));
        RestoreBench.runBelay(
                lab, "vm", "restore", backup.path().toString(), "--as", "copy", "--no-start");
        double restoreSeconds =
                ImportBench.measureSeconds(
                        () -> RestoreBench.runBelay(lab, "vm", "start", "copy", "--wait"));
        lab.delete("/api/v1/vms/copy?force=true");
        addRow(
                "download / restore, MiB/s",
                FILE_MIB / downloadSeconds,
                (backup.restoredSizeBytes() >> 20) / restoreSeconds);
    }

    /** The guest's writes wait while it is frozen, so the longest one shows the freeze. */
    private void measureFreeze() {
        DoubleSupplier longestWrite =
                () ->
                        Collections.max(
                                GuestDelays.during(address, APPEND_PORT, this::backUp).values());
        double mirrored = median(longestWrite);
        lab.post("/api/v1/vms/" + VM + "/protect?level=system");
        lab.awaitLockstep(VM, LockstepTestbed.TIMEOUT);
        addRow("freeze in lockstep / with a mirror, ms", median(longestWrite), mirrored);
    }

    private static double median(DoubleSupplier measurement) {
        return DoubleStream.generate(measurement).limit(REPEATS).sorted().toArray()[REPEATS / 2];
    }

    private <T> T request(String method, String vmPath, HttpResponse.BodyHandler<T> handler) {
        var request =
                HttpRequest.newBuilder(
                                lab.apiUris().getFirst().resolve("/api/v1/vms/" + VM + vmPath))
                        .method(method, HttpRequest.BodyPublishers.noBody())
                        .build();
        var response = CLIENT.sendAsync(request, handler).join();
        if (response.statusCode() != 200) {
            throw new LabException("%s answered %d".formatted(vmPath, response.statusCode()));
        }
        return response.body();
    }
}
