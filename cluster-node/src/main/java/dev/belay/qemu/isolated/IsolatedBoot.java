package dev.belay.qemu.isolated;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.PlainText;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.ProcessId;
import dev.belay.os.Threads;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.HostMemory;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.replica.CloudInitSeedIso;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.watchdog.Watchdog;
import dev.belay.qemu.watchdog.WatchdogStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;

/**
 * One confined QEMU that has no tap and writes only scratch files (safety rule 56). It needs no
 * lease. It is killed when the server runs short of memory or disk space, and its watchdog kills it
 * if the node does not keep checking that.
 */
public final class IsolatedBoot implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(IsolatedBoot.class);

    /** Not the VM's own name, so that nobody takes the process for a second copy of it. */
    private static final VmName PROCESS_NAME = new VmName("belay-isolated");

    private static final long MEMORY_RESERVE_BYTES = 512 * QemuImg.MIB;
    private static final long DISK_RESERVE_BYTES = 1024 * QemuImg.MIB;
    private static final long MAX_SERIAL_LOG_BYTES = QemuImg.MIB;
    private static final long CHECK_INTERVAL_MILLIS = 200;
    private static final Duration WATCHDOG_DELAY = Duration.ofSeconds(20);

    /** Opening a long chain on slow storage takes a while. */
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    /** Unlike VMs, these end with the node, which must not wait for their watchdogs. */
    private static final Set<IsolatedBoot> OPEN = ConcurrentHashMap.newKeySet();

    static {
        Runtime.getRuntime()
                .addShutdownHook(
                        Thread.ofPlatform()
                                .unstarted(() ->
                                        OPEN.forEach(boot -> boot.end("its node is stopping"))));
    }

    private final QemuSettings settings;
    private final ReplicaFiles files;
    private final Path scratchDirectory;
    private final List<Map.Entry<ProcessId, Watchdog>> processes = new CopyOnWriteArrayList<>();
    private final AtomicReference<String> endReason = new AtomicReference<>("");
    private volatile Optional<QmpClient> qmp = Optional.empty();

    public IsolatedBoot(QemuSettings serverSettings) {
        // Other nodes take an answer on the liveness port to mean that a VM may still run here.
        settings = QemuSettingsBuilder.builder(serverSettings).livenessPort(0).build();
        var name = UUID.randomUUID().toString().substring(0, 8);
        files = new ReplicaFiles(runRoot(settings).resolve(name), PROCESS_NAME, new Epoch(1));
        scratchDirectory = scratchRoot(settings).resolve(name);
    }

    private static Path runRoot(QemuSettings settings) {
        return settings.runDir().resolve("isolated");
    }

    private static Path scratchRoot(QemuSettings settings) {
        return settings.disksDir().resolve("isolated");
    }

    /** Removes the few small files of guests whose node process has died. */
    public static void removeLeftovers(QemuSettings settings) throws IOException {
        Directories.delete(runRoot(settings));
        Directories.delete(scratchRoot(settings));
    }

    /** Throws unless the server has room for a guest of this size. */
    public static void requireRoom(QemuSettings settings, int memoryMiB) throws IOException {
        long spareMiB = (HostMemory.availableBytes() - MEMORY_RESERVE_BYTES) / QemuImg.MIB;
        if (spareMiB < memoryMiB) {
            throw new IOException("the server has too little free memory");
        }
        if (Files.getFileStore(settings.disksDir()).getUsableSpace() < DISK_RESERVE_BYTES) {
            throw new IOException("the server has less than 1 GiB of free disk space");
        }
    }

    /**
     * Starts QEMU with a paused guest. Blocks. The caller closes this object even after a failure.
     */
    void start(VmSpec spec, String machineType, SavedDisks saved) throws IOException {
        Files.createDirectories(
                files.dir(),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        Files.createDirectories(settings.disksDir());
        requireRoom(settings, spec.memoryMiB());
        OPEN.add(this);
        Threads.daemon("isolated-watchdog").start(this::keepChecking);
        var args =
                QemuCommand.commonArgs(
                        settings, machineType, spec.withName(PROCESS_NAME), files, List.of("-S"));
        for (int index = 0; index < spec.nics().size(); index++) {
            QemuCommand.addIsolatedNic(spec, index, nicSocket(index), args);
        }
        if (spec.cloudInit().isPresent()) {
            Files.write(files.cloudInitIso(), CloudInitSeedIso.build(spec));
        }
        var grants = files.accessGrants(Role.QEMU);
        try (var disks = new ScratchDisks(settings, saved, scratchDirectory)) {
            for (int index = 0; index < spec.disks().size(); index++) {
                if (spec.disks().get(index).isTpm()) {
                    startTpm(spec, disks.readTpmState(spec.disks().get(index)));
                } else {
                    args.addAll(disks.add(spec, index));
                }
            }
            grants.reset(true);
            grants.set(
                    "own",
                    Stream.concat(startupGrants(spec).stream(), disks.grants().stream()).toList());
            launch(
                    Role.QEMU,
                    QemuCommand.environment(spec, Instant.now()),
                    args,
                    files.qmpSocket(Role.QEMU));
            connectQmp();
            // The paths of the backup's open files will soon lead to other files of this process.
            grants.set("own", List.of());
        }
    }

    private List<AccessGrant> startupGrants(VmSpec spec) {
        var grants = new ArrayList<>(ReplicaAccess.bootFileGrants(settings, spec, files));
        grants.add(AccessGrant.write("/dev/kvm"));
        grants.add(AccessGrant.write(files.serialLog()));
        Stream.concat(
                        Stream.of(
                                files.qmpSocket(Role.QEMU),
                                files.consoleSocket(),
                                files.agentSocket(),
                                files.vncSocket(),
                                files.tpmSocket()),
                        IntStream.range(0, spec.nics().size()).mapToObj(this::nicSocket))
                .map(AccessGrant::socket)
                .forEach(grants::add);
        return grants;
    }

    private void startTpm(VmSpec spec, Optional<byte[]> state) throws IOException {
        TpmEmulator.prepare(files, true);
        TpmEmulator.writeState(files, state);
        launch(
                Role.TPM,
                List.of(),
                TpmEmulator.command(settings, spec, files.tpmSocket()),
                files.tpmSocket());
    }

    private void launch(Role role, List<String> environment, List<String> command, Path socket)
            throws IOException {
        requireNotEnded();
        var program =
                Watchdog.start(
                                settings,
                                files,
                                role,
                                IsolatedBoot::nextDeadline,
                                environment,
                                command)
                        .program();
        processes.add(Map.entry(program, new Watchdog(files.watchdogSocket(role))));
        GuestPriority.lower(program.pid());
        try {
            Files.writeString(
                    Path.of("/proc", Long.toString(program.pid()), "oom_score_adj"), "1000");
        } catch (IOException e) {
            log.debug(
                    "Cannot make process {} the first to go when memory runs out",
                    program.pid(),
                    e);
        }
        Await.until(START_TIMEOUT, () -> Files.exists(socket) || !program.isAlive() || hasEnded());
        requireNotEnded();
        if (!Files.exists(socket)) {
            throw new IOException(command.getFirst() + " did not start: " + files.logTail(role));
        }
    }

    private void connectQmp() throws IOException {
        var listener =
                new QmpListener() {
                    @Override
                    public void onEvent(String name, JsonNode data) {}

                    @Override
                    public void onClose(String reason) {}
                };
        try {
            qmp =
                    Optional.of(
                            Await.result(
                                    QmpClient.connect(
                                            files.qmpSocket(Role.QEMU),
                                            START_TIMEOUT,
                                            listener,
                                            QmpRecorder.NONE)));
        } catch (QmpException e) {
            throw failure(e);
        }
    }

    void resume() throws IOException {
        var _ = execute("cont");
    }

    /**
     * Returns QEMU's run state, such as {@code running}. Throws with the reason if QEMU has ended.
     */
    String runState() throws IOException {
        return execute("query-status").path("status").asString("");
    }

    private JsonNode execute(String command) throws IOException {
        requireNotEnded();
        try {
            return Await.result(qmp.orElseThrow().execute(command, START_TIMEOUT));
        } catch (QmpException e) {
            throw failure(e);
        }
    }

    private IOException failure(QmpException cause) {
        return new IOException(
                hasEnded() ? endReason.get() : "QEMU failed: " + files.logTail(Role.QEMU), cause);
    }

    void requireNotEnded() throws IOException {
        if (hasEnded()) {
            throw new IOException(endReason.get());
        }
    }

    boolean hasEnded() {
        return !endReason.get().isEmpty();
    }

    Path nicSocket(int index) {
        return files.dir().resolve("nic" + index);
    }

    Path agentSocket() {
        return files.agentSocket();
    }

    /** Returns the guest's last output on its serial console, or an empty string. */
    String lastConsoleLine() {
        try {
            return PlainText.sanitizedLastLines(
                            new String(Files.readAllBytes(files.serialLog()), UTF_8), 1)
                    .strip();
        } catch (IOException _) {
            return "";
        }
    }

    private static long nextDeadline() {
        return BootClock.nanos() + WATCHDOG_DELAY.toNanos();
    }

    private void keepChecking() {
        try {
            while (!hasEnded() && Await.sleepMillis(CHECK_INTERVAL_MILLIS)) {
                requireRoom(settings, 0);
                if (files.serialLog().toFile().length() > MAX_SERIAL_LOG_BYTES) {
                    Files.write(files.serialLog(), new byte[0]);
                }
                processes.forEach(process -> process.getValue().extendDeadline(nextDeadline()));
            }
        } catch (IOException e) {
            end("it was stopped, because " + e.getMessage());
        }
    }

    /** Kills the guest, and returns at once. This method is thread-safe. */
    public void end(String reason) {
        endReason.compareAndSet("", reason);
        processes.forEach(process -> process.getKey().kill());
    }

    /** Blocks until the processes and their files are gone. */
    @Override
    public void close() {
        end("it was stopped");
        OPEN.remove(this);
        qmp.ifPresent(QmpClient::close);
        boolean wasInterrupted = Thread.interrupted();
        try {
            // The watchdogs write their status last.
            Await.until(
                    settings.timeout(),
                    () ->
                            Stream.of(Role.values())
                                    .flatMap(role ->
                                            WatchdogStatus.read(files.watchdogStatus(role))
                                                    .stream())
                                    .allMatch(WatchdogStatus::hasExited));
            Directories.delete(files.dir());
        } catch (IOException e) {
            log.warn("Cannot remove {}", files.dir(), e);
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
