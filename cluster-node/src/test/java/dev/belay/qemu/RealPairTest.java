package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairPurpose;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.CopyCounters;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests real guests that run in lockstep as a pair of replicas: a primary and a secondary on
 * different servers. The secondary keeps its disk writes since the last checkpoint in overlay
 * files, and merges them into its disk when it takes over. After a failure, the cluster would
 * choose one replica to continue alone. The tests simulate that decision by calling {@code
 * goSolo(survivor, formerPeer)}.
 *
 * <p>A replica is identified by its server and epoch, as in {@code (lab.a, 1)}. The guest counts
 * the requests to port 7 in memory, and stores a line on its disk for each request to port 8. In
 * the names of files and block nodes, "leg" means a server's copy of a disk. The tests need root
 * and the BELAY_* environment variables.
 */
@Tag("lockstep")
@Timeout(900)
class RealPairTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Pattern WRITABLE_MAPPING =
            Pattern.compile(
                    "(?s) rw-p .*?\\nSize: +(\\d+).*?\\nAnonymous: +(\\d+).*?\\nAnonHugePages: +(\\d+)");

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private static void printTiming(String label, List<Timing> timings) {
        System.out.println("measured: " + label + " " + timings);
    }

    private static void printTiming(String label, long startNanos) {
        System.out.printf(
                "measured: %s %d ms%n", label, (System.nanoTime() - startNanos) / 1_000_000);
    }

    static <T extends ReplicaEvent> T awaitEvent(QemuLab server, Class<T> type)
            throws InterruptedException {
        return type.cast(awaitEvent(server, type::isInstance));
    }

    private static ReplicaEvent awaitEvent(QemuLab server, Predicate<ReplicaEvent> filter)
            throws InterruptedException {
        while (true) {
            var event = server.nextEvent(TIMEOUT);
            System.out.println("measured: received event " + event);
            if (filter.test(event)) {
                return event;
            }
        }
    }

    /** Asserts that the replica runs alone and that its QEMU has no replication objects left. */
    private void assertStandalone(QemuLab server, int epoch) {
        var qmp = lab.qmp(server, epoch);
        assertThat(qmp.blockNodes().keySet())
                .filteredOn(blockNode -> !blockNode.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "leg0L." + lab.replicaId(epoch).epoch());
        assertThat(qmp.chardevs().keySet()).containsExactlyInAnyOrder("qmp0", "serial0");
        assertThat(qmp.blockJobs()).isEmpty();
        assertThat(qmp.runState()).isEqualTo("running");
        assertThat(server.hypervisor().replicas().runningReplicas())
                .filteredOn(status -> status.replicaId().equals(lab.replicaId(epoch)))
                .allSatisfy(status -> assertThat(status.pairRole()).isEqualTo(new PairRole.Alone()))
                .hasSize(1);
    }

    /** Returns how much of each copy of the guest's memory is in huge pages, of what is in use. */
    private List<Double> hugePageShares(ProcessHandle qemu) throws IOException {
        return WRITABLE_MAPPING
                .matcher(Files.readString(Path.of("/proc/" + qemu.pid() + "/smaps")))
                .results()
                .filter(mapping ->
                        Long.parseLong(mapping.group(1)) >= lab.spec().memoryMiB() * 1024L)
                .map(mapping ->
                        Double.parseDouble(mapping.group(3)) / Long.parseLong(mapping.group(2)))
                .toList();
    }

    @Test
    void connectionsSurviveThreeSuccessiveFailures() throws Exception {
        lab.start(lab.a, 1);
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            memoryClient.awaitMoreReplies(20);
            diskClient.awaitMoreReplies(20);
            var startNanos = System.nanoTime();
            var timings = lab.sync(lab.a, 1, lab.b, 2);
            printTiming("prepare and sync", startNanos);
            printTiming("first sync", timings);
            assertThat(lab.progressReports).contains("DISKS 100", "MEMORY 100", "LOCKSTEP 100");
            memoryClient.awaitMoreReplies(50);
            diskClient.awaitMoreReplies(50);
            System.out.println(
                    "measured: max latency in ms: "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            // Until it takes over, the secondary holds two copies of the guest's memory. Both must
            // use huge pages.
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(hugePageShares(lab.qemuProcess(lab.b, 2)))
                                    .hasSize(2)
                                    .allMatch(share -> share > 0.95));

            startNanos = System.nanoTime();
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            printTiming("primary killed -> PeerLost", startNanos);
            // The secondary has prepared to take over, but stays paused until goSolo is called.
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> lab.qmp(lab.b, 2).runState().equals("paused"));
            printTiming("primary killed -> secondary ready", startNanos);
            timings =
                    awaitResult(
                            lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            printTiming("primary killed -> guest resumed", startNanos);
            printTiming("takeover", timings);
            memoryClient.awaitMoreReplies(50);
            diskClient.awaitMoreReplies(50);
            System.out.println(
                    "measured: max latency in ms: "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            assertStandalone(lab.b, 2);
            assertThat(lab.b.hypervisor().inspector().lockstepStatistics()).isEmpty();

            printTiming("second sync", lab.sync(lab.b, 2, lab.a, 3));
            memoryClient.awaitMoreReplies(30);
            diskClient.awaitMoreReplies(30);
            System.out.println(
                    "measured: max latency in ms: "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            startNanos = System.nanoTime();
            lab.qemuProcess(lab.a, 3).destroyForcibly();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            printTiming("secondary killed -> PeerLost", startNanos);
            timings =
                    awaitResult(
                            lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(3)));
            printTiming("secondary killed -> guest resumed", startNanos);
            printTiming("goSolo completed", timings);
            memoryClient.awaitMoreReplies(30);
            diskClient.awaitMoreReplies(30);
            System.out.println(
                    "measured: max latency in ms: "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            assertStandalone(lab.b, 2);

            printTiming("third sync", lab.sync(lab.b, 2, lab.a, 4));
            memoryClient.awaitMoreReplies(30);
            diskClient.awaitMoreReplies(30);
            System.out.println(
                    "measured: max latency in ms: "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            startNanos = System.nanoTime();
            PairLab.sendSignal(lab.qemuProcess(lab.b, 2), "STOP");
            awaitEvent(lab.b, ReplicaEvent.Hung.class);
            printTiming("primary paused -> Hung", startNanos);
            timings =
                    awaitResult(
                            lab.a.hypervisor().pairs().goSolo(lab.replicaId(4), lab.replicaId(2)));
            printTiming("primary paused -> guest resumed", startNanos);
            printTiming("takeover", timings);
            memoryClient.awaitMoreReplies(30);
            diskClient.awaitMoreReplies(30);
            System.out.println(
                    "measured: max latency in ms: "
                            + memoryClient.getAndResetMaxLatencyMillis()
                            + " "
                            + diskClient.getAndResetMaxLatencyMillis());
            assertStandalone(lab.a, 4);
            awaitResult(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.replicaId(2).vm(), lab.replicaId(2).epoch(), StopMode.KILL));
            memoryClient.awaitMoreReplies(30);
            var acknowledgedWrites = diskClient.lastSequenceNumber();
            var storedLines = lab.storedLineCount();
            // The count is inexact because the client keeps writing.
            assertThat(storedLines)
                    .isBetween(acknowledgedWrites, diskClient.lastSequenceNumber() + 1);
        }
    }

    @Test
    void vmRunsStandaloneWhenSecondaryDiesDuringSync() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            diskClient.awaitMoreReplies(5);
            var epoch = 2;
            for (var killPoint :
                    List.of(
                            Map.entry(SyncStage.DISKS, 0),
                            Map.entry(SyncStage.DISKS, 100),
                            Map.entry(SyncStage.MEMORY, 0),
                            Map.entry(SyncStage.MEMORY, 100),
                            Map.entry(SyncStage.LOCKSTEP, 0),
                            Map.entry(SyncStage.LOCKSTEP, 50))) {
                var secondaryReplicaId = lab.replicaId(epoch);
                var address =
                        awaitResult(
                                lab.b
                                        .hypervisor()
                                        .pairs()
                                        .prepareSecondary(
                                                secondaryReplicaId,
                                                lab.replicaId(1),
                                                PairPurpose.LOCKSTEP,
                                                lab.spec(),
                                                DiskHistory.HAS_RUN));
                var qemu = lab.qemuProcess(lab.b, epoch);
                var sync =
                        lab.a
                                .hypervisor()
                                .pairs()
                                .sync(
                                        lab.replicaId(1),
                                        secondaryReplicaId,
                                        address,
                                        (stage, percent) -> {
                                            // The first reported percentage may be above 0.
                                            if (stage == killPoint.getKey()
                                                    && percent >= killPoint.getValue()) {
                                                qemu.destroyForcibly();
                                                qemu.onExit().join();
                                            }
                                        });
                var startNanos = System.nanoTime();
                assertThatThrownBy(() -> awaitResult(sync))
                        .isInstanceOf(HypervisorException.class)
                        .satisfies(e ->
                                System.out.println(
                                        "measured: " + killPoint + ": " + e.getMessage()))
                        .hasMessageContaining("keeps running standalone");
                printTiming("failed sync", startNanos);
                assertStandalone(lab.a, 1);
                diskClient.awaitMoreReplies(10);
                epoch++;
            }
            System.out.println(
                    "measured: max latency in ms: " + diskClient.getAndResetMaxLatencyMillis());
            lab.sync(lab.a, 1, lab.b, epoch);
            diskClient.awaitMoreReplies(10);
            // The primary can also leave lockstep while the secondary is healthy.
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(epoch)));
            assertStandalone(lab.a, 1);
            diskClient.awaitMoreReplies(10);
        }
        assertThat(lab.a.events).isEmpty();
    }

    @Test
    void secondaryThatNeverReachedLockstepCannotTakeOver() throws Exception {
        lab.start(lab.a, 1);
        awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.replicaId(2),
                                lab.replicaId(1),
                                PairPurpose.LOCKSTEP,
                                lab.spec(),
                                DiskHistory.HAS_RUN));
        var lockstepReached =
                lab.b
                        .hypervisor()
                        .pairs()
                        .awaitSync(lab.replicaId(2), lab.replicaId(1))
                        .toCompletableFuture();
        assertThatThrownBy(() ->
                        awaitResult(
                                lab.b
                                        .hypervisor()
                                        .pairs()
                                        .goSolo(lab.replicaId(2), lab.replicaId(1))))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("never in lockstep");
        assertThat(lockstepReached).isNotDone();
        awaitResult(
                lab.b
                        .hypervisor()
                        .replicas()
                        .stop(lab.replicaId(2).vm(), lab.replicaId(2).epoch(), StopMode.KILL));
        assertThatThrownBy(() ->
                        awaitResult(
                                lab.b
                                        .hypervisor()
                                        .replicas()
                                        .start(lab.replicaId(3), lab.spec(), DiskHistory.HAS_RUN)))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("are incomplete");
        assertThat(lockstepReached).isCompletedExceptionally();
    }

    @Test
    void pairIsReattachedAfterBothNodesRestart() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            var timings = lab.sync(lab.a, 1, lab.b, 2);
            assertThat(timings).isNotEmpty();
            diskClient.awaitMoreReplies(10);
            awaitSecondaryInLockstep();
            awaitCheckpointStatistics();
            lab.a.simulateNodeRestart();
            lab.b.simulateNodeRestart();
            assertThat(awaitResult(lab.a.hypervisor().replicas().reattach()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Primary(lab.replicaId(2)));
            assertThat(awaitResult(lab.b.hypervisor().replicas().reattach()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Secondary(lab.replicaId(1)));
            // The secondary's new node process must detect that the pair is already in lockstep.
            awaitSecondaryInLockstep();
            diskClient.awaitMoreReplies(10);
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            assertStandalone(lab.b, 2);
        }
    }

    @Test
    void syncInterruptedByNodeRestartIsRolledBack() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            var disksCopied = new CompletableFuture<Void>();
            var address =
                    awaitResult(
                            lab.b
                                    .hypervisor()
                                    .pairs()
                                    .prepareSecondary(
                                            lab.replicaId(2),
                                            lab.replicaId(1),
                                            PairPurpose.LOCKSTEP,
                                            lab.spec(),
                                            DiskHistory.HAS_RUN));
            var oldHypervisor = lab.a.hypervisor();
            oldHypervisor
                    .pairs()
                    .sync(
                            lab.replicaId(1),
                            lab.replicaId(2),
                            address,
                            (stage, _) -> {
                                if (stage == SyncStage.MEMORY) {
                                    disksCopied.complete(null);
                                    // Block the sync, as if the node process had died here.
                                    new CompletableFuture<Void>()
                                            .orTimeout(5, TimeUnit.SECONDS)
                                            .join();
                                }
                            });
            disksCopied.get(60, TimeUnit.SECONDS);
            lab.a.simulateNodeRestart();
            awaitResult(lab.a.hypervisor().replicas().reattach());
            for (var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
                    !(lab.a.hypervisor().replicas().runningReplicas().getFirst().pairRole()
                            instanceof PairRole.Alone);
                    Thread.sleep(20)) {
                assertThat(System.nanoTime()).isLessThan(deadlineNanos);
            }
            assertStandalone(lab.a, 1);
            diskClient.awaitMoreReplies(10);
            // The secondary cannot be reused, because delayed writes from the old sync may still
            // reach it.
            assertThatThrownBy(() ->
                            awaitResult(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .sync(
                                                    lab.replicaId(1),
                                                    lab.replicaId(2),
                                                    address,
                                                    (_, _) -> {})))
                    .hasMessageContaining("already ended");
        }
    }

    /** Starts a guest in lockstep, and returns a client that keeps writing to its disk. */
    private SequenceCheckingClient startWritingInLockstep() throws Exception {
        lab.start(lab.a, 1);
        var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8);
        try {
            lab.sync(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(20);
            awaitSecondaryInLockstep();
            return diskClient;
        } catch (Exception | Error e) {
            diskClient.close();
            throw e;
        }
    }

    @Test
    void bothDisksKeepWritesWhenBothReplicasDie() throws Exception {
        long acknowledgedWrites;
        try (var diskClient = startWritingInLockstep()) {
            PairLab.sendSignal(lab.qemuProcess(lab.b, 2), "STOP");
            PairLab.sendSignal(lab.qemuProcess(lab.a, 1), "STOP");
            acknowledgedWrites = diskClient.lastSequenceNumber();
            lab.qemuProcess(lab.b, 2).destroyForcibly();
            lab.qemuProcess(lab.a, 1).destroyForcibly();
        }
        assertBothDiskCopiesContain(acknowledgedWrites);
    }

    /**
     * Waits for both QEMUs to exit, then boots from each server's disk copy and checks that no
     * acknowledged write is missing.
     */
    private void assertBothDiskCopiesContain(long acknowledgedWrites) throws Exception {
        awaitEvent(lab.a, ReplicaEvent.Exited.class);
        awaitEvent(lab.b, ReplicaEvent.Exited.class);
        lab.start(lab.b, 3);
        assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
        awaitResult(
                lab.b
                        .hypervisor()
                        .replicas()
                        .stop(lab.replicaId(3).vm(), lab.replicaId(3).epoch(), StopMode.KILL));
        lab.start(lab.a, 4);
        assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
    }

    /**
     * QEMU's "yank" command forcibly closes a list of connections, but does nothing if any of them
     * is missing. A connection can be missing when a takeover is retried.
     */
    @Test
    void missingConnectionDoesNotPreventYankingOthers() throws Exception {
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        lab.qmp(lab.b, 2).yankMigration(List.of("gone"));
        awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
    }

    /**
     * Disconnects the two running replicas, and waits until the secondary is paused and ready to
     * take over.
     */
    private void disconnectPair() throws Exception {
        lab.qmp(lab.b, 2)
                .yank(connection -> connection.path("type").asString().equals("migration"));
        awaitEvent(lab.a, ReplicaEvent.PeerLost.class);
        awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
        Awaitility.await()
                .atMost(TIMEOUT)
                .until(() -> lab.qmp(lab.b, 2).runState().equals("paused"));
    }

    @Test
    void primaryCanContinueAfterSecondaryPreparedToTakeOver() throws Exception {
        try (var diskClient = startWritingInLockstep()) {
            disconnectPair();
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            awaitResult(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.replicaId(2).vm(), lab.replicaId(2).epoch(), StopMode.KILL));
            diskClient.awaitMoreReplies(20);
            assertStandalone(lab.a, 1);

            lab.sync(lab.a, 1, lab.b, 3);
            diskClient.awaitMoreReplies(10);
            awaitResult(lab.b.hypervisor().pairs().awaitSync(lab.replicaId(3), lab.replicaId(1)));
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(3), lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            var acknowledgedWrites = diskClient.lastSequenceNumber();
            assertThat(lab.storedLineCount())
                    .isBetween(acknowledgedWrites, diskClient.lastSequenceNumber() + 1);
        }
    }

    @Test
    void bothDisksKeepWritesWhenReplicasDisconnectAndThenDie() throws Exception {
        long acknowledgedWrites;
        try (var diskClient = startWritingInLockstep()) {
            disconnectPair();
            acknowledgedWrites = diskClient.lastSequenceNumber();
            lab.qemuProcess(lab.b, 2).destroyForcibly();
            lab.qemuProcess(lab.a, 1).destroyForcibly();
        }
        assertBothDiskCopiesContain(acknowledgedWrites);
    }

    /**
     * Pauses and returns the secondary's storage daemon. The daemon must be idle first, or QEMU
     * would block on pending I/O and not detect the loss of the primary. The relay is paused too,
     * because it would otherwise start one more checkpoint, which flushes the secondary's disk.
     */
    private ProcessHandle stallSecondaryDiskAndKillPrimary() throws Exception {
        var relay = lab.relayProcess(lab.a, 1);
        PairLab.sendSignal(relay, "STOP");
        PairLab.sendSignal(lab.qemuProcess(lab.a, 1), "STOP");
        var storageDaemon = lab.replicaProcess(lab.b, 2, ReplicaFiles.Role.STORAGE);
        var ioStatsFile = Path.of("/proc/" + storageDaemon.pid() + "/io");
        var previousStats = new AtomicReference<>("");
        Awaitility.await()
                .atMost(TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> {
                    var currentStats = Files.readString(ioStatsFile);
                    return previousStats.getAndSet(currentStats).equals(currentStats);
                });
        PairLab.sendSignal(storageDaemon, "STOP");
        lab.qemuProcess(lab.a, 1).destroyForcibly();
        relay.destroyForcibly();
        return storageDaemon;
    }

    /**
     * After the restart, the overlays must be gone, leaving only the disk copy and its three
     * metadata files.
     */
    @Test
    @Tag("smoke")
    void restartAfterCrashDuringTakeoverKeepsLatestWrites() throws Exception {
        long acknowledgedWrites;
        try (var diskClient = startWritingInLockstep()) {
            // The stalled disk keeps the secondary from merging its overlays.
            stallSecondaryDiskAndKillPrimary();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> readOverlayMarker().contains("OVERLAID"));
            acknowledgedWrites = diskClient.lastSequenceNumber();
            lab.qemuProcess(lab.b, 2).destroyForcibly();
        }
        awaitEvent(lab.b, ReplicaEvent.Exited.class);
        lab.start(lab.b, 3);
        assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
        assertThat(lab.b.settings.disksDir().resolve("legs/web").toFile().list())
                .containsExactlyInAnyOrder(
                        "root.raw", "root.raw.changes", "filled.json", "since.json", "flushes");
    }

    /** Writes after the takeover must not be overwritten with the older data in the overlays. */
    @Test
    void crashRightAfterTakeoverLosesNoWrites() throws Exception {
        long acknowledgedWrites;
        try (var diskClient = startWritingInLockstep()) {
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            var repliesBefore = diskClient.replyCount();
            var takeover = lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1));
            for (var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
                    diskClient.replyCount() < repliesBefore + 2;
                    Thread.sleep(0, 100_000)) {
                diskClient.assertNoFailure();
                assertThat(System.nanoTime()).isLessThan(deadlineNanos);
            }
            // A marker file makes the next start merge the overlays. The marker must be gone by
            // now, because that merge would overwrite the guest's new writes.
            var markerExists =
                    lab.b.settings.disksDir().resolve("legs/web/mark.json").toFile().exists();
            System.out.println(
                    "measured: guest replies again, "
                            + (takeover.toCompletableFuture().isDone()
                                    ? "goSolo completed"
                                    : "goSolo still running"));
            assertThat(markerExists).isFalse();
            PairLab.sendSignal(lab.qemuProcess(lab.b, 2), "STOP");
            acknowledgedWrites = diskClient.lastSequenceNumber();
            lab.qemuProcess(lab.b, 2).destroyForcibly();
        }
        awaitEvent(lab.b, ReplicaEvent.Exited.class);
        lab.start(lab.b, 3);
        assertThat(lab.storedLineCount()).isBetween(acknowledgedWrites, acknowledgedWrites + 1);
        assertThat(lab.b.settings.disksDir().resolve("legs/web").toFile().list())
                .containsExactlyInAnyOrder(
                        "root.raw", "root.raw.changes", "filled.json", "since.json", "flushes");
    }

    /**
     * Until the takeover completes, the latest writes exist only in memory and in temporary overlay
     * files.
     */
    @Test
    void diskStallDelaysTakeoverWithoutDataLoss() throws Exception {
        try (var diskClient = startWritingInLockstep()) {
            var storageDaemon = stallSecondaryDiskAndKillPrimary();
            awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
            var repliesBefore = diskClient.replyCount();
            var takeover =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.replicaId(2), lab.replicaId(1))
                            .toCompletableFuture();
            Thread.sleep(3000);
            assertThat(takeover).isNotDone();
            assertThat(diskClient.replyCount()).isBetween(repliesBefore, repliesBefore + 1);
            assertThat(PairLab.niceValue(lab.qemuProcess(lab.b, 2)))
                    .as("QEMU's priority is raised during the takeover")
                    .isNegative();
            assertThat(PairLab.niceValue(storageDaemon))
                    .as("the storage daemon's priority is raised too")
                    .isNegative();
            PairLab.sendSignal(storageDaemon, "CONT");
            printTiming("takeover on a disk that stalled for 3 s", awaitResult(takeover));
            diskClient.awaitMoreReplies(10);
            assertStandalone(lab.b, 2);
            assertThat(PairLab.niceValue(lab.qemuProcess(lab.b, 2))).isZero();
            assertThat(PairLab.niceValue(storageDaemon)).isZero();
            var acknowledgedWrites = diskClient.lastSequenceNumber();
            assertThat(lab.storedLineCount())
                    .isBetween(acknowledgedWrites, diskClient.lastSequenceNumber() + 1);
        }
    }

    /**
     * The first attempt fails because the bridge is missing. The retry must not merge the overlays
     * again, because the disks now hold newer data.
     */
    @Test
    void retriedTakeoverResumesWhereItFailed() throws Exception {
        try (var diskClient = startWritingInLockstep()) {
            try (var _ = lab.hideBridge()) {
                lab.qemuProcess(lab.a, 1).destroyForcibly();
                awaitEvent(lab.b, ReplicaEvent.PeerLost.class);
                var qmp = lab.qmp(lab.b, 2);
                Awaitility.await()
                        .atMost(TIMEOUT)
                        .until(() ->
                                PairQmp.areOverlaysMerged(qmp.blockNodes(), 0)
                                        && readOverlayMarker().isEmpty());
                assertThatThrownBy(() ->
                                awaitResult(
                                        lab.b
                                                .hypervisor()
                                                .pairs()
                                                .goSolo(lab.replicaId(2), lab.replicaId(1))))
                        .hasMessageContaining(lab.a.bridge);
                assertThat(qmp.runState()).isEqualTo("paused");
            }
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            assertStandalone(lab.b, 2);
            assertThat(readOverlayMarker()).isEmpty();
            var acknowledgedWrites = diskClient.lastSequenceNumber();
            assertThat(lab.storedLineCount())
                    .isBetween(acknowledgedWrites, diskClient.lastSequenceNumber() + 1);
        }
    }

    /** The kernel refuses to flush a device in the overlay's place. The retry then succeeds. */
    @Test
    void failedFlushAtTakeoverMakesCopySuspect() throws Exception {
        new CopyCounters(lab.b.settings).enable();
        try (var diskClient = startWritingInLockstep()) {
            var overlay =
                    new DiskCopyPaths(lab.b.settings)
                            .activeOverlay(
                                    lab.spec().name(),
                                    lab.spec().disks().getFirst(),
                                    lab.replicaId(2).epoch());
            var moved = Files.move(overlay, overlay.resolveSibling("moved"));
            Files.createSymbolicLink(overlay, Path.of("/dev/null"));

            lab.qemuProcess(lab.a, 1).destroyForcibly();

            awaitEvent(
                    lab.b,
                    event ->
                            event
                                            instanceof
                                            ReplicaEvent.CopyReported(_, VmInput.CopyChecked report)
                                    && report.check().verdict() == CopyVerdict.SUSPECT);
            Files.move(moved, overlay, StandardCopyOption.ATOMIC_MOVE);
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(2), lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            assertThat(overlay.resolveSibling("stamp.json"))
                    .content()
                    .contains("could not be flushed at a takeover");
        }
    }

    /** The marker contains "OVERLAID" while the overlays hold writes that must be merged. */
    private String readOverlayMarker() throws IOException {
        var markerFile = lab.b.settings.disksDir().resolve("legs/web/mark.json");
        return Files.exists(markerFile) ? Files.readString(markerFile) : "";
    }

    /**
     * The guest resumes on the secondary, but the takeover cannot finish, because the secondary's
     * disk has failed.
     */
    @Test
    void diskFailureDuringTakeoverLosesNoData() throws Exception {
        long acknowledgedWrites;
        try (var diskClient = startWritingInLockstep()) {
            assertThat(blockNodesThatIgnoreFlushes())
                    .containsExactlyInAnyOrder("active0-file", "hidden0-file");
            PairLab.sendSignal(lab.qemuProcess(lab.a, 1), "STOP");
            lab.replicaProcess(lab.b, 2, ReplicaFiles.Role.STORAGE).destroyForcibly();
            lab.qemuProcess(lab.a, 1).destroyForcibly();
            awaitEvent(lab.b, ReplicaEvent.DiskFailed.class);
            var takeover =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.replicaId(2), lab.replicaId(1))
                            .toCompletableFuture();
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> lab.qmp(lab.b, 2).runState(), status -> !status.equals("paused"));
            assertThat(takeover).isNotDone();
            assertThat(readOverlayMarker()).contains("OVERLAID");
            assertThat(blockNodesThatIgnoreFlushes())
                    .as("overlays must be flushed once the guest depends on them")
                    .isEmpty();
            acknowledgedWrites = diskClient.lastSequenceNumber();
            awaitResult(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.replicaId(2).vm(), lab.replicaId(2).epoch(), StopMode.KILL));
            assertThatThrownBy(() -> awaitResult(takeover))
                    .hasMessageContaining("writes are preserved");
        }
        lab.start(lab.b, 3);
        assertThat(lab.storedLineCount()).isGreaterThanOrEqualTo(acknowledgedWrites);
    }

    private List<String> blockNodesThatIgnoreFlushes() {
        return lab.qmp(lab.b, 2)
                .run("query-named-block-nodes")
                .valueStream()
                .filter(blockNode -> blockNode.at("/cache/no-flush").asBoolean())
                .map(blockNode -> blockNode.path("node-name").asString())
                .toList();
    }

    @Test
    void checkpointDelayIsAdjustedToConfiguredBounds() throws Exception {
        lab.close();
        var defaults = PairSettings.DEFAULT;
        var minDelay = defaults.checkpointDelay().multipliedBy(2);
        lab =
                new PairLab(
                        PairSettings.of(
                                defaults.checkpointDelay(),
                                new PairSettings.DelayBounds(minDelay, minDelay.multipliedBy(2)),
                                defaults.latencyBudget(),
                                defaults.mirrorTimeout(),
                                defaults.heartbeatTimeout(),
                                defaults.selfTestResultsDir()));
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        awaitCheckpointStatistics();
        assertThat(
                        lab.a
                                .hypervisor()
                                .inspector()
                                .lockstepStatistics()
                                .getFirst()
                                .checkpointIntervalMillis())
                .isEqualTo(minDelay.toMillis());
    }

    private void awaitCheckpointStatistics() throws Exception {
        for (var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
                lab.a.hypervisor().inspector().lockstepStatistics().stream()
                        .noneMatch(statistics ->
                                statistics.checkpoints() > 0
                                        && statistics.sentBytes().isPresent()
                                        && statistics
                                                .bytesPerCheckpoint()
                                                .filter(bytes -> bytes > 0)
                                                .isPresent());
                Thread.sleep(50)) {
            assertThat(System.nanoTime()).isLessThan(deadlineNanos);
        }
        System.out.println("measured: " + lab.a.hypervisor().inspector().lockstepStatistics());
    }

    /** The secondary detects lockstep slightly later than the primary. */
    private void awaitSecondaryInLockstep() throws Exception {
        var replicaId = lab.replicaId(2);
        var startNanos = System.nanoTime();
        lab.b
                .hypervisor()
                .pairs()
                .awaitSync(replicaId, lab.replicaId(1))
                .toCompletableFuture()
                .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        printTiming("secondary confirmed lockstep", startNanos);
        var files = ReplicaFiles.of(lab.b.settings.runDir(), replicaId.vm(), replicaId.epoch());
        assertThat(PairState.read(files).orElseThrow().isLockstep()).isTrue();
        assertThat(new DiskCopyFiles(lab.b.settings).isSyncing(replicaId.vm(), replicaId.epoch()))
                .isFalse();
    }

    @Test
    void missedHeartbeatsBlockOutputUntilPrimaryRunsAlone() throws Exception {
        lab.start(lab.a, 1);
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7)) {
            lab.sync(lab.a, 1, lab.b, 2);
            memoryClient.awaitMoreReplies(10);
            lab.a.hypervisor().pairs().onPeerSilent(lab.replicaId(1));
            // Requests that were already in flight may still get replies.
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> {
                        var repliesBefore = memoryClient.replyCount();
                        Thread.sleep(2000);
                        return memoryClient.replyCount() == repliesBefore;
                    });
            // The secondary also leaves lockstep without waiting for the cluster's decision.
            lab.b.hypervisor().pairs().onPeerSilent(lab.replicaId(2));
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> lab.qmp(lab.b, 2).migrationStatus().equals("completed"));
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            memoryClient.awaitMoreReplies(10);
            // The broken checkpoint stream must not overtake the claim that waits for the quorum.
            assertThat(lab.b.events).noneMatch(ReplicaEvent.PeerLost.class::isInstance);
        }
    }

    @Test
    void primaryContinuesAloneWhenSecondaryHangs() throws Exception {
        lab.start(lab.a, 1);
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            lab.sync(lab.a, 1, lab.b, 2);
            memoryClient.awaitMoreReplies(10);
            diskClient.awaitMoreReplies(10);
            awaitSecondaryInLockstep();
            var startNanos = System.nanoTime();
            PairLab.sendSignal(lab.qemuProcess(lab.b, 2), "STOP");
            awaitEvent(lab.b, ReplicaEvent.Hung.class);
            printTiming("secondary paused -> Hung", startNanos);
            var timings =
                    awaitResult(
                            lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            printTiming("goSolo with a hung secondary", timings);
            memoryClient.awaitMoreReplies(10);
            diskClient.awaitMoreReplies(10);
            assertStandalone(lab.a, 1);
            awaitResult(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.replicaId(2).vm(), lab.replicaId(2).epoch(), StopMode.KILL));
            lab.sync(lab.a, 1, lab.b, 3);
            diskClient.awaitMoreReplies(10);
        }
    }

    @Test
    void diskFailureIsReportedByAffectedServer() throws Exception {
        lab.start(lab.a, 1);
        try (var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            lab.sync(lab.a, 1, lab.b, 2);
            diskClient.awaitMoreReplies(10);
            awaitSecondaryInLockstep();
            lab.replicaProcess(lab.b, 2, ReplicaFiles.Role.STORAGE).destroyForcibly();
            assertThat(awaitEvent(lab.b, ReplicaEvent.DiskFailed.class).disk()).isEqualTo("root");
            awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
            awaitResult(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.replicaId(2).vm(), lab.replicaId(2).epoch(), StopMode.KILL));
            diskClient.awaitMoreReplies(10);
            lab.sync(lab.a, 1, lab.b, 3);
            diskClient.awaitMoreReplies(10);
            lab.replicaProcess(lab.a, 1, ReplicaFiles.Role.STORAGE).destroyForcibly();
            assertThat(awaitEvent(lab.a, ReplicaEvent.DiskFailed.class).disk()).isEqualTo("root");
            awaitResult(lab.b.hypervisor().pairs().goSolo(lab.replicaId(3), lab.replicaId(1)));
            diskClient.awaitMoreReplies(10);
            assertStandalone(lab.b, 3);
        }
    }

    /**
     * The secondary has an intact copy of the sector and may have to take over. If the primary
     * reported a peer loss, the cluster would drop that secondary.
     */
    @Test
    void unreadableSectorOnPrimaryIsNotReportedAsPeerLoss() throws Exception {
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        awaitSecondaryInLockstep();
        DiskFaultInjector.failSectorReads(lab.storageQmp(lab.a, 1), 0, 2);
        DiskFaultInjector.readSector(lab.qmp(lab.a, 1), 0, 2);
        assertThat(lab.a.events).noneMatch(ReplicaEvent.PeerLost.class::isInstance);
    }

    @Test
    void killAllLeavesOnlyDiskCopies() throws Exception {
        lab.start(lab.a, 1);
        lab.sync(lab.a, 1, lab.b, 2);
        awaitSecondaryInLockstep();
        for (var server : List.of(lab.b, lab.a)) {
            awaitResult(server.hypervisor().replicas().killAll());
            assertThat(ReplicaFiles.listAll(server.settings.runDir())).isEmpty();
            assertThat(ReplicaCleaner.findProcessesUsing(server.settings.runDir())).isEmpty();
            assertThat(Taps.devicesWithPrefix(TapNames.of(server.settings).prefix())).isEmpty();
            assertThat(Tool.run(TIMEOUT, List.of("nft", "list", "tables")).output())
                    .doesNotContain(TapNames.of(server.settings).filterTableName());
            assertThat(server.settings.disksDir().resolve("legs/web").toFile().list())
                    .contains("root.raw")
                    .isSubsetOf(
                            "root.raw",
                            "root.raw.changes",
                            "root.raw.closed",
                            "filled.json",
                            "base.json",
                            "since.json",
                            "flushes");
        }
    }
}
