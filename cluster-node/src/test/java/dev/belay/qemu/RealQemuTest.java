package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmInput.Cause;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the life cycle of real guests on a single server. QEMU and its storage daemon each have a
 * watchdog process, which pauses (process state T) or kills them when the server's lease expires.
 * These tests need root and the BELAY_* environment variables.
 *
 * <p>The number passed to {@code replicaId} or {@code qemu} is the epoch, which increases with each
 * start of a VM. The number passed to {@code spec}, {@code awaitEcho} or {@code bootId} selects the
 * guest's IP address.
 */
@Tag("failover")
@Timeout(900)
class RealQemuTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Expires soon enough for a test, but survives a brief stall of the test machine. */
    private static final Duration SHORT_LEASE = Duration.ofSeconds(4);

    private static final DiskSpec EMPTY_DISK =
            new DiskSpec("data", DiskKind.EPHEMERAL, Optional.empty(), "qcow2", 16);

    @SuppressWarnings("NullAway.Init")
    private QemuLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new QemuLab(0);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private void reopenLabWithLease(Duration lease) throws IOException {
        lab.close();
        lab = new QemuLab(lease);
    }

    private QemuHypervisor hypervisor() {
        return lab.hypervisor();
    }

    private ProcessHandle qemu(String vm, int epoch) throws IOException {
        return processOrWatchdog(vm, epoch, ReplicaFiles.Role.QEMU, false);
    }

    private ProcessHandle processOrWatchdog(
            String vm, int epoch, ReplicaFiles.Role role, boolean selectWatchdog)
            throws IOException {
        var replicaId = lab.replicaId(vm, epoch);
        var files = ReplicaFiles.of(lab.settings.runDir(), replicaId.vm(), replicaId.epoch());
        var manifest = Manifest.read(files.manifest()).orElseThrow();
        var watchedProcess =
                (role == ReplicaFiles.Role.QEMU ? manifest.qemu() : manifest.storage())
                        .orElseThrow();
        return ProcessHandle.of(
                        (selectWatchdog ? watchedProcess.watchdog() : watchedProcess.program())
                                .pid())
                .orElseThrow();
    }

    private void startGuest(String vm, DiskSpec... disks) throws InterruptedException {
        var startNanos = System.nanoTime();
        var status =
                awaitResult(
                        hypervisor()
                                .replicas()
                                .start(
                                        lab.replicaId(vm, 1),
                                        lab.spec(vm, 1, List.of(disks)),
                                        DiskHistory.NONE));
        printElapsed("start() to running", startNanos);
        assertThat(status.running()).isTrue();
        assertThat(lab.awaitEcho(1)).contains("hello");
        printElapsed("start() to first echo", startNanos);
    }

    private static void printElapsed(String label, long startNanos) {
        System.out.printf(
                "measured: %s %d ms%n", label, (System.nanoTime() - startNanos) / 1_000_000);
    }

    /**
     * The log is truncated while QEMU has it open, so QEMU must not keep writing at its old offset.
     * The regular expression checks the file's flags for O_APPEND (octal 2000).
     */
    @Test
    void serialLogIsOpenedInAppendMode() throws Exception {
        startGuest("web");
        var serialLog =
                ReplicaFiles.of(
                                lab.settings.runDir(),
                                lab.replicaId("web", 1).vm(),
                                lab.replicaId("web", 1).epoch())
                        .serialLog();
        var procDir = Path.of("/proc/" + qemu("web", 1).pid());
        try (var descriptors = Files.list(procDir.resolve("fd"))) {
            var serialDescriptor =
                    descriptors.filter(file -> serialLog.equals(linkTarget(file))).findFirst();
            var fdInfo =
                    Files.readString(
                            procDir.resolve("fdinfo")
                                    .resolve(serialDescriptor.orElseThrow().getFileName()));
            assertThat(fdInfo).containsPattern("flags:\\s+\\d*[2367]\\d{3}\n");
        }
    }

    private static Path linkTarget(Path link) {
        try {
            return Files.readSymbolicLink(link);
        } catch (IOException e) {
            return link;
        }
    }

    private static void signal(ProcessHandle process, String signalName) {
        Tool.run(TIMEOUT, List.of("kill", "-" + signalName, Long.toString(process.pid())));
    }

    @Test
    void installationHasNoProblems() {
        assertThat(hypervisor().inspector().installationProblems()).isEmpty();
    }

    @Test
    void killedQemuIsReportedAndVmCanRestart() throws Exception {
        startGuest("web", EMPTY_DISK);
        assertThat(hypervisor().replicas().runningReplicas()).hasSize(1);
        var startNanos = System.nanoTime();
        qemu("web", 1).destroyForcibly();
        var event = lab.nextEvent(TIMEOUT);
        printElapsed("time from kill to Exited event", startNanos);
        assertThat(event)
                .isEqualTo(
                        new ReplicaEvent.Exited(
                                lab.replicaId("web", 1), Cause.DIED, "QEMU: killed by signal 9"));
        startNanos = System.nanoTime();
        awaitResult(
                hypervisor()
                        .replicas()
                        .start(
                                lab.replicaId("web", 2),
                                lab.spec("web", 1, List.of(EMPTY_DISK)),
                                DiskHistory.NONE));
        printElapsed("start() of the next epoch", startNanos);
        assertThat(lab.awaitEcho(1)).contains("hello");
        startNanos = System.nanoTime();
        awaitResult(
                hypervisor()
                        .replicas()
                        .stop(
                                lab.replicaId("web", 2).vm(),
                                lab.replicaId("web", 2).epoch(),
                                StopMode.KILL));
        printElapsed("stop(KILL)", startNanos);
        assertThat(lab.nextEvent(TIMEOUT)).hasFieldOrPropertyWithValue("cause", Cause.DIED);
        assertThat(lab.events).isEmpty();
        assertThat(ReplicaFiles.listAll(lab.settings.runDir())).isEmpty();
        assertThat(ReplicaCleaner.findProcessesUsing(lab.settings.runDir())).isEmpty();
    }

    @Test
    @Tag("smoke")
    void startAtNewEpochKillsOldQemuAndRejectsOldEpoch() throws Exception {
        startGuest("web");
        var oldQemu = qemu("web", 1);
        awaitResult(
                hypervisor()
                        .replicas()
                        .start(
                                lab.replicaId("web", 2),
                                lab.spec("web", 1, List.of()),
                                DiskHistory.NONE));
        assertThat(oldQemu.isAlive()).isFalse();
        assertThatThrownBy(() ->
                        awaitResult(
                                hypervisor()
                                        .replicas()
                                        .start(
                                                lab.replicaId("web", 1),
                                                lab.spec("web", 1, List.of()),
                                                DiskHistory.NONE)))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("superseded");
        assertThat(hypervisor().replicas().runningReplicas()).hasSize(1);
    }

    @Test
    void guestPausesOnLeaseExpiryAndResumesOnRenewal() throws Exception {
        reopenLabWithLease(SHORT_LEASE);
        startGuest("web", EMPTY_DISK);
        var bootId = lab.bootId(1);
        var statFile = Path.of("/proc/%d/stat".formatted(qemu("web", 1).pid()));
        lab.stopRenewingLease();
        await().atMost(TIMEOUT).until(() -> Files.readString(statFile).contains(") T "));
        assertThat(hypervisor().pairs().isPaused(lab.replicaId("web", 1))).isTrue();

        lab.resumeRenewingLease();
        lab.awaitEcho(1);
        assertThat(lab.bootId(1)).isEqualTo(bootId);
        assertThat(hypervisor().pairs().isPaused(lab.replicaId("web", 1))).isFalse();
        assertThat(lab.events).isEmpty();
    }

    /**
     * Simulates a server that is itself a VM and was paused by its host. The server's clock stopped
     * too, so the server cannot tell whether its lease has expired.
     */
    @Test
    void guestWaitsForNextLeaseAfterServerPause() throws Exception {
        reopenLabWithLease(TIMEOUT.multipliedBy(3));
        startGuest("web", EMPTY_DISK);
        var bootId = lab.bootId(1);
        var statFile = Path.of("/proc/%d/stat".formatted(qemu("web", 1).pid()));
        lab.stopRenewingLease();
        hypervisor().replicas().pauseAll();
        // The lease is much longer than this timeout, so lease expiry cannot be the cause of the
        // pause.
        await().atMost(TIMEOUT).until(() -> Files.readString(statFile).contains(") T "));

        lab.resumeRenewingLease();
        lab.awaitEcho(1);
        assertThat(lab.bootId(1)).isEqualTo(bootId);
    }

    /**
     * If the guest stayed paused, it would keep the disk's lock, and the VM could not start
     * anywhere else.
     */
    @Test
    void guestWithSharedDiskIsKilledAfterPauseLimit() throws Exception {
        reopenLabWithLease(SHORT_LEASE);
        var image = createSharedImage();
        startGuest(
                "web",
                new DiskSpec("data", DiskKind.SHARED, Optional.of(image.toString()), "raw", 0));
        lab.stopRenewingLease();
        var startNanos = System.nanoTime();
        var event = lab.nextEvent(TIMEOUT);
        // The storage daemon has the same lease and may exit first.
        if (event instanceof ReplicaEvent.DiskFailed) {
            event = lab.nextEvent(TIMEOUT);
        }
        printElapsed("time from last lease renewal to Exited event", startNanos);
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
                .isGreaterThan(lab.settings.sharedDiskPause());
        assertThat(event).hasFieldOrPropertyWithValue("cause", Cause.LEASE);
        assertThat(lab.events).noneMatch(ReplicaEvent.Exited.class::isInstance);
    }

    @Test
    @Tag("smoke")
    void startFailsWithoutLease() throws IOException {
        var lease = Duration.ofSeconds(1);
        reopenLabWithLease(lease);
        lab.stopRenewingLease();
        Await.sleepMillis(lease.toMillis() + 200);
        assertThatThrownBy(() ->
                        awaitResult(
                                hypervisor()
                                        .replicas()
                                        .start(
                                                lab.replicaId("web", 1),
                                                lab.spec("web", 1, List.of()),
                                                DiskHistory.NONE)))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("no valid lease");
        assertThat(ReplicaFiles.listAll(lab.settings.runDir())).isEmpty();
    }

    @Test
    void packetFilterBlocksOutputOnLeaseExpiryEvenIfWatchdogHangs() throws Exception {
        reopenLabWithLease(SHORT_LEASE);
        startGuest("web");
        signal(processOrWatchdog("web", 1, ReplicaFiles.Role.QEMU, true), "STOP");
        lab.stopRenewingLease();
        Thread.sleep(SHORT_LEASE.toMillis() + 300);
        assertThat(qemu("web", 1).isAlive()).isTrue();
        assertThatThrownBy(() -> lab.sendToGuest(1, 7, "hello", Duration.ofSeconds(2)))
                .isInstanceOf(IOException.class);
        // A reply after the renewal shows that the guest stayed alive while the packet filter
        // blocked its output.
        lab.resumeRenewingLease();
        assertThat(lab.awaitEcho(1)).contains("hello");
    }

    @Test
    void restartedNodeReattachesRunningGuest() throws Exception {
        reopenLabWithLease(SHORT_LEASE);
        startGuest("web", EMPTY_DISK);
        var bootId = lab.bootId(1);
        lab.simulateNodeRestart();
        var startNanos = System.nanoTime();
        var statuses = awaitResult(hypervisor().replicas().reattach());
        printElapsed("reattach()", startNanos);
        assertThat(statuses).hasSize(1);
        assertThat(statuses.getFirst().running()).isTrue();
        assertThat(statuses.getFirst().replicaId()).isEqualTo(lab.replicaId("web", 1));
        // Wait longer than the lease, to show that the restarted node renews it.
        Thread.sleep(SHORT_LEASE.toMillis() + 500);
        assertThat(lab.bootId(1)).isEqualTo(bootId);
        qemu("web", 1).destroyForcibly();
        assertThat(lab.nextEvent(TIMEOUT)).hasFieldOrPropertyWithValue("cause", Cause.DIED);
    }

    @Test
    void restartedNodeReattachesPausedGuestWithoutDiskFailure() throws Exception {
        reopenLabWithLease(SHORT_LEASE);
        startGuest("web", EMPTY_DISK);
        var bootId = lab.bootId(1);
        var daemonProcDir =
                Path.of(
                        "/proc",
                        "" + processOrWatchdog("web", 1, ReplicaFiles.Role.STORAGE, false).pid());
        lab.stopRenewingLease();
        await().atMost(TIMEOUT)
                .until(() -> Files.readString(daemonProcDir.resolve("stat")).contains(") T "));

        lab.simulateNodeRestart();
        assertThat(awaitResult(hypervisor().replicas().reattach())).hasSize(1);
        lab.resumeRenewingLease();

        lab.awaitEcho(1);
        assertThat(lab.bootId(1)).isEqualTo(bootId);
        assertThat(lab.events).isEmpty();
        processOrWatchdog("web", 1, ReplicaFiles.Role.STORAGE, false).destroyForcibly();
        assertThat(lab.nextEvent(TIMEOUT)).isInstanceOf(ReplicaEvent.DiskFailed.class);
    }

    @Test
    void restartedNodeReportsHowReplicaExited() throws Exception {
        startGuest("web", EMPTY_DISK);
        var files = ReplicaFiles.listAll(lab.settings.runDir()).getFirst();
        var runningManifest = Files.readAllBytes(files.manifest());
        qemu("web", 1).destroyForcibly();
        lab.nextEvent(TIMEOUT);
        await().atMost(TIMEOUT)
                .until(() -> !Arrays.equals(Files.readAllBytes(files.manifest()), runningManifest));
        // Simulate a node that died before it recorded the exit.
        Files.write(files.manifest(), runningManifest);
        lab.simulateNodeRestart();
        var statuses = awaitResult(hypervisor().replicas().reattach());
        assertThat(statuses).hasSize(1);
        assertThat(statuses.getFirst().running()).isFalse();
        assertThat(statuses.getFirst().detail()).contains("signal 9");
        assertThat(awaitResult(hypervisor().replicas().reattach())).isEqualTo(statuses);
    }

    @Test
    void guestPowersOffOnShutdownRequest() throws Exception {
        startGuest("web", EMPTY_DISK);
        var replicaId = lab.replicaId("web", 1);
        var startNanos = System.nanoTime();
        awaitResult(
                hypervisor().replicas().stop(replicaId.vm(), replicaId.epoch(), StopMode.SHUTDOWN));
        printElapsed("stop(SHUTDOWN)", startNanos);
        assertThat(lab.nextEvent(TIMEOUT))
                .isEqualTo(
                        new ReplicaEvent.Exited(
                                replicaId, Cause.POWERED_OFF, "the guest powered off"));
        assertThat(lab.events).isEmpty();
    }

    @Test
    void guestPanicIsReported() throws Exception {
        startGuest("web");
        var qmp = Objects.requireNonNull(hypervisor().qmp(lab.replicaId("web", 1)));
        awaitResult(qmp.execute("inject-nmi", TIMEOUT));
        assertThat(lab.nextEvent(TIMEOUT))
                .isEqualTo(new ReplicaEvent.Panicked(lab.replicaId("web", 1)));
    }

    @Test
    void deadStorageDaemonIsReportedAsDiskFailure() throws Exception {
        startGuest("web", EMPTY_DISK);
        processOrWatchdog("web", 1, ReplicaFiles.Role.STORAGE, false).destroyForcibly();
        var event = lab.nextEvent(TIMEOUT);
        assertThat(event).isInstanceOf(ReplicaEvent.DiskFailed.class);
        assertThat(((ReplicaEvent.DiskFailed) event).disk()).isEqualTo("data");
    }

    @Test
    void restartedNodeDetectsDeadStorageDaemon() throws Exception {
        startGuest("web", EMPTY_DISK);
        var daemon = processOrWatchdog("web", 1, ReplicaFiles.Role.STORAGE, false);
        hypervisor().close();
        daemon.destroyForcibly();
        daemon.onExit().join();
        lab.simulateNodeRestart();
        awaitResult(hypervisor().replicas().reattach());
        assertThat(lab.nextEvent(TIMEOUT)).isInstanceOf(ReplicaEvent.DiskFailed.class);
    }

    @Test
    @Tag("smoke")
    void sharedDiskCanBeUsedByOnlyOneServer() throws Exception {
        var image = createSharedImage();
        var disk = new DiskSpec("data", DiskKind.SHARED, Optional.of(image.toString()), "raw", 0);
        try (var otherServer = new QemuLab(1)) {
            awaitResult(
                    hypervisor()
                            .replicas()
                            .start(
                                    lab.replicaId("web", 1),
                                    lab.spec("web", 1, List.of(disk)),
                                    DiskHistory.NONE));
            var conflictingStart =
                    otherServer
                            .hypervisor()
                            .replicas()
                            .start(
                                    otherServer.replicaId("web", 2),
                                    otherServer.spec("web", 2, List.of(disk)),
                                    DiskHistory.NONE);
            assertThatThrownBy(() -> awaitResult(conflictingStart))
                    .isInstanceOf(HypervisorException.class)
                    .hasMessageContaining("in use by another server");
            assertThat(ReplicaFiles.listAll(otherServer.settings.runDir())).isEmpty();
            awaitResult(
                    hypervisor()
                            .replicas()
                            .stop(
                                    lab.replicaId("web", 1).vm(),
                                    lab.replicaId("web", 1).epoch(),
                                    StopMode.KILL));
            awaitResult(
                    otherServer
                            .hypervisor()
                            .replicas()
                            .start(
                                    otherServer.replicaId("web", 3),
                                    otherServer.spec("web", 2, List.of(disk)),
                                    DiskHistory.NONE));
        }
    }

    @Test
    void readOnlyDiskAllowsSeveralReadersButNoWriter() throws Exception {
        var image = createSharedImage();
        var path = Optional.of(image.toString());
        var disk = new DiskSpec("data", DiskKind.SHARED, path, "raw", 0, true);
        startGuest("web", disk);
        awaitResult(
                hypervisor()
                        .replicas()
                        .start(
                                lab.replicaId("db", 1),
                                lab.spec("db", 2, List.of(disk)),
                                DiskHistory.NONE));

        var writableDisk = new DiskSpec("data", DiskKind.SHARED, path, "raw", 0);
        var conflictingStart =
                hypervisor()
                        .replicas()
                        .start(
                                lab.replicaId("shop", 1),
                                lab.spec("shop", 3, List.of(writableDisk)),
                                DiskHistory.NONE);
        assertThatThrownBy(() -> awaitResult(conflictingStart))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("in use by another server");
    }

    /** NFS keeps a failed server's locks for 90 seconds. */
    @Test
    void startWaitsUntilFailedServerReleasesDiskLock() throws Exception {
        var image = createSharedImage();
        var disk = new DiskSpec("data", DiskKind.SHARED, Optional.of(image.toString()), "raw", 0);
        try (var otherServer = new QemuLab(1)) {
            awaitResult(
                    hypervisor()
                            .replicas()
                            .start(
                                    lab.replicaId("web", 1),
                                    lab.spec("web", 1, List.of(disk)),
                                    DiskHistory.NONE));
            var pendingStart =
                    otherServer
                            .hypervisor()
                            .replicas()
                            .start(
                                    otherServer.replicaId("web", 2),
                                    otherServer.spec("web", 2, List.of(disk)),
                                    DiskHistory.HAS_RUN)
                            .toCompletableFuture();
            assertThat(pendingStart)
                    .as("waits for the lock")
                    .failsWithin(Duration.ofSeconds(5))
                    .withThrowableOfType(TimeoutException.class);

            awaitResult(
                    hypervisor()
                            .replicas()
                            .stop(
                                    lab.replicaId("web", 1).vm(),
                                    lab.replicaId("web", 1).epoch(),
                                    StopMode.KILL));

            assertThat(awaitResult(pendingStart).running()).isTrue();
        }
    }

    private Path createSharedImage() throws IOException {
        var image = lab.dir.resolve("shared.raw");
        try (var file = new java.io.RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(16 * 1024 * 1024);
        }
        return image;
    }

    @Test
    void killAllLeavesNothingBehind() throws Exception {
        startGuest("web", EMPTY_DISK);
        var overlayDirectory = DiskFiles.overlayDirectory(lab.settings.disksDir());
        Files.createFile(overlayDirectory.resolve("gone-root.e7.qcow2"));
        var unrelatedFile = Files.createFile(overlayDirectory.resolve("rescued.qcow2"));
        awaitResult(hypervisor().replicas().killAll());
        assertThat(ReplicaCleaner.findProcessesUsing(lab.settings.runDir())).isEmpty();
        assertThat(ReplicaFiles.listAll(lab.settings.runDir())).isEmpty();
        assertThat(Taps.devicesWithPrefix(TapNames.of(lab.settings).prefix())).isEmpty();
        assertThat(Files.list(overlayDirectory)).containsExactly(unrelatedFile);
        var tables = Tool.run(TIMEOUT, List.of("nft", "list", "tables"));
        assertThat(tables.output()).doesNotContain(TapNames.of(lab.settings).filterTableName());
    }

    @Test
    void extendingLeaseDeadlineIsFast() throws Exception {
        startGuest("web", EMPTY_DISK);
        // Retry, because other load on this machine can slow down any single batch.
        await().atMost(TIMEOUT)
                .until(() -> {
                    var startNanos = System.nanoTime();
                    for (var i = 0; i < 100; i++) {
                        hypervisor()
                                .replicas()
                                .extendDeadline(
                                        QemuLab.INCARNATION,
                                        BootClock.nanos()
                                                + QemuLab.DEFAULT_LEASE_DURATION.toNanos());
                    }
                    printElapsed("100 × extendDeadline()", startNanos);
                    return System.nanoTime() - startNanos < 500_000_000;
                });
    }
}
