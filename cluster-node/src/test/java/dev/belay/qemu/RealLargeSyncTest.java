package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.time.Duration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests the sync of a large disk from {@code lab.a} to a mirror on {@code lab.b}. A large sync may
 * spend a long time scanning the sparse file for holes. It must also wait in a queue of bulk
 * transfers on each of the two servers, and each queue has two slots.
 *
 * <p>The number after a server argument is the epoch that identifies the replica. {@code goSolo}
 * makes a replica continue without its mirror.
 */
@Tag("disks")
@Timeout(900)
class RealLargeSyncTest {
    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @AutoClose
    private final PairLab lab =
            new PairLab(
                    PairSettingsBuilder.builder(PairSettings.DEFAULT)
                            .stallTimeout(STALL_TIMEOUT)
                            .build());

    RealLargeSyncTest() throws IOException {}

    @Test
    void largeSyncIsQueuedOnBothServersButSmallResyncIsNot() throws Exception {
        startVm();
        lab.runInGuest("dd if=/dev/urandom of=/dev/vdb bs=1M count=1 seek=999 oflag=direct");
        var restoreSlot = occupySenderSlot("the restore");
        occupySenderSlot("the clone");
        occupyReceiverSlot("one");
        occupyReceiverSlot("two");

        var sync = lab.startSync(lab.a, 1, lab.b, 2);
        await().atMost(TIMEOUT)
                .during(STALL_TIMEOUT.plusSeconds(1))
                .until(() -> isQueuedBehind("earlier syncs to the other server"));
        awaitResult(
                lab.b
                        .hypervisor()
                        .replicas()
                        .stop(new VmName("one"), lab.replicaId(2).epoch(), StopMode.KILL));
        await().atMost(TIMEOUT).until(() -> isQueuedBehind("the restore and the clone"));
        restoreSlot.close();
        assertThat(awaitResult(sync).getFirst().step()).isEqualTo("copied the disks");
        awaitResult(lab.b.hypervisor().pairs().awaitSync(lab.replicaId(2), lab.replicaId(1)));

        occupySenderSlot("another restore");
        occupyReceiverSlot("three");
        awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
        assertThat(lab.establishPair(lab.a, 1, lab.b, 3)).contains("KiB that had changed");
        assertThat(
                        Files.mismatch(
                                PairLab.diskFile(lab.a, "data.raw"),
                                PairLab.diskFile(lab.b, "data.raw")))
                .isNegative();
    }

    @Test
    void queuedSyncCanBeCanceled() throws Exception {
        startVm();
        occupySenderSlot("a");
        occupySenderSlot("b");
        var sync = lab.startSync(lab.a, 1, lab.b, 2);
        await().atMost(TIMEOUT).until(() -> isQueuedBehind("a and b"));

        awaitResult(lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));

        assertThatThrownBy(() -> awaitResult(sync)).hasMessageContaining("canceled");
        assertThat(lab.isReachableOverIpv4(TIMEOUT)).isTrue();
    }

    @Test
    void longScanForHolesDoesNotCountAsStall() throws Exception {
        startVm();
        var sourceFile = PairLab.diskFile(lab.a, "data.raw");
        try (var file = new RandomAccessFile(sourceFile.toFile(), "rw")) {
            for (long offset = 0; offset < file.length(); offset += 256 << 10) {
                file.seek(offset);
                file.write(1);
            }
            file.getFD().sync();
        }
        var storageDaemon = lab.replicaProcess(lab.a, 1, ReplicaFiles.Role.STORAGE);
        var address =
                awaitResult(
                        lab.b
                                .hypervisor()
                                .pairs()
                                .prepareSecondary(
                                        lab.replicaId(2),
                                        lab.replicaId(1),
                                        PairPurpose.MIRROR,
                                        lab.spec(),
                                        DiskHistory.HAS_RUN));

        // The first progress report arrives just after QEMU's copy job has started. Pause the
        // storage daemon at that point, to prolong the scan for holes.
        var sync =
                lab.a
                        .hypervisor()
                        .pairs()
                        .sync(
                                lab.replicaId(1),
                                lab.replicaId(2),
                                address,
                                (_, percent) -> {
                                    if (percent == 0) {
                                        PairLab.sendSignal(storageDaemon, "STOP");
                                    }
                                });
        try {
            await().atMost(TIMEOUT)
                    .during(STALL_TIMEOUT.plusSeconds(1))
                    .until(this::isScanningForHoles);
        } finally {
            PairLab.sendSignal(storageDaemon, "CONT");
        }

        awaitResult(sync);
        assertThat(Files.mismatch(sourceFile, PairLab.diskFile(lab.b, "data.raw"))).isNegative();
    }

    private boolean isScanningForHoles() {
        return lab.qmp(lab.a, 1).blockJobs().values().stream()
                .anyMatch(job -> job.path("len").asLong() == 0);
    }

    private void startVm() throws InterruptedException {
        lab.useDataDisk(PairLab.disk("data").withSizeMiB(1024), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
    }

    private boolean isQueuedBehind(String jobs) {
        return lab.a
                .hypervisor()
                .inspector()
                .transfers()
                .containsValue(TransferProgress.queued(jobs));
    }

    private BulkQueue.Slot occupySenderSlot(String job) {
        return lab.a.hypervisor().bulkQueue().acquire(BulkQueue.Urgency.START, 0, job, _ -> {});
    }

    /** Prepares a mirror for another VM, which takes a slot in the receiver's queue. */
    private void occupyReceiverSlot(String vm) {
        awaitResult(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.b.replicaId(vm, 2),
                                lab.b.replicaId(vm, 1),
                                PairPurpose.MIRROR,
                                lab.spec().withName(new VmName(vm)),
                                DiskHistory.HAS_RUN));
    }
}
