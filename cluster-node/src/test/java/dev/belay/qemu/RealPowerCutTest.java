package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairPurpose;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.replication.PairQemuArguments;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Cuts a server's power while a guest writes to a mirrored disk, and checks that both disk copies
 * are identical after the resync. The primary server runs the guest, and its peer stores the second
 * copy.
 *
 * <p>The primary records writes in two alternating dirty bitmaps until the peer has flushed them. A
 * flush counter on the peer reveals whether its storage was rolled back. With {@code --deep}, the
 * tests cut the power five times as often.
 */
@Tag("disks")
@Timeout(1800)
class RealPowerCutTest {
    private static final int DATA_MIB = 96;
    private static final int REPETITIONS = Boolean.getBoolean("belay.deep") ? 5 : 1;

    @AutoClose
    private final PairLab lab =
            new PairLab(
                    PairSettingsBuilder.builder(PairSettings.DEFAULT)
                            .peerFlushInterval(Duration.ofMillis(150))
                            .build());

    private final List<SimulatedDrive> drives =
            List.of(SimulatedDrive.mountFor(lab.a), SimulatedDrive.mountFor(lab.b));
    private final Random random = new Random(48);
    private QemuLab primary = lab.a;
    private int primaryEpoch = 1;
    private int peerEpoch = 2;

    RealPowerCutTest() throws IOException {}

    @AfterEach
    void unmount() {
        drives.forEach(SimulatedDrive::close);
    }

    private QemuLab peer() {
        return primary == lab.a ? lab.b : lab.a;
    }

    private void startPair(PairPurpose purpose, boolean fastPath) throws Exception {
        lab.useDataDisk(PairLab.disk("data").withSizeMiB(DATA_MIB).withFastPath(fastPath), purpose);
        startGuestAndWriters();
        lab.establishPair(primary, primaryEpoch, peer(), peerEpoch);
    }

    private void startGuestAndWriters() throws Exception {
        lab.start(primary, primaryEpoch);
        lab.startWriters(DATA_MIB * 256 / 8);
    }

    /**
     * Cuts and restores the server's power. The boot ID in the copy's metadata is changed to
     * simulate a reboot.
     */
    private void powerCycle(QemuLab server, int epoch) throws IOException {
        lab.awaitWrites(primary, primaryEpoch, 50 + random.nextInt(600));
        var drive = new SimulatedDrive(server);
        // Kill the processes first, so that none of them reacts to the disk failure.
        var processes = ReplicaCleaner.findProcessesUsing(server.settings.runDir());
        processes.forEach(process ->
                ProcessHandle.of(process.pid()).ifPresent(ProcessHandle::destroyForcibly));
        drive.cutPower();
        ReplicaCleaner.killAll(processes);
        drive.powerOn();
        lab.kill(server, epoch);
        var metadataFile = PairLab.diskFile(server, "base.json");
        if (Files.exists(metadataFile)) {
            Files.writeString(
                    metadataFile,
                    Files.readString(metadataFile)
                            .replace(HostBoot.currentId(), "an earlier boot"));
        }
    }

    /**
     * Makes the primary drop its failed peer ("go solo") and pair again. Asserts that only the
     * changed blocks are copied.
     */
    private void resyncPeer() {
        awaitResult(
                primary.hypervisor()
                        .pairs()
                        .goSolo(lab.replicaId(primaryEpoch), lab.replicaId(peerEpoch)));
        assertThat(lab.establishPair(primary, primaryEpoch, peer(), ++peerEpoch))
                .contains("KiB that had changed");
    }

    private boolean areCopiesIdentical() throws IOException {
        lab.runInGuest(
                "killall -STOP dd; sync; until grep -q '^ *0 *0$' /sys/block/vdb/inflight && ! ps -o stat,comm | grep -q '^[^T].* dd$'; do killall -STOP dd; done");
        boolean areIdentical =
                Files.mismatch(
                                PairLab.diskFile(lab.a, "data.raw"),
                                PairLab.diskFile(lab.b, "data.raw"))
                        < 0;
        lab.runInGuest("killall -CONT dd");
        return areIdentical;
    }

    @ParameterizedTest
    @CsvSource({"MIRROR,false,8", "MIRROR,true,8", "LOCKSTEP,false,2"})
    void resyncsIncrementallyAfterPeerLosesPower(
            PairPurpose purpose, boolean fastPath, int powerCuts) throws Exception {
        startPair(purpose, fastPath);
        for (int cut = 1; cut <= powerCuts * REPETITIONS; cut++) {
            powerCycle(peer(), peerEpoch);
            resyncPeer();
            assertThat(areCopiesIdentical()).as("after cut %d", cut).isTrue();
        }
        pauseWritersAndAwaitEmptyBitmaps();
    }

    @ParameterizedTest
    @EnumSource(names = {"MIRROR", "LOCKSTEP"})
    void resyncComparesWholeDisksAfterPeerStorageIsRolledBack(PairPurpose purpose)
            throws Exception {
        startPair(purpose, false);
        var snapshot = new HashMap<Path, byte[]>();
        for (var name : List.of("flushes", "data.raw")) {
            var file = PairLab.diskFile(peer(), name);
            snapshot.put(file, Files.readAllBytes(file));
        }
        var flushCounterFile = PairLab.diskFile(peer(), "flushes");
        for (int flush = 0; flush < 6; flush++) {
            var previous = Files.readAllBytes(flushCounterFile);
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> !Arrays.equals(previous, Files.readAllBytes(flushCounterFile)));
        }
        powerCycle(peer(), peerEpoch);
        // Overwrite in place, because restoring a snapshot also keeps the inodes.
        for (var file : snapshot.entrySet()) {
            Files.write(
                    file.getKey(),
                    file.getValue(),
                    StandardOpenOption.WRITE,
                    StandardOpenOption.SYNC);
        }

        awaitResult(
                primary.hypervisor()
                        .pairs()
                        .goSolo(lab.replicaId(primaryEpoch), lab.replicaId(peerEpoch)));
        assertThat(lab.establishPair(primary, primaryEpoch, peer(), ++peerEpoch))
                .startsWith("compared the disks");
        assertThat(areCopiesIdentical()).isTrue();
    }

    /**
     * Clears the dirty bitmaps on purpose, to prove that {@link #areCopiesIdentical}, on which the
     * other tests rely, detects lost data. A power cut just after a flush loses nothing, so the
     * test may need several cuts.
     */
    @Test
    void copiesDifferWhenBitmapsAreCleared() throws Exception {
        startPair(PairPurpose.MIRROR, false);
        int powerCuts = 0;
        while (areCopiesIdentical()) {
            assertThat(++powerCuts).as("cuts until the copies differ").isLessThan(30);
            powerCycle(peer(), peerEpoch);
            var qmp = lab.qmp(primary, primaryEpoch);
            qmp.bitmapNames(mirroringBlockNode())
                    .forEach(name ->
                            qmp.run(
                                    "block-dirty-bitmap-clear",
                                    QmpClient.arguments()
                                            .put("node", mirroringBlockNode())
                                            .put("name", name)));
            resyncPeer();
        }
        assertThat(powerCuts).isPositive();
        System.out.println(
                "measured: without the bitmaps, the copies differ after cut " + powerCuts);
    }

    @Test
    void addsSecondBitmapToVmStartedByPreviousRelease() throws Exception {
        startPair(PairPurpose.MIRROR, false);
        var qmp = lab.qmp(primary, primaryEpoch);
        qmp.run(
                "block-dirty-bitmap-remove",
                QmpClient.arguments().put("node", mirroringBlockNode()).put("name", "recent1"));
        await().atMost(Duration.ofMinutes(1))
                .until(() -> qmp.bitmapNames(mirroringBlockNode()).size() == 2);
        powerCycle(peer(), peerEpoch);
        resyncPeer();
        assertThat(areCopiesIdentical()).isTrue();
    }

    @Test
    void clearsBitmapsIfPeerNeverHadFlushCounter() throws Exception {
        lab.useDataDisk(PairLab.disk("data").withSizeMiB(DATA_MIB), PairPurpose.MIRROR);
        lab.start(primary, primaryEpoch);
        lab.establishPair(primary, primaryEpoch, peer(), peerEpoch);
        removeFlushCounter();
        lab.startWriters(DATA_MIB * 256 / 8);
        pauseWritersAndAwaitEmptyBitmaps();
    }

    @Test
    void keepsBitmapsDirtyWhenFlushCounterDisappears() throws Exception {
        startPair(PairPurpose.MIRROR, false);
        pauseWritersAndAwaitEmptyBitmaps();
        removeFlushCounter();

        lab.runInGuest("dd if=/dev/urandom of=/dev/vdb bs=4k count=1 oflag=direct");

        await().during(Duration.ofSeconds(2))
                .until(() ->
                        !lab.qmp(primary, primaryEpoch)
                                .dirtyBytesByBitmap(mirroringBlockNode())
                                .containsValue(0L));
    }

    private void removeFlushCounter() {
        lab.storageQmp(peer(), peerEpoch)
                .run(
                        "block-export-del",
                        QmpClient.arguments().put("id", "flushes").put("mode", "hard"));
    }

    private void pauseWritersAndAwaitEmptyBitmaps() {
        lab.awaitWrites(primary, primaryEpoch, 100);
        await("bitmaps are empty once the disk is idle")
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> {
                    lab.runInGuest("killall -STOP dd");
                    assertThat(
                                    lab.qmp(primary, primaryEpoch)
                                            .dirtyBytesByBitmap(mirroringBlockNode())
                                            .values())
                            .containsExactly(0L, 0L);
                });
    }

    private String mirroringBlockNode() {
        return PairQemuArguments.quorumNodeName(1, lab.replicaId(peerEpoch).epoch());
    }
}
