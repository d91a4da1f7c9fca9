package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairPurpose;
import dev.belay.qemu.host.Boot;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.pair.PairCommand;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Remains;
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
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Cuts a server's power while a guest writes in parallel, and compares the copies after the resync.
 * With {@code --deep}, a hundred times.
 */
@Tag("disks")
@Timeout(1800)
class RealPowerCutTest {
    private static final int DATA_MIB = 96;
    private static final int SCALE = Boolean.getBoolean("belay.deep") ? 5 : 1;

    @AutoClose
    private final PairLab lab =
            new PairLab(
                    PairSettingsBuilder.builder(PairSettings.DEFAULT)
                            .peerFlush(Duration.ofMillis(150))
                            .build());

    private final List<TestDrive> drives = List.of(TestDrive.under(lab.a), TestDrive.under(lab.b));
    private final Random random = new Random(48);
    private QemuLab primary = lab.a;
    private int own = 1;
    private int other = 2;

    RealPowerCutTest() throws IOException {}

    @AfterEach
    void unmount() {
        drives.forEach(TestDrive::close);
    }

    private QemuLab peer() {
        return primary == lab.a ? lab.b : lab.a;
    }

    private void begin(PairPurpose purpose, boolean fastPath) throws Exception {
        lab.withDataDisk(
                PairLab.disk("data").withSizeMiB(DATA_MIB).withFastPath(fastPath), purpose);
        boot();
        lab.pair(primary, own, peer(), other);
    }

    private void boot() throws Exception {
        lab.start(primary, own);
        lab.startWriters(DATA_MIB * 256 / 8);
    }

    private void cutPower(QemuLab server, int epoch) throws IOException {
        lab.awaitWrites(primary, own, 50 + random.nextInt(600));
        var drive = new TestDrive(server);
        // First, so that no process reacts to its disk's end.
        var running = Remains.under(server.settings.runDir());
        running.forEach(process ->
                ProcessHandle.of(process.pid()).ifPresent(ProcessHandle::destroyForcibly));
        drive.cutPower();
        Remains.killAll(running);
        drive.powerOn();
        lab.kill(server, epoch);
        var base = PairLab.file(server, "base.json");
        if (Files.exists(base)) {
            Files.writeString(
                    base, Files.readString(base).replace(Boot.current(), "an earlier boot"));
        }
    }

    private void resyncPeer() {
        get(primary.hypervisor().pairs().goSolo(lab.right(own), lab.right(other)));
        assertThat(lab.pair(primary, own, peer(), ++other)).contains("KiB that had changed");
    }

    private boolean areIdentical() throws IOException {
        lab.inGuest(
                "killall -STOP dd; sync; until grep -q '^ *0 *0$' /sys/block/vdb/inflight && ! ps -o stat,comm | grep -q '^[^T].* dd$'; do killall -STOP dd; done");
        boolean same =
                Files.mismatch(PairLab.file(lab.a, "data.raw"), PairLab.file(lab.b, "data.raw"))
                        < 0;
        lab.inGuest("killall -CONT dd");
        return same;
    }

    @ParameterizedTest
    @CsvSource({"MIRROR,false,8", "MIRROR,true,8", "LOCKSTEP,false,2"})
    void thePeerGetsWhatItLostWithoutAComparison(PairPurpose purpose, boolean fastPath, int cuts)
            throws Exception {
        begin(purpose, fastPath);
        for (int cut = 1; cut <= cuts * SCALE; cut++) {
            cutPower(peer(), other);
            resyncPeer();
            assertThat(areIdentical()).as("after cut %d", cut).isTrue();
        }
        awaitEmptyBitmaps();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theVmsOwnServerIsCompared(boolean fastPath) throws Exception {
        begin(PairPurpose.MIRROR, fastPath);
        for (int cut = 1; cut <= SCALE; cut++) {
            cutPower(primary, own);
            primary = peer();
            own = ++other;
            lab.start(primary, own);
            // The writers start afterward, or they would overwrite what the cut left.
            assertThat(lab.pair(primary, own, peer(), ++other)).startsWith("compared the disks");
            assertThat(
                            Files.mismatch(
                                    PairLab.file(lab.a, "data.raw"),
                                    PairLab.file(lab.b, "data.raw")))
                    .as("after cut %d", cut)
                    .isEqualTo(-1);
            lab.startWriters(DATA_MIB * 256 / 8);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"MIRROR", "LOCKSTEP"})
    void aPeerThatWasRolledBackIsCompared(PairPurpose purpose) throws Exception {
        begin(purpose, false);
        var snapshot = new HashMap<Path, byte[]>();
        for (var name : List.of("flushes", "data.raw")) {
            var file = PairLab.file(peer(), name);
            snapshot.put(file, Files.readAllBytes(file));
        }
        var counter = PairLab.file(peer(), "flushes");
        for (int flush = 0; flush < 6; flush++) {
            var before = Files.readAllBytes(counter);
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> !Arrays.equals(before, Files.readAllBytes(counter)));
        }
        cutPower(peer(), other);
        // In place, because a snapshot also keeps the inodes.
        for (var file : snapshot.entrySet()) {
            Files.write(
                    file.getKey(),
                    file.getValue(),
                    StandardOpenOption.WRITE,
                    StandardOpenOption.SYNC);
        }

        get(primary.hypervisor().pairs().goSolo(lab.right(own), lab.right(other)));
        assertThat(lab.pair(primary, own, peer(), ++other)).startsWith("compared the disks");
        assertThat(areIdentical()).isTrue();
    }

    /** The control. A cut just after a flush loses nothing, so one of several must. */
    @Test
    void withoutTheBitmapsTheCopiesDiffer() throws Exception {
        begin(PairPurpose.MIRROR, false);
        int cuts = 0;
        while (areIdentical()) {
            assertThat(++cuts).as("cuts until the copies differ").isLessThan(30);
            cutPower(peer(), other);
            var qmp = lab.qmp(primary, own);
            qmp.bitmaps(quorum())
                    .forEach(name ->
                            qmp.run(
                                    "block-dirty-bitmap-clear",
                                    QmpClient.arguments().put("node", quorum()).put("name", name)));
            resyncPeer();
        }
        assertThat(cuts).isPositive();
        System.out.println("measured: without the bitmaps, the copies differ after cut " + cuts);
    }

    @Test
    void aPairFromTheLastReleaseGetsItsBitmaps() throws Exception {
        begin(PairPurpose.MIRROR, false);
        var qmp = lab.qmp(primary, own);
        qmp.run(
                "block-dirty-bitmap-remove",
                QmpClient.arguments().put("node", quorum()).put("name", "recent1"));
        await().atMost(Duration.ofMinutes(1)).until(() -> qmp.bitmaps(quorum()).size() == 2);
        cutPower(peer(), other);
        resyncPeer();
        assertThat(areIdentical()).isTrue();
    }

    @Test
    void aPeerWithoutAFlushCounterDoesNotStopTheBitmaps() throws Exception {
        lab.withDataDisk(PairLab.disk("data").withSizeMiB(DATA_MIB), PairPurpose.MIRROR);
        lab.start(primary, own);
        lab.pair(primary, own, peer(), other);
        removeFlushCounter();
        lab.startWriters(DATA_MIB * 256 / 8);
        awaitEmptyBitmaps();
    }

    @Test
    void writesStayTrackedAfterTheFlushCounterDisappears() throws Exception {
        begin(PairPurpose.MIRROR, false);
        awaitEmptyBitmaps();
        removeFlushCounter();

        lab.inGuest("dd if=/dev/urandom of=/dev/vdb bs=4k count=1 oflag=direct");

        await().during(Duration.ofSeconds(2))
                .until(() -> !lab.qmp(primary, own).dirtyBytes(quorum()).containsValue(0L));
    }

    private void removeFlushCounter() {
        lab.disks(peer(), other)
                .run(
                        "block-export-del",
                        QmpClient.arguments().put("id", "flushes").put("mode", "hard"));
    }

    private void awaitEmptyBitmaps() {
        lab.awaitWrites(primary, own, 100);
        await("the bitmaps of an idle disk to empty")
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> {
                    lab.inGuest("killall -STOP dd");
                    assertThat(lab.qmp(primary, own).dirtyBytes(quorum()).values())
                            .containsExactly(0L, 0L);
                });
    }

    private String quorum() {
        return PairCommand.quorum(1, lab.right(other).epoch());
    }
}
