package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Tool;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.host.TestSettings;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * A test fixture that represents one server with a real QEMU. The fixture has its own directories
 * and bridge, and acts as a network client of its guests. It automatically renews the server's
 * lease, without which a watchdog process would pause or kill QEMU.
 */
public final class QemuLab implements AutoCloseable {
    static final Incarnation INCARNATION = new Incarnation(1);

    /** Longer than in production: the machine that runs tests may stall for seconds. */
    static final Duration DEFAULT_LEASE_DURATION = Duration.ofSeconds(10);

    private static final Duration RENEWAL_INTERVAL = Duration.ofMillis(500);

    /** An upper bound on the number of fixtures that exist at the same time. */
    private static final int MAX_NETWORKS = 9;

    private static final BitSet NETWORKS_IN_USE = new BitSet(MAX_NETWORKS);

    final Path dir;
    final String bridge;
    final QemuSettings settings;
    final BlockingQueue<ReplicaEvent> events = new LinkedBlockingQueue<>();
    private final int networkNumber;
    private final String subnet;
    private final Duration leaseDuration;
    private final ScheduledExecutorService renewals =
            Executors.newSingleThreadScheduledExecutor(Thread.ofPlatform().daemon().factory());
    private volatile QemuHypervisor hypervisor;
    private volatile boolean renewing = true;

    QemuLab(int serverNumber) throws IOException {
        this(serverNumber, PairSettings.DEFAULT);
    }

    QemuLab(int serverNumber, PairSettings pairSettings) throws IOException {
        this(serverNumber, pairSettings, StorageSettings.DEFAULT);
    }

    QemuLab(int serverNumber, PairSettings pairSettings, StorageSettings storage)
            throws IOException {
        this(serverNumber, pairSettings, storage, DEFAULT_LEASE_DURATION);
    }

    /**
     * Creates a server with a custom lease duration, for tests that wait for the lease to expire.
     */
    QemuLab(Duration leaseDuration) throws IOException {
        this(0, PairSettings.DEFAULT, StorageSettings.DEFAULT, leaseDuration);
    }

    private QemuLab(
            int serverNumber,
            PairSettings pairSettings,
            StorageSettings storage,
            Duration leaseDuration)
            throws IOException {
        this.leaseDuration = leaseDuration;
        dir = Files.createTempDirectory("qlab");
        networkNumber = allocateNetwork();
        bridge = "qt" + ProcessHandle.current().pid() + "n" + networkNumber;
        subnet = "10.213." + ((ProcessHandle.current().pid() % 28) * MAX_NETWORKS + networkNumber);
        settings =
                QemuSettingsBuilder.builder(
                                settings(dir, "lab" + serverNumber, "BELAY_QEMU", pairSettings))
                        .storage(storage)
                        .build();
        // Without a fixed MAC address, the bridge would use a tap's address and change it when that
        // tap is removed. Guests would keep replying to the old address until their next ARP
        // request.
        ip("link", "add", bridge, "address", "02:00:00:78:00:0" + networkNumber, "type", "bridge");
        ip("addr", "add", subnet + ".1/24", "dev", bridge);
        ip("addr", "add", secondSubnetAddress(1) + "/24", "dev", bridge);
        ip("link", "set", bridge, "up");
        hypervisor = createHypervisor();
        renewals.scheduleAtFixedRate(
                this::renewLease, 0, RENEWAL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Reserves a network number, which makes this fixture's bridge name and addresses unique. */
    private static int allocateNetwork() {
        synchronized (NETWORKS_IN_USE) {
            int freeNumber = NETWORKS_IN_USE.nextClearBit(0);
            if (freeNumber >= MAX_NETWORKS) {
                throw new IllegalStateException(
                        "Expected at most " + MAX_NETWORKS + " labs at once");
            }
            NETWORKS_IN_USE.set(freeNumber);
            return freeNumber;
        }
    }

    private static void freeNetwork(int networkNumber) {
        synchronized (NETWORKS_IN_USE) {
            NETWORKS_IN_USE.clear(networkNumber);
        }
    }

    public static QemuSettings settings(Path dir, String server, String qemuEnvVar) {
        return settings(dir, server, qemuEnvVar, PairSettings.DEFAULT);
    }

    private static QemuSettings settings(
            Path dir, String server, String qemuEnvVar, PairSettings pairSettings) {
        return TestSettings.builderIn(dir)
                .qemuBinary(pathFromEnv(qemuEnvVar))
                .accel(System.getenv().getOrDefault("BELAY_ACCEL", "tcg"))
                .storageDaemon(pathFromEnv("BELAY_QSD"))
                .qemuImg(pathFromEnv("BELAY_QEMU_IMG"))
                .watchdog(writeWatchdogWrapper(dir, pathFromEnv("BELAY_LEASH")))
                .serverName(server)
                .pairs(pairSettings)
                .copyCounterDir(Optional.of(dir.resolve("copy-counters")))
                .build();
    }

    /**
     * Writes a script that adds a QEMU option to reject deprecated QMP commands. The script wraps
     * the watchdog program ("leash"), which launches QEMU. A wrapper around QEMU itself would run
     * inside the sandbox, where it could not execute the real binary.
     */
    private static Path writeWatchdogWrapper(Path dir, Path watchdog) {
        for (var library :
                List.of(
                        "belay-seek.so",
                        "belay-pages.so",
                        "belay-deltas.so",
                        "belay-tpm.so",
                        "belay-flash.so",
                        "belay-ring.so",
                        "belay-header.so")) {
            Tool.run(
                    DEFAULT_LEASE_DURATION,
                    List.of("cp", watchdog.resolveSibling(library).toString(), dir.toString()));
        }
        return TestProgram.writeScript(
                dir.resolve("strict-leash"),
                """
                #!/bin/sh
                case "$*" in *" -machine "*) set -- "$@" -compat deprecated-input=reject ;; esac
                exec '%s' "$@"
                """
                        .formatted(watchdog));
    }

    static Path pathFromEnv(String variable) {
        var value = System.getenv(variable);
        if (value == null || value.isBlank()) {
            throw new IllegalStateException(
                    "Expected the environment variable "
                            + variable
                            + " to contain a file path, because this test needs a real QEMU");
        }
        return Path.of(value);
    }

    private QemuHypervisor createHypervisor() {
        var instance = new QemuHypervisor(settings);
        instance.replicas()
                .setListener(event -> {
                    // Delays depend on the machine's load, and are not failures.
                    if (!(event instanceof ReplicaEvent.GuestDelayed)) {
                        events.add(event);
                    }
                });
        instance.replicas()
                .extendDeadline(INCARNATION, BootClock.nanos() + leaseDuration.toNanos());
        return instance;
    }

    /** Replaces the hypervisor object. Only the state on disk is kept. */
    QemuHypervisor simulateNodeRestart() {
        hypervisor.close();
        hypervisor = createHypervisor();
        return hypervisor;
    }

    QemuHypervisor hypervisor() {
        return hypervisor;
    }

    private void renewLease() {
        if (renewing) {
            hypervisor
                    .replicas()
                    .extendDeadline(INCARNATION, BootClock.nanos() + leaseDuration.toNanos());
        }
    }

    void stopRenewingLease() {
        renewing = false;
    }

    void resumeRenewingLease() {
        renewing = true;
    }

    ReplicaId replicaId(String vm, int epoch) {
        return new ReplicaId(
                new VmName(vm), new Epoch(epoch), new ServerName("alpha"), INCARNATION);
    }

    /** Returns the address on the bridge from which tests connect to guests. */
    String hostAddress() {
        return subnet + ".1";
    }

    String guestAddress(int guestNumber) {
        return subnet + "." + (10 + guestNumber);
    }

    /**
     * Returns an address in the subnet that each guest's second NIC uses. Tests connect from host
     * number 1.
     */
    String secondSubnetAddress(int hostNumber) {
        return subnet.replace("10.213.", "10.214.") + "." + hostNumber;
    }

    VmSpec spec(String vm, int guestNumber, List<DiskSpec> disks) {
        return VmSpec.of(new VmName(vm), 128)
                .withKernelBoot(
                        Optional.of(
                                new KernelBoot(
                                        pathFromEnv("BELAY_GUEST_KERNEL").toString(),
                                        pathFromEnv("BELAY_GUEST_INITRD").toString(),
                                        "console=ttyS0 panic=-1 quiet no_timer_check tsc=unstable unknown_nmi_panic=1 cryptomgr.notests belay.name="
                                                + vm
                                                + " belay.ip="
                                                + guestAddress(guestNumber)
                                                + "/24 belay.gw="
                                                + subnet
                                                + ".1")))
                .withDisks(disks)
                .withNics(
                        List.of(
                                new NicSpec(
                                        bridge,
                                        "52:54:00:78:00:" + (10 + guestNumber),
                                        Optional.of(guestAddress(guestNumber)))));
    }

    String sendToGuest(int guestNumber, int port, String line, Duration timeout)
            throws IOException {
        return sendLine(guestAddress(guestNumber), port, line, timeout);
    }

    static String sendLine(String host, int port, String line, Duration timeout)
            throws IOException {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(host, port), (int) timeout.toMillis());
            socket.setSoTimeout((int) timeout.toMillis());
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
            var reader =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            var reply = reader.readLine();
            if (reply == null) {
                throw new IOException("the guest closed the connection");
            }
            return reply;
        }
    }

    String bootId(int guestNumber) throws IOException {
        // Port 9 replies with the boot ID, the uptime and a counter.
        return sendToGuest(guestNumber, 9, "", Duration.ofSeconds(60)).split(" ", 2)[0];
    }

    String awaitEcho(int guestNumber) throws InterruptedException {
        for (var deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(300);
                ;
                Thread.sleep(50)) {
            try {
                return sendToGuest(guestNumber, 7, "hello", Duration.ofSeconds(2));
            } catch (IOException e) {
                if (System.nanoTime() > deadlineNanos) {
                    throw new AssertionError("The guest does not answer: " + serialOutput(), e);
                }
            }
        }
    }

    private String serialOutput() {
        var text = new StringBuilder();
        for (var files : ReplicaFiles.listAll(settings.runDir())) {
            try {
                text.append(Files.readString(files.serialLog(), StandardCharsets.ISO_8859_1));
            } catch (IOException e) {
                text.append(e);
            }
        }
        return text.toString();
    }

    static <T> T awaitResult(CompletionStage<T> stage) {
        return Await.result(stage.toCompletableFuture().orTimeout(120, TimeUnit.SECONDS));
    }

    ReplicaEvent nextEvent(Duration timeout) throws InterruptedException {
        var event = events.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
        if (event == null) {
            throw new AssertionError("Expected an event within " + timeout + ", but none came");
        }
        return event;
    }

    static void ip(String... arguments) {
        var command = new java.util.ArrayList<>(List.of("ip"));
        command.addAll(List.of(arguments));
        var result = Tool.run(Duration.ofSeconds(30), command);
        if (!result.isSuccess()) {
            throw new IllegalStateException(command + ": " + result.errorMessage());
        }
    }

    /** Copies QEMU's logs to the log directory of {@code ./belay test}. */
    private void saveLogs() {
        var logs = System.getenv("BELAY_LAB_LOGS");
        if (logs != null) {
            var copy = Path.of(logs, LocalTime.now(ZoneId.systemDefault()) + "-qemu");
            var script =
                    "mkdir -p \"$1\" && cd \"$0\" && find run -name '*.log*' -exec cp --parents -t \"$1\" {} +";
            Tool.run(
                    Duration.ofSeconds(30),
                    List.of("sh", "-c", script, dir.toString(), copy.toString()));
        }
    }

    @Override
    public void close() throws IOException {
        renewals.shutdownNow();
        try {
            saveLogs();
            awaitResult(hypervisor.replicas().killAll());
        } finally {
            ip("link", "del", bridge);
            freeNetwork(networkNumber);
            try (var files = Files.walk(dir)) {
                for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
    }
}
