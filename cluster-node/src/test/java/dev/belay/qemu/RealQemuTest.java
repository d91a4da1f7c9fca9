package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Cause;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.os.BootClock;
import dev.belay.os.Tool;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.ReplicaFiles;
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

/** Real guests, without hardware virtualisation. Needs root and the BELAY_* variables. */
@Tag("failover")
@Timeout(900)
class RealQemuTest {
    private static final Duration SOON = Duration.ofSeconds(60);

    /** As long as the guest lives by it, a machine that stalls for less ends no test. */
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

    private void leaseIs(Duration lease) throws IOException {
        lab.close();
        lab = new QemuLab(lease);
    }

    private QemuHypervisor hypervisor() {
        return lab.hypervisor();
    }

    private ProcessHandle qemu(String vm, int epoch) throws IOException {
        return process(vm, epoch, ReplicaFiles.Role.QEMU, false);
    }

    private ProcessHandle process(String vm, int epoch, ReplicaFiles.Role role, boolean leash)
            throws IOException {
        var right = lab.right(vm, epoch);
        var files = ReplicaFiles.of(lab.settings.runDir(), right.vm(), right.epoch());
        var manifest = Manifest.read(files.manifest()).orElseThrow();
        var leashed =
                (role == ReplicaFiles.Role.QEMU ? manifest.qemu() : manifest.storage())
                        .orElseThrow();
        return ProcessHandle.of((leash ? leashed.leash() : leashed.program()).pid()).orElseThrow();
    }

    private void startGuest(String vm, DiskSpec... disks) throws InterruptedException {
        var begun = System.nanoTime();
        var status =
                get(
                        hypervisor()
                                .replicas()
                                .start(
                                        lab.right(vm, 1),
                                        lab.spec(vm, 1, List.of(disks)),
                                        Past.NONE));
        report("start() to running", begun);
        assertThat(status.running()).isTrue();
        assertThat(lab.awaitEcho(1)).contains("hello");
        report("start() to first echo", begun);
    }

    private static void report(String what, long since) {
        System.out.printf("measured: %s %d ms%n", what, (System.nanoTime() - since) / 1_000_000);
    }

    /** Its console's log is cut while it writes, and must not go on where it was. */
    @Test
    void whatItsConsoleSaysIsAppended() throws Exception {
        startGuest("web");
        var serial =
                ReplicaFiles.of(
                                lab.settings.runDir(),
                                lab.right("web", 1).vm(),
                                lab.right("web", 1).epoch())
                        .serial();
        var process = Path.of("/proc/" + qemu("web", 1).pid());
        try (var open = Files.list(process.resolve("fd"))) {
            var console = open.filter(file -> serial.equals(target(file))).findFirst();
            var told =
                    Files.readString(
                            process.resolve("fdinfo").resolve(console.orElseThrow().getFileName()));
            assertThat(told).containsPattern("flags:\\s+\\d*[2367]\\d{3}\n");
        }
    }

    private static Path target(Path link) {
        try {
            return Files.readSymbolicLink(link);
        } catch (IOException e) {
            return link;
        }
    }

    private static void signal(ProcessHandle process, String name) {
        Tool.run(SOON, List.of("kill", "-" + name, Long.toString(process.pid())));
    }

    @Test
    void theServerIsFit() {
        assertThat(hypervisor().look().problems()).isEmpty();
    }

    @Test
    void aKilledQemuIsToldAndANewEpochStarts() throws Exception {
        startGuest("web", EMPTY_DISK);
        assertThat(hypervisor().replicas().running()).hasSize(1);
        var begun = System.nanoTime();
        qemu("web", 1).destroyForcibly();
        var event = lab.nextEvent(SOON);
        report("kill to Ended", begun);
        assertThat(event)
                .isEqualTo(
                        new ReplicaEvent.Ended(
                                lab.right("web", 1), Cause.DIED, "QEMU: killed by signal 9"));
        begun = System.nanoTime();
        get(
                hypervisor()
                        .replicas()
                        .start(
                                lab.right("web", 2),
                                lab.spec("web", 1, List.of(EMPTY_DISK)),
                                Past.NONE));
        report("start() of the next epoch", begun);
        assertThat(lab.awaitEcho(1)).contains("hello");
        begun = System.nanoTime();
        get(
                hypervisor()
                        .replicas()
                        .stop(
                                lab.right("web", 2).vm(),
                                lab.right("web", 2).epoch(),
                                StopMode.KILL));
        report("stop(KILL)", begun);
        assertThat(lab.nextEvent(SOON)).hasFieldOrPropertyWithValue("cause", Cause.DIED);
        assertThat(lab.events).isEmpty();
        assertThat(ReplicaFiles.all(lab.settings.runDir())).isEmpty();
        assertThat(Remains.under(lab.settings.runDir())).isEmpty();
    }

    @Test
    @Tag("smoke")
    void anEarlierEpochIsKilledByALaterStartAndCannotComeBack() throws Exception {
        startGuest("web");
        var old = qemu("web", 1);
        get(
                hypervisor()
                        .replicas()
                        .start(lab.right("web", 2), lab.spec("web", 1, List.of()), Past.NONE));
        assertThat(old.isAlive()).isFalse();
        assertThatThrownBy(() ->
                        get(
                                hypervisor()
                                        .replicas()
                                        .start(
                                                lab.right("web", 1),
                                                lab.spec("web", 1, List.of()),
                                                Past.NONE)))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("superseded");
        assertThat(hypervisor().replicas().running()).hasSize(1);
    }

    @Test
    void withoutRenewalItPausesAndGoesOnWithTheNextLease() throws Exception {
        leaseIs(SHORT_LEASE);
        startGuest("web", EMPTY_DISK);
        var boot = lab.bootId(1);
        var stat = Path.of("/proc/%d/stat".formatted(qemu("web", 1).pid()));
        lab.stopRenewing();
        await().atMost(SOON).until(() -> Files.readString(stat).contains(") T "));
        assertThat(hypervisor().pairs().isPaused(lab.right("web", 1))).isTrue();

        lab.renewAgain();
        lab.awaitEcho(1);
        assertThat(lab.bootId(1)).isEqualTo(boot);
        assertThat(hypervisor().pairs().isPaused(lab.right("web", 1))).isFalse();
        assertThat(lab.events).isEmpty();
    }

    /** As on a virtual server that its host has paused. */
    @Test
    void whereTheClockStoodStillItWaitsForTheNextLease() throws Exception {
        leaseIs(SOON.multipliedBy(3));
        startGuest("web", EMPTY_DISK);
        var boot = lab.bootId(1);
        var stat = Path.of("/proc/%d/stat".formatted(qemu("web", 1).pid()));
        lab.stopRenewing();
        hypervisor().replicas().holdStill();
        // Far earlier than its lease would have ended.
        await().atMost(SOON).until(() -> Files.readString(stat).contains(") T "));

        lab.renewAgain();
        lab.awaitEcho(1);
        assertThat(lab.bootId(1)).isEqualTo(boot);
    }

    /** Paused, it would keep the disk's lock, and could start nowhere. */
    @Test
    void withoutRenewalOneWithASharedDiskIsKilled() throws Exception {
        var image = sharedImage();
        startGuest(
                "web",
                new DiskSpec("data", DiskKind.SHARED, Optional.of(image.toString()), "raw", 0));
        lab.stopRenewing();
        var begun = System.nanoTime();
        var event = lab.nextEvent(SOON);
        // Its storage daemon has the same lease, and may be the first to end.
        if (event instanceof ReplicaEvent.DiskFailed) {
            event = lab.nextEvent(SOON);
        }
        report("last grant to Ended", begun);
        assertThat(event).hasFieldOrPropertyWithValue("cause", Cause.LEASE);
        assertThat(lab.events).noneMatch(ReplicaEvent.Ended.class::isInstance);
    }

    @Test
    @Tag("smoke")
    void withoutALeaseNothingStarts() throws IOException {
        var lease = Duration.ofSeconds(1);
        leaseIs(lease);
        lab.stopRenewing();
        Waiting.millis(lease.toMillis() + 200);
        assertThatThrownBy(() ->
                        get(
                                hypervisor()
                                        .replicas()
                                        .start(
                                                lab.right("web", 1),
                                                lab.spec("web", 1, List.of()),
                                                Past.NONE)))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("no valid lease");
        assertThat(ReplicaFiles.all(lab.settings.runDir())).isEmpty();
    }

    @Test
    void aStoppedLeashLeavesAMuteGuest() throws Exception {
        leaseIs(SHORT_LEASE);
        startGuest("web");
        signal(process("web", 1, ReplicaFiles.Role.QEMU, true), "STOP");
        lab.stopRenewing();
        Thread.sleep(SHORT_LEASE.toMillis() + 300);
        assertThat(qemu("web", 1).isAlive()).isTrue();
        assertThatThrownBy(() -> lab.ask(1, 7, "hello", Duration.ofSeconds(2)))
                .isInstanceOf(IOException.class);
        // The same guest speaks again with a new lease: it was the gate that silenced it.
        lab.renewAgain();
        assertThat(lab.awaitEcho(1)).contains("hello");
    }

    @Test
    void aNewProcessOfTheNodeAdoptsARunningGuest() throws Exception {
        leaseIs(SHORT_LEASE);
        startGuest("web", EMPTY_DISK);
        var bootId = lab.bootId(1);
        lab.reopen();
        var begun = System.nanoTime();
        var found = get(hypervisor().replicas().adopt());
        report("adopt()", begun);
        assertThat(found).hasSize(1);
        assertThat(found.getFirst().running()).isTrue();
        assertThat(found.getFirst().right()).isEqualTo(lab.right("web", 1));
        // Longer than the lease: the new process renews it.
        Thread.sleep(SHORT_LEASE.toMillis() + 500);
        assertThat(lab.bootId(1)).isEqualTo(bootId);
        qemu("web", 1).destroyForcibly();
        assertThat(lab.nextEvent(SOON)).hasFieldOrPropertyWithValue("cause", Cause.DIED);
    }

    /** Its leashes stop what it runs by while the node is away for longer than its lease. */
    @Test
    void aNewProcessOfTheNodeAdoptsAPausedGuestAndTakesNoDiskForFailed() throws Exception {
        leaseIs(SHORT_LEASE);
        startGuest("web", EMPTY_DISK);
        var boot = lab.bootId(1);
        var disks =
                Path.of("/proc", "" + process("web", 1, ReplicaFiles.Role.STORAGE, false).pid());
        lab.stopRenewing();
        await().atMost(SOON).until(() -> Files.readString(disks.resolve("stat")).contains(") T "));

        lab.reopen();
        assertThat(get(hypervisor().replicas().adopt())).hasSize(1);
        lab.renewAgain();

        lab.awaitEcho(1);
        assertThat(lab.bootId(1)).isEqualTo(boot);
        assertThat(lab.events).isEmpty();
        // Its disks are watched from here on.
        process("web", 1, ReplicaFiles.Role.STORAGE, false).destroyForcibly();
        assertThat(lab.nextEvent(SOON)).isInstanceOf(ReplicaEvent.DiskFailed.class);
    }

    @Test
    void aNewProcessOfTheNodeLearnsHowAReplicaEnded() throws Exception {
        startGuest("web", EMPTY_DISK);
        var manifest = ReplicaFiles.all(lab.settings.runDir()).getFirst();
        var kept = Files.readAllBytes(manifest.manifest());
        qemu("web", 1).destroyForcibly();
        lab.nextEvent(SOON);
        await().atMost(SOON)
                .until(() -> !Arrays.equals(Files.readAllBytes(manifest.manifest()), kept));
        // As if the node's JVM had died before it saw the end.
        Files.write(manifest.manifest(), kept);
        lab.reopen();
        var found = get(hypervisor().replicas().adopt());
        assertThat(found).hasSize(1);
        assertThat(found.getFirst().running()).isFalse();
        assertThat(found.getFirst().detail()).contains("signal 9");
        assertThat(get(hypervisor().replicas().adopt())).isEqualTo(found);
    }

    @Test
    void aGuestAskedToShutDownPowersOff() throws Exception {
        startGuest("web", EMPTY_DISK);
        var right = lab.right("web", 1);
        var begun = System.nanoTime();
        get(hypervisor().replicas().stop(right.vm(), right.epoch(), StopMode.SHUTDOWN));
        report("stop(SHUTDOWN)", begun);
        assertThat(lab.nextEvent(SOON))
                .isEqualTo(
                        new ReplicaEvent.Ended(right, Cause.POWERED_OFF, "the guest powered off"));
        assertThat(lab.events).isEmpty();
    }

    @Test
    void aPanicIsTold() throws Exception {
        startGuest("web");
        var qmp = Objects.requireNonNull(hypervisor().qmp(lab.right("web", 1)));
        get(qmp.execute("inject-nmi", SOON));
        assertThat(lab.nextEvent(SOON)).isEqualTo(new ReplicaEvent.Panicked(lab.right("web", 1)));
    }

    @Test
    void aDeadStorageDaemonIsAFailedDisk() throws Exception {
        startGuest("web", EMPTY_DISK);
        process("web", 1, ReplicaFiles.Role.STORAGE, false).destroyForcibly();
        var event = lab.nextEvent(SOON);
        assertThat(event).isInstanceOf(ReplicaEvent.DiskFailed.class);
        assertThat(((ReplicaEvent.DiskFailed) event).disk()).isEqualTo("data");
    }

    @Test
    void aNewProcessOfTheNodeFindsThatItsDisksAreGone() throws Exception {
        startGuest("web", EMPTY_DISK);
        var daemon = process("web", 1, ReplicaFiles.Role.STORAGE, false);
        hypervisor().close();
        daemon.destroyForcibly();
        daemon.onExit().join();
        lab.reopen();
        get(hypervisor().replicas().adopt());
        assertThat(lab.nextEvent(SOON)).isInstanceOf(ReplicaEvent.DiskFailed.class);
    }

    @Test
    @Tag("smoke")
    void aSharedDiskRunsOnOneServerOnly() throws Exception {
        var image = sharedImage();
        var disk = new DiskSpec("data", DiskKind.SHARED, Optional.of(image.toString()), "raw", 0);
        try (var other = new QemuLab(1)) {
            get(
                    hypervisor()
                            .replicas()
                            .start(
                                    lab.right("web", 1),
                                    lab.spec("web", 1, List.of(disk)),
                                    Past.NONE));
            var refused =
                    other.hypervisor()
                            .replicas()
                            .start(
                                    other.right("web", 2),
                                    other.spec("web", 2, List.of(disk)),
                                    Past.NONE);
            assertThatThrownBy(() -> get(refused))
                    .isInstanceOf(HypervisorException.class)
                    .hasMessageContaining("in use by another server");
            assertThat(ReplicaFiles.all(other.settings.runDir())).isEmpty();
            get(
                    hypervisor()
                            .replicas()
                            .stop(
                                    lab.right("web", 1).vm(),
                                    lab.right("web", 1).epoch(),
                                    StopMode.KILL));
            get(
                    other.hypervisor()
                            .replicas()
                            .start(
                                    other.right("web", 3),
                                    other.spec("web", 2, List.of(disk)),
                                    Past.NONE));
        }
    }

    @Test
    void aReadOnlyDiskRunsInSeveralAndNobodyWritesIt() throws Exception {
        var image = sharedImage();
        var path = Optional.of(image.toString());
        var disk = new DiskSpec("data", DiskKind.SHARED, path, "raw", 0, true);
        startGuest("web", disk);
        get(
                hypervisor()
                        .replicas()
                        .start(lab.right("db", 1), lab.spec("db", 2, List.of(disk)), Past.NONE));

        var writing = new DiskSpec("data", DiskKind.SHARED, path, "raw", 0);
        var refused =
                hypervisor()
                        .replicas()
                        .start(
                                lab.right("shop", 1),
                                lab.spec("shop", 3, List.of(writing)),
                                Past.NONE);
        assertThatThrownBy(() -> get(refused))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("in use by another server");
    }

    /** As NFS does it for a minute and a half. */
    @Test
    void aDiskThatItsDeadServerStillLocksIsOpenedAsSoonAsItIsFree() throws Exception {
        var image = sharedImage();
        var disk = new DiskSpec("data", DiskKind.SHARED, Optional.of(image.toString()), "raw", 0);
        try (var other = new QemuLab(1)) {
            get(
                    hypervisor()
                            .replicas()
                            .start(
                                    lab.right("web", 1),
                                    lab.spec("web", 1, List.of(disk)),
                                    Past.NONE));
            var started =
                    other.hypervisor()
                            .replicas()
                            .start(
                                    other.right("web", 2),
                                    other.spec("web", 2, List.of(disk)),
                                    Past.RAN)
                            .toCompletableFuture();
            assertThat(started)
                    .as("waits for the lock")
                    .failsWithin(Duration.ofSeconds(5))
                    .withThrowableOfType(TimeoutException.class);

            get(
                    hypervisor()
                            .replicas()
                            .stop(
                                    lab.right("web", 1).vm(),
                                    lab.right("web", 1).epoch(),
                                    StopMode.KILL));

            assertThat(get(started).running()).isTrue();
        }
    }

    private Path sharedImage() throws IOException {
        var image = lab.dir.resolve("shared.raw");
        try (var file = new java.io.RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(16 * 1024 * 1024);
        }
        return image;
    }

    @Test
    void cleanLeavesNothing() throws Exception {
        startGuest("web", EMPTY_DISK);
        var overlays = DiskFiles.overlays(lab.settings.disksDir());
        Files.createFile(overlays.resolve("gone-root.e7.qcow2"));
        var foreign = Files.createFile(overlays.resolve("rescued.qcow2"));
        get(hypervisor().replicas().clean());
        assertThat(Remains.under(lab.settings.runDir())).isEmpty();
        assertThat(ReplicaFiles.all(lab.settings.runDir())).isEmpty();
        assertThat(Taps.named(TapNames.of(lab.settings).prefix())).isEmpty();
        assertThat(Files.list(overlays)).containsExactly(foreign);
        var tables = Tool.run(SOON, List.of("nft", "list", "tables"));
        assertThat(tables.output()).doesNotContain(TapNames.of(lab.settings).table());
    }

    @Test
    void extendingIsQuick() throws Exception {
        startGuest("web", EMPTY_DISK);
        // Whatever else this machine does, it lets a hundred pass at their own pace now and then.
        await().atMost(SOON)
                .until(() -> {
                    var begun = System.nanoTime();
                    for (var i = 0; i < 100; i++) {
                        hypervisor()
                                .replicas()
                                .extend(
                                        QemuLab.INCARNATION,
                                        BootClock.nanos() + QemuLab.LEASE.toNanos());
                    }
                    report("100 × extend()", begun);
                    return System.nanoTime() - begun < 500_000_000;
                });
    }
}
