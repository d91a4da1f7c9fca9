package dev.belay.qemu.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.os.Await;
import dev.belay.os.Directories;
import dev.belay.os.Sha256;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Checks that a QEMU build moves data through the shared-memory ring, and that it can abandon a
 * request to a hung disk.
 */
public final class RingSelfTest implements AutoCloseable, QmpListener {

    private static final Logger log = LoggerFactory.getLogger(RingSelfTest.class);

    /** The processes are killed after this time, even if the node process dies. */
    private static final Duration LIFETIME = Duration.ofSeconds(20);

    /** More than fits into one request. */
    private static final int DATA_BYTES = 3 << 20;

    private static final String DAEMON_OPTIONS =
            "--blockdev file,node-name=healthy,filename=disk"
                    + " --blockdev null-co,node-name=hung,latency-ns=3600000000000"
                    + " --export vhost-user-blk,id=healthy,node-name=healthy,writable=on,addr.type=unix,addr.path=healthy"
                    + " --export vhost-user-blk,id=hung,node-name=hung,writable=on,addr.type=unix,addr.path=hung"
                    + " --pidfile ready";
    private static final String QEMU_OPTIONS =
            "-machine none -nodefaults -no-user-config -display none -qmp unix:qmp,server=on,wait=off";

    /** An overloaded server can fail the test too. */
    private static final Duration RETRY_INTERVAL = Duration.ofMinutes(30);

    private record Result(Optional<String> problem, TimeMark testedAt) {}

    private static final Map<String, Result> RESULTS = new ConcurrentHashMap<>();

    private final Path directory = Files.createTempDirectory("belay-ring");
    private final List<Process> processes = new ArrayList<>();

    private RingSelfTest() throws IOException {}

    /**
     * Returns why this QEMU build cannot use the ring. Blocks for a moment unless the build has
     * been tested. A failed test is repeated in the background, because the caller may be a
     * failover.
     */
    public static Optional<String> findProblem(QemuSettings settings) {
        try {
            var fingerprint =
                    Sha256.hex(
                                    QemuBuild.of(settings.qemuBinary())
                                            + Files.readString(settings.ringLibrary(), ISO_8859_1))
                            .substring(0, 12);
            Supplier<Result> test =
                    () -> new Result(loadOrTest(settings, fingerprint), TimeMark.now());
            var known = RESULTS.computeIfAbsent(fingerprint, _ -> test.get());
            if (known.problem().isPresent()
                    && known.testedAt().isOlderThan(RETRY_INTERVAL)
                    && RESULTS.replace(
                            fingerprint, known, new Result(known.problem(), TimeMark.now()))) {
                Thread.startVirtualThread(() -> RESULTS.put(fingerprint, test.get()));
            }
            return known.problem();
        } catch (IOException e) {
            return Optional.of("cannot read " + settings.ringLibrary());
        }
    }

    private static Optional<String> loadOrTest(QemuSettings settings, String fingerprint) {
        var marker =
                settings.pairs()
                        .selfTestResultsDir()
                        .map(dir -> dir.resolve("ring-" + fingerprint));
        if (marker.filter(Files::exists).isPresent()) {
            return Optional.empty();
        }
        try (var test = new RingSelfTest()) {
            test.run(settings);
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} failed the self-test of the shared-memory ring, so its VMs use NBD: {}",
                    settings.qemuBinary(),
                    e.getMessage());
            return Optional.of(String.valueOf(e.getMessage()));
        }
        marker.ifPresent(RingSelfTest::remember);
        return Optional.empty();
    }

    private static void remember(Path marker) {
        try {
            Files.createDirectories(marker.resolveSibling(""));
            Files.writeString(marker, "");
        } catch (IOException e) {
            log.debug("The next node process will repeat the ring's self-test", e);
        }
    }

    private void run(QemuSettings settings) throws IOException {
        Files.write(directory.resolve("disk"), new byte[DATA_BYTES]);
        start(settings, settings.storageDaemon(), DAEMON_OPTIONS);
        start(settings, settings.qemuBinary(), QEMU_OPTIONS);
        awaitFile("ready");
        awaitFile("qmp");
        var qmp =
                Await.result(
                        QmpClient.connect(
                                directory.resolve("qmp"), LIFETIME, this, QmpRecorder.NONE));
        try {
            exportOverNbd(qmp);
            requireDataToArrive();
            requireHungWriteToFail(qmp);
        } finally {
            qmp.close();
        }
    }

    private void start(QemuSettings settings, Path program, String options) throws IOException {
        var command =
                new ArrayList<>(
                        List.of(
                                "timeout",
                                "-s",
                                "KILL",
                                Long.toString(LIFETIME.toSeconds()),
                                "env",
                                "-C",
                                directory.toString(),
                                "LD_PRELOAD=" + settings.ringLibrary().toAbsolutePath(),
                                program.toAbsolutePath().toString()));
        command.addAll(List.of(options.split(" ", -1)));
        processes.add(Tool.of(command).discardingOutput().spawn());
    }

    private void awaitFile(String name) throws IOException {
        while (Files.notExists(directory.resolve(name))) {
            if (!processes.stream().allMatch(Process::isAlive)
                    || !Await.sleepMillis(Await.POLL_MILLIS)) {
                throw new IOException("QEMU or its storage daemon did not start");
            }
        }
    }

    /** This lets the test send requests through QEMU. */
    private static void exportOverNbd(QmpClient qmp) {
        var server = QmpClient.arguments();
        server.putObject("addr").put("type", "unix").putObject("data").put("path", "nbd");
        execute(qmp, "nbd-server-start", server);
        for (var name : List.of("healthy", "hung")) {
            execute(qmp, "blockdev-add", RingExports.clientNode(name, Path.of(name)));
            execute(
                    qmp,
                    "block-export-add",
                    QmpClient.arguments()
                            .put("type", "nbd")
                            .put("id", name)
                            .put("node-name", name)
                            .put("writable", true));
        }
    }

    private void requireDataToArrive() throws IOException {
        var data = new byte[DATA_BYTES];
        new Random(1).nextBytes(data);
        try (var disk = NbdClient.open(directory.resolve("nbd"), "healthy")) {
            disk.write(0, data);
            disk.flush();
            if (!Arrays.equals(data, Files.readAllBytes(directory.resolve("disk")))
                    || !Arrays.equals(data, disk.read(0, DATA_BYTES))) {
                throw new IOException("the data did not arrive intact");
            }
        }
    }

    private void requireHungWriteToFail(QmpClient qmp) throws IOException {
        var yank = QmpClient.arguments();
        yank.putArray("instances").addObject().put("type", "block-node").put("node-name", "hung");
        try (var disk = NbdClient.open(directory.resolve("nbd"), "hung")) {
            Await.runConcurrently(
                    () -> requireWriteToFail(disk),
                    () -> {
                        // Either order must fail the write, but the usual one is worth more.
                        boolean _ = Await.sleepMillis(20);
                        var _ = Await.result(qmp.executeOutOfBand("yank", yank, LIFETIME));
                    });
        }
    }

    private static void requireWriteToFail(NbdClient disk) throws IOException {
        try {
            disk.write(0, new byte[4096]);
        } catch (NbdClient.DiskErrorException _) {
            return;
        }
        throw new IOException("an abandoned write was reported as successful");
    }

    private static void execute(QmpClient qmp, String command, ObjectNode arguments) {
        var _ = Await.result(qmp.execute(command, arguments, LIFETIME));
    }

    @Override
    public void onEvent(String name, JsonNode data) {
        // The test observes only requests.
    }

    @Override
    public void onClose(String reason) {
        // The next command reports this.
    }

    @Override
    public void close() throws IOException {
        processes.stream().flatMap(Process::descendants).forEach(ProcessHandle::destroyForcibly);
        Directories.delete(directory);
    }
}
