package dev.belay.qemu;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairPurpose;
import dev.belay.os.DurableFile;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.SyncPoint;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.replica.ReplicaCleaner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Cuts the power of either server or both under parallel writes, and checks that a resync by the
 * change maps leaves identical copies (safety rule 40). With {@code --deep}, there are 102 cuts.
 */
@Tag("disks")
@Timeout(1800)
class RealWriteIntentTest {
    private static final int DATA_MIB = 64 * 1024;
    private static final int REGION_MIB = 64;
    private static final int CHUNK_BYTES = 256 * 1024;
    private static final int CUTS = Boolean.getBoolean("belay.deep") ? 51 : 4;
    private static final Pattern SUMMARY =
            Pattern.compile(
                    "compared (\\d+) MiB of recent changes and copied the (\\d+) KiB that differed");

    @AutoClose
    private final PairLab lab =
            new PairLab(
                    PairSettingsBuilder.builder(PairSettings.DEFAULT)
                            .peerFlushInterval(Duration.ofMillis(100))
                            .build());

    private final List<SimulatedDrive> drives =
            List.of(SimulatedDrive.mountFor(lab.a), SimulatedDrive.mountFor(lab.b));
    private final Random random = new Random(79);
    private QemuLab primary = lab.a;
    private int epoch = 1;

    RealWriteIntentTest() throws IOException {}

    @AfterEach
    void unmount() {
        drives.forEach(SimulatedDrive::close);
    }

    private QemuLab peer() {
        return primary.equals(lab.a) ? lab.b : lab.a;
    }

    private static ChangeMap map(QemuLab server) {
        return ChangeMap.of(PairLab.diskFile(server, "data.raw"));
    }

    private void startPair(boolean fastPath) throws InterruptedException {
        lab.useDataDisk(
                PairLab.disk("data").withSizeMiB(DATA_MIB).withFastPath(fastPath),
                PairPurpose.MIRROR);
        var disks = lab.spec().disks();
        lab.useSpec(
                lab.spec()
                        .withDisks(
                                List.of(disks.getFirst().withPreallocate(true), disks.getLast())));
        lab.start(primary, epoch);
        lab.establishPair(primary, epoch, peer(), epoch + 1);
        awaitSyncPoint();
    }

    private void awaitSyncPoint() {
        await().atMost(Duration.ofMinutes(1))
                .until(() ->
                        map(primary)
                                .access(file ->
                                        file.readSyncPoint()
                                                .map(SyncPoint::local)
                                                .equals(Optional.of(file.readHeader().current()))));
    }

    /**
     * Each writer moves through the chunks of two regions, so that cuts meet both cold and warm
     * regions.
     */
    private void startWriters() throws IOException {
        var regions =
                random.ints(4, 0, DATA_MIB / REGION_MIB - 2)
                        .mapToObj(Integer::toString)
                        .collect(joining(" "));
        lab.runInGuest(
                "for r in %s; do (n=0; while dd if=/dev/urandom of=/dev/vdb bs=4k oflag=direct conv=notrunc seek=$((r * 16384 + n %% 16 * 2048)) count=24; do n=$((n + 1)); done 2>/dev/null) & done"
                        .formatted(regions));
        lab.awaitWrites(primary, epoch, 50 + random.nextInt(1000));
    }

    /**
     * The processes are stopped first and killed last, so that neither they nor the node can react.
     */
    private void cutPower(List<QemuLab> servers) {
        var processes =
                servers.stream()
                        .flatMap(server ->
                                ReplicaCleaner.findProcessesUsing(server.settings.runDir())
                                        .stream())
                        .collect(toSet());
        Tool.run(
                Duration.ofSeconds(30),
                Stream.concat(
                                Stream.of("kill", "-STOP"),
                                processes.stream().map(process -> Long.toString(process.pid())))
                        .toList());
        servers.parallelStream().forEach(server -> new SimulatedDrive(server).cutPower());
        ReplicaCleaner.killAll(processes);
        servers.forEach(server -> new SimulatedDrive(server).powerOn());
    }

    /** Restarting the guest discards QEMU's own bitmaps, so only the change maps remain. */
    private String restartAndResync(QemuLab nextPrimary) throws InterruptedException {
        lab.kill(primary, epoch);
        lab.kill(peer(), epoch + 1);
        primary = nextPrimary;
        epoch += 2;
        lab.start(primary, epoch);
        return lab.establishPair(primary, epoch, peer(), epoch + 1);
    }

    private boolean areCopiesIdentical() {
        var result =
                Tool.run(
                        Duration.ofMinutes(1),
                        List.of(
                                lab.a.settings.qemuImg().toString(),
                                "compare",
                                "-U",
                                "-f",
                                "raw",
                                "-F",
                                "raw",
                                map(lab.a).diskFile().toString(),
                                map(lab.b).diskFile().toString()));
        assertThat(result.status()).as(result.output()).isIn(0, 1);
        return result.isSuccess();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void copiesAreIdenticalAfterEveryPowerCut(boolean fastPath) throws Exception {
        startPair(fastPath);
        int cutsWithDifferences = 0;
        for (int cut = 0; cut < CUTS; cut++) {
            startWriters();
            cutPower(
                    List.of(List.of(primary), List.of(peer()), List.of(primary, peer()))
                            .get(cut % 3));
            cutsWithDifferences += areCopiesIdentical() ? 0 : 1;
            var text =
                    restartAndResync(
                            cut % 3 == 0 || (cut % 3 == 2 && random.nextBoolean())
                                    ? peer()
                                    : primary);

            var summary = SUMMARY.matcher(text);
            assertThat(summary.matches()).as(text).isTrue();
            assertThat(Integer.parseInt(summary.group(1))).as(text).isLessThan(DATA_MIB / 20);
            assertThat(areCopiesIdentical()).as("after cut %d: %s", cut, text).isTrue();
        }
        System.out.printf(
                "measured: %d of %d cuts left differences to copy%n", cutsWithDifferences, CUTS);
        assertThat(cutsWithDifferences).isPositive();
    }

    /**
     * The control: one copy keeps a write to a cold region, and both servers lose whatever they
     * have not flushed.
     */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void copiesAreIdenticalOnlyIfMarksAreSynced(boolean areMarksSynced) throws Exception {
        if (!areMarksSynced) {
            buildLibraryWithoutSync(lab.a);
            buildLibraryWithoutSync(lab.b);
        }
        startPair(false);
        int cutsLeft = areMarksSynced ? 2 : 20;
        do {
            lab.runInGuest(
                    "dd if=/dev/urandom of=/dev/vdb bs=4k count=1 oflag=direct seek="
                            + cutsLeft * 16384);
            DurableFile.force(map(primary).diskFile());
            cutPower(List.of(lab.a, lab.b));
            assertThat(restartAndResync(primary)).matches(SUMMARY);
        } while (--cutsLeft > 0 && areCopiesIdentical());

        assertThat(areCopiesIdentical()).isEqualTo(areMarksSynced);
    }

    private static void buildLibraryWithoutSync(QemuLab server) {
        var script =
                "cd ../deployment/leash && sed 's/fdatasync(map->fd)/0/' changes.c | gcc -shared -fPIC -o \"$0\" seek.c writes.c -x c -";
        var result =
                Tool.run(
                        Duration.ofMinutes(1),
                        List.of(
                                "sh",
                                "-c",
                                script,
                                server.settings.lseekPreloadLibrary().toString()));
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }

    @Test
    void restartCopiesOnlyNewWritesAndDamagedMapFallsBackToComparison() throws Exception {
        startPair(false);
        lab.runInGuest("dd if=/dev/urandom of=/dev/vdb bs=1M count=2 oflag=direct");
        // The guest mounts its root disk at boot, which changes one chunk.
        assertThat(restartAndResync(primary))
                .matches(
                        "compared [0-3] MiB of recent changes and copied the (0|256) KiB that differed");

        startWriters();
        cutPower(List.of(peer()));
        Files.write(map(peer()).file(), new byte[CHUNK_BYTES], StandardOpenOption.WRITE);

        assertThat(restartAndResync(primary)).contains("disk 'data' was read in full");
        assertThat(areCopiesIdentical()).isTrue();
    }
}
