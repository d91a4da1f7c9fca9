package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Past;
import dev.belay.decision.cluster.Transfer;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.time.Duration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Syncs of disks that are large enough to be queued, or to take long to search for holes. */
@Tag("disks")
@Timeout(900)
class RealLargeSyncTest {
    private static final Duration STALL = Duration.ofSeconds(3);
    private static final Duration PATIENCE = Duration.ofMinutes(2);

    @AutoClose
    private final PairLab lab =
            new PairLab(PairSettingsBuilder.builder(PairSettings.DEFAULT).stall(STALL).build());

    RealLargeSyncTest() throws IOException {}

    @Test
    void aLargeSyncWaitsOnBothServersAndASmallResyncDoesNot() throws Exception {
        start();
        lab.inGuest("dd if=/dev/urandom of=/dev/vdb bs=1M count=1 seek=999 oflag=direct");
        var restore = occupySender("the restore");
        occupySender("the clone");
        occupyReceiver("one");
        occupyReceiver("two");

        var sync = lab.raising(lab.a, 1, lab.b, 2);
        await().atMost(PATIENCE)
                .during(STALL.plusSeconds(1))
                .until(() -> isQueuedBehind("earlier syncs to the other server"));
        get(
                lab.b
                        .hypervisor()
                        .replicas()
                        .stop(new VmName("one"), lab.right(2).epoch(), StopMode.KILL));
        await().atMost(PATIENCE).until(() -> isQueuedBehind("the restore and the clone"));
        restore.close();
        assertThat(get(sync).getFirst().what()).isEqualTo("copied the disks");
        get(lab.b.hypervisor().pairs().inLockstep(lab.right(2), lab.right(1)));

        occupySender("another restore");
        occupyReceiver("three");
        get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
        assertThat(lab.pair(lab.a, 1, lab.b, 3)).contains("KiB that had changed");
        assertThat(Files.mismatch(PairLab.file(lab.a, "data.raw"), PairLab.file(lab.b, "data.raw")))
                .isNegative();
    }

    @Test
    void aQueuedSyncCanBeCanceled() throws Exception {
        start();
        occupySender("a");
        occupySender("b");
        var sync = lab.raising(lab.a, 1, lab.b, 2);
        await().atMost(PATIENCE).until(() -> isQueuedBehind("a and b"));

        get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));

        assertThatThrownBy(() -> get(sync)).hasMessageContaining("canceled");
        assertThat(lab.answersIpv4(PATIENCE)).isTrue();
    }

    @Test
    void aLongSearchForHolesIsNotAStall() throws Exception {
        start();
        var source = PairLab.file(lab.a, "data.raw");
        try (var file = new RandomAccessFile(source.toFile(), "rw")) {
            for (long at = 0; at < file.length(); at += 256 << 10) {
                file.seek(at);
                file.write(1);
            }
            file.getFD().sync();
        }
        var daemon = lab.program(lab.a, 1, ReplicaFiles.Role.STORAGE);
        var at =
                get(
                        lab.b
                                .hypervisor()
                                .pairs()
                                .prepareSecondary(
                                        lab.right(2),
                                        lab.right(1),
                                        PairPurpose.MIRROR,
                                        lab.spec(),
                                        Past.RAN));

        // The first report comes just after the job has begun. A stopped daemon prolongs its
        // search.
        var sync =
                lab.a
                        .hypervisor()
                        .pairs()
                        .raise(
                                lab.right(1),
                                lab.right(2),
                                at,
                                (_, percent) -> {
                                    if (percent == 0) {
                                        PairLab.signal(daemon, "STOP");
                                    }
                                });
        try {
            await().atMost(PATIENCE).during(STALL.plusSeconds(1)).until(this::isSearching);
        } finally {
            PairLab.signal(daemon, "CONT");
        }

        get(sync);
        assertThat(Files.mismatch(source, PairLab.file(lab.b, "data.raw"))).isNegative();
    }

    private boolean isSearching() {
        return lab.qmp(lab.a, 1).jobs().values().stream()
                .anyMatch(job -> job.path("len").asLong() == 0);
    }

    private void start() throws InterruptedException {
        lab.withDataDisk(PairLab.disk("data").withSizeMiB(1024), PairPurpose.MIRROR);
        lab.start(lab.a, 1);
    }

    private boolean isQueuedBehind(String jobs) {
        return lab.a.hypervisor().look().transfers().containsValue(Transfer.queued(jobs));
    }

    private BulkQueue.Slot occupySender(String job) {
        return lab.a.hypervisor().bulk().enter(BulkQueue.Urgency.START, 0, job, _ -> {});
    }

    private void occupyReceiver(String vm) {
        get(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.b.right(vm, 2),
                                lab.b.right(vm, 1),
                                PairPurpose.MIRROR,
                                lab.spec().withName(new VmName(vm)),
                                Past.RAN));
    }
}
