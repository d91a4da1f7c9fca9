package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BiConsumer;

/**
 * A test fixture for a VM that is replicated between two servers, {@code a} and {@code b}, which
 * share a bridge. The guest echoes lines on port 7, stores lines on port 8, and can run a shell on
 * port 10.
 *
 * <p>Each replica (the VM's process on one server) is identified by an increasing number, its
 * epoch. A sync copies the primary's state to a new secondary.
 */
final class PairLab implements AutoCloseable {
    static final String VM = "web";
    private static final int GUEST_NUMBER = 1;

    final QemuLab a;
    final QemuLab b;

    /** The progress reports of the latest sync, in order. */
    final ConcurrentLinkedQueue<String> progressReports = new ConcurrentLinkedQueue<>();

    private VmSpec spec;

    private PairPurpose purpose = PairPurpose.LOCKSTEP;

    PairLab() throws IOException {
        this(PairSettings.DEFAULT);
    }

    PairLab(PairSettings pairSettings) throws IOException {
        this(pairSettings, StorageSettings.DEFAULT);
    }

    PairLab(PairSettings pairSettings, StorageSettings storage) throws IOException {
        a = new QemuLab(0, pairSettings, storage);
        try {
            b = new QemuLab(1, pairSettings, storage);
        } catch (IOException | RuntimeException e) {
            a.close();
            throw e;
        }
        spec = a.spec(VM, GUEST_NUMBER, List.of(disk("root"))).withLevel(ProtectionLevel.SYSTEM);
    }

    /**
     * Returns the VM's specification, which by default has one CPU, one mirrored disk and one NIC.
     */
    VmSpec spec() {
        return spec;
    }

    void useSpec(VmSpec newSpec) {
        spec = newSpec;
    }

    void useSpec(VmSpec newSpec, PairPurpose newPurpose) {
        spec = newSpec;
        purpose = newPurpose;
    }

    static DiskSpec disk(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 32);
    }

    static Optional<KernelBoot> bootWithArgument(VmSpec spec, String argument) {
        return spec.kernelBoot()
                .map(boot ->
                        new KernelBoot(
                                boot.kernel(), boot.initrd(), boot.commandLine() + " " + argument));
    }

    ReplicaId replicaId(int epoch) {
        return a.replicaId(VM, epoch);
    }

    String guestAddress() {
        return a.guestAddress(GUEST_NUMBER);
    }

    boolean isReachableOverIpv4(Duration timeout) {
        return isReachable(guestAddress(), timeout);
    }

    /** Returns the link-local address of the guest's first NIC. */
    String guestIpv6Address() {
        return "fe80::5054:ff:fe78:%d%%%s".formatted(10 + GUEST_NUMBER, a.bridge);
    }

    boolean isReachableOverIpv6(Duration timeout) {
        return isReachable(guestIpv6Address(), timeout);
    }

    void dropIpv6InPacketFilter(QemuLab server) {
        var names = TapNames.of(server.settings);
        var rule =
                "insert rule netdev %s %s ether type ip6 drop"
                        .formatted(names.filterTableName(), names.taps(spec).getFirst());
        var result = Tool.run(Duration.ofSeconds(30), List.of("nft", rule));
        assertThat(result.status()).as(result.output()).isZero();
    }

    private static boolean isReachable(String host, Duration timeout) {
        try {
            return QemuLab.sendLine(host, 7, "hello", timeout).equals("1 hello");
        } catch (IOException e) {
            return false;
        }
    }

    void start(QemuLab server, int epoch) throws InterruptedException {
        QemuLab.awaitResult(
                server.hypervisor()
                        .replicas()
                        .start(
                                replicaId(epoch),
                                spec(),
                                epoch == 1 ? DiskHistory.NONE : DiskHistory.HAS_RUN));
        a.awaitEcho(GUEST_NUMBER);
    }

    List<Timing> sync(QemuLab primary, int primaryEpoch, QemuLab secondary, int secondaryEpoch) {
        return QemuLab.awaitResult(startSync(primary, primaryEpoch, secondary, secondaryEpoch));
    }

    CompletionStage<List<Timing>> startSync(
            QemuLab primary, int primaryEpoch, QemuLab secondary, int secondaryEpoch) {
        progressReports.clear();
        return startSync(
                primary,
                primaryEpoch,
                secondary,
                secondaryEpoch,
                (stage, percent) -> progressReports.add(stage + " " + percent));
    }

    CompletionStage<List<Timing>> startSync(
            QemuLab primary,
            int primaryEpoch,
            QemuLab secondary,
            int secondaryEpoch,
            BiConsumer<SyncStage, Integer> onProgress) {
        var address =
                QemuLab.awaitResult(
                        secondary
                                .hypervisor()
                                .pairs()
                                .prepareSecondary(
                                        replicaId(secondaryEpoch),
                                        replicaId(primaryEpoch),
                                        purpose,
                                        spec(),
                                        DiskHistory.HAS_RUN));
        return primary.hypervisor()
                .pairs()
                .sync(replicaId(primaryEpoch), replicaId(secondaryEpoch), address, onProgress);
    }

    /** Gives the VM a shell and a second disk, /dev/vdb. */
    void useDataDisk(DiskSpec dataDisk, PairPurpose newPurpose) {
        useSpec(
                spec.withKernelBoot(bootWithArgument(spec, "belay.shell=10"))
                        .withDisks(
                                List.of(disk("root").withFastPath(dataDisk.fastPath()), dataDisk))
                        .withLevel(
                                newPurpose == PairPurpose.LOCKSTEP
                                        ? ProtectionLevel.SYSTEM
                                        : ProtectionLevel.RESTART),
                newPurpose);
    }

    void runInGuest(String script) throws IOException {
        assertThat(
                        a.sendToGuest(
                                GUEST_NUMBER,
                                10,
                                "(%s) </dev/null >/tmp/out 2>&1 && echo ok || xargs </tmp/out"
                                        .formatted(script),
                                Duration.ofMinutes(2)))
                .as(script)
                .isEqualTo("ok");
    }

    /**
     * Starts eight writers in the guest. Each repeatedly overwrites its own region of /dev/vdb
     * without flushing.
     */
    void startWriters(int blocksPerWriter) throws IOException {
        runInGuest(
                "for n in 0 1 2 3 4 5 6 7; do while dd if=/dev/urandom of=/dev/vdb bs=4k oflag=direct conv=notrunc seek=$((n * %1$d)) count=%1$d; do :; done 2>/dev/null & done"
                        .formatted(blocksPerWriter));
    }

    void awaitWrites(QemuLab server, int epoch, int count) {
        Callable<Long> writeCount =
                () ->
                        qmp(server, epoch)
                                .run("query-blockstats")
                                .at("/1/stats/wr_operations")
                                .asLong();
        var waiter = await().atMost(Duration.ofMinutes(2)).pollInterval(Duration.ofMillis(20));
        long initialCount = waiter.until(writeCount, _ -> true);
        waiter.until(writeCount, currentCount -> currentCount >= initialCount + count);
    }

    static Path diskFile(QemuLab server, String name) {
        return server.settings.disksDir().resolve("legs").resolve(VM).resolve(name);
    }

    /**
     * Syncs the secondary and waits until its server confirms the sync. Returns a description of
     * how the disks were copied.
     */
    String establishPair(QemuLab primary, int primaryEpoch, QemuLab secondary, int secondaryEpoch) {
        var syncMethod = sync(primary, primaryEpoch, secondary, secondaryEpoch).getFirst().step();
        QemuLab.awaitResult(
                secondary
                        .hypervisor()
                        .pairs()
                        .awaitSync(replicaId(secondaryEpoch), replicaId(primaryEpoch)));
        return syncMethod;
    }

    void kill(QemuLab server, int epoch) {
        QemuLab.awaitResult(
                server.hypervisor()
                        .replicas()
                        .stop(replicaId(epoch).vm(), replicaId(epoch).epoch(), StopMode.KILL));
    }

    /** Returns the server of a replica, for tests in which the servers take turns. */
    QemuLab serverOf(int epoch) {
        return epoch % 2 == 1 ? a : b;
    }

    void enterLockstep(int primaryEpoch) {
        establishPair(
                serverOf(primaryEpoch), primaryEpoch, serverOf(primaryEpoch + 1), primaryEpoch + 1);
    }

    /** Kills the primary, and lets the secondary with the next epoch continue alone. */
    void failOver(int primaryEpoch) throws IOException, InterruptedException {
        var survivor = serverOf(primaryEpoch + 1);
        qemuProcess(serverOf(primaryEpoch), primaryEpoch).destroyForcibly();
        RealPairTest.awaitEvent(survivor, ReplicaEvent.PeerLost.class);
        QemuLab.awaitResult(
                survivor.hypervisor()
                        .pairs()
                        .goSolo(replicaId(primaryEpoch + 1), replicaId(primaryEpoch)));
        kill(serverOf(primaryEpoch), primaryEpoch);
    }

    long storedLineCount() throws IOException {
        return Long.parseLong(
                a.sendToGuest(GUEST_NUMBER, 8, "?", Duration.ofSeconds(30)).split(" ", 2)[0]);
    }

    ProcessHandle qemuProcess(QemuLab server, int epoch) throws IOException {
        return replicaProcess(server, epoch, ReplicaFiles.Role.QEMU);
    }

    ProcessHandle relayProcess(QemuLab server, int epoch) throws IOException {
        var replicaId = replicaId(epoch);
        var files = ReplicaFiles.of(server.settings.runDir(), replicaId.vm(), replicaId.epoch());
        var pidAndStartTime = Files.readString(files.relay().pidFile()).split(" ", -1);
        return ProcessHandle.of(Long.parseLong(pidAndStartTime[0])).orElseThrow();
    }

    ProcessHandle replicaProcess(QemuLab server, int epoch, ReplicaFiles.Role role)
            throws IOException {
        var replicaId = replicaId(epoch);
        var files = ReplicaFiles.of(server.settings.runDir(), replicaId.vm(), replicaId.epoch());
        var manifest = Manifest.read(files.manifest()).orElseThrow();
        var process =
                (role == ReplicaFiles.Role.QEMU ? manifest.qemu() : manifest.storage())
                        .orElseThrow();
        return ProcessHandle.of(process.program().pid()).orElseThrow();
    }

    static void sendSignal(ProcessHandle process, String signalName) {
        Tool.run(
                Duration.ofSeconds(30),
                List.of("kill", "-" + signalName, Long.toString(process.pid())));
    }

    static int niceValue(ProcessHandle process) {
        var command = List.of("ps", "-o", "ni=", "-p", Long.toString(process.pid()));
        return Integer.parseInt(Tool.run(Duration.ofMinutes(1), command).output().strip());
    }

    /** Resumes a QEMU for which the work waits, and asserts its priority until the work is done. */
    static void assertRaisesPriority(ProcessHandle stoppedQemu, CompletionStage<?> work) {
        await().atMost(Duration.ofMinutes(1))
                .pollInterval(Duration.ofMillis(10))
                .until(() -> niceValue(stoppedQemu) < 0);
        sendSignal(stoppedQemu, "CONT");
        QemuLab.awaitResult(work);
        assertThat(niceValue(stoppedQemu)).isZero();
    }

    /** Makes the guests' bridge unavailable until the returned handle is closed. */
    Closeable hideBridge() {
        var hiddenName = a.bridge + "x";
        renameBridge(a.bridge, hiddenName);
        return () -> {
            renameBridge(hiddenName, a.bridge);
            QemuLab.ip("link", "set", a.bridge, "up");
        };
    }

    private static void renameBridge(String bridge, String name) {
        QemuLab.ip("link", "set", bridge, "down");
        QemuLab.ip("link", "set", bridge, "name", name);
    }

    PairQmp qmp(QemuLab server, int epoch) {
        return new PairQmp(replicaId(epoch), () -> server.hypervisor().qmp(replicaId(epoch)));
    }

    PairQmp storageQmp(QemuLab server, int epoch) {
        return new PairQmp(
                replicaId(epoch), () -> server.hypervisor().storageQmp(replicaId(epoch)));
    }

    @Override
    public void close() throws IOException {
        try {
            a.close();
        } finally {
            b.close();
        }
    }
}
