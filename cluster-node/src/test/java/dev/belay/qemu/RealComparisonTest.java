package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Copies of disks to a server that has older ones, of an age that nobody knows. Needs root and the
 * BELAY_* variables.
 */
@Tag("disks")
@Timeout(900)
class RealComparisonTest {
    private static final int MIB = 1 << 20;
    private static final int DATA_MIB = 48;
    private static final Pattern DIFFERED =
            Pattern.compile("compared the disks and copied the (\\d+) KiB that differed");

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    /** The guest writes to the first of two disks; the second has much in it. */
    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        var image = lab.a.dir.resolve("image");
        var bytes = new byte[DATA_MIB * MIB];
        new Random(68).nextBytes(bytes);
        Files.write(image, bytes);
        var spec = lab.spec();
        lab.becomes(
                spec.withDisks(
                                List.of(
                                        PairLab.disk("root"),
                                        new DiskSpec(
                                                "data",
                                                DiskKind.MIRRORED,
                                                Optional.of(image.toString()),
                                                "raw",
                                                DATA_MIB)))
                        .at(Level.RESTART),
                PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private static Path folder(QemuLab on) {
        return on.settings.disksDir().resolve("legs").resolve(PairLab.VM);
    }

    private static Path leg(QemuLab on, String disk) {
        return folder(on).resolve(disk + ".raw");
    }

    /** The guest of the second server stands still meanwhile. */
    private void assertSameBytes(int epoch) throws IOException {
        var qmp = lab.qmp(lab.b, epoch);
        qmp.run("stop");
        for (var disk : List.of("root", "data")) {
            assertThat(Files.mismatch(leg(lab.a, disk), leg(lab.b, disk))).as(disk).isEqualTo(-1);
        }
        qmp.run("cont");
    }

    private static void write(Path leg, int at, int value) throws IOException {
        try (var file = new RandomAccessFile(leg.toFile(), "rw")) {
            file.seek(at);
            file.write(value);
        }
    }

    /** The VM runs on the second server, and the first one, where it ran, is back. */
    private void takeOver() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            assertThat(lab.raise(lab.a, 1, lab.b, 2).getFirst().what())
                    .as("nothing to compare with")
                    .isEqualTo("copied the disks");
            get(lab.b.hypervisor().pairs().inLockstep(lab.right(2), lab.right(1)));
            disk.awaitMore(10);
            lab.qemu(lab.a, 1).destroyForcibly();
            RealPairTest.await(lab.a, ReplicaEvent.Ended.class);
        }
        lab.start(lab.b, 3);
        // What its disk lost, or got and nobody heard of.
        write(leg(lab.a, "data"), 20 * MIB, 1);
        write(leg(lab.a, "data"), DATA_MIB * MIB - 1, 1);
        // Where the other one has nothing.
        write(leg(lab.a, "root"), 31 * MIB, 1);
    }

    private long copiedKib(String what) {
        var copied = DIFFERED.matcher(what);
        assertThat(copied.matches()).as(what).isTrue();
        return Long.parseLong(copied.group(1));
    }

    @Test
    void afterATakeoverOnlyWhatDiffersIsCopied() throws Exception {
        takeOver();
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(10);
            var what = lab.raise(lab.b, 3, lab.a, 4).getFirst().what();
            System.out.println("measured: " + what);
            assertThat(copiedKib(what)).isBetween(512L, DATA_MIB * 1024L / 4);
            get(lab.a.hypervisor().pairs().inLockstep(lab.right(4), lab.right(3)));
            disk.awaitMore(10);
            assertSameBytes(3);
            assertThat(lab.qmp(lab.b, 3).bitmaps("leg1L.e3")).isEmpty();

            // On the way into lockstep, too.
            get(lab.b.hypervisor().pairs().goSolo(lab.right(3), lab.right(4)));
            disk.awaitMore(10);
            Files.delete(folder(lab.a).resolve("base.json"));
            lab.becomes(PairLab.system(lab.spec()), PairPurpose.LOCKSTEP);
            what = lab.raise(lab.b, 3, lab.a, 5).getFirst().what();
            System.out.println("measured: " + what);
            assertThat(copiedKib(what)).isBetween(1L, DATA_MIB * 1024L / 4);
            get(lab.a.hypervisor().pairs().inLockstep(lab.right(5), lab.right(3)));
            disk.awaitMore(10);
            disk.check();
        }
    }

    @Test
    void oneThatBreaksOffLeavesNothingBehind() throws Exception {
        takeOver();
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(10);
            var at = prepare();
            var holder = lab.program(lab.a, 4, Role.STORAGE);
            assertThatThrownBy(() ->
                            get(
                                    lab.b
                                            .hypervisor()
                                            .pairs()
                                            .raise(
                                                    lab.right(3),
                                                    lab.right(4),
                                                    at,
                                                    (_, _) -> holder.destroyForcibly())))
                    .hasMessageContaining("could not replicate");
            var qmp = lab.qmp(lab.b, 3);
            assertThat(qmp.nodes().keySet())
                    .filteredOn(node -> !node.startsWith("#"))
                    .containsExactlyInAnyOrder("vd0", "leg0L.e3", "vd1", "leg1L.e3");
            assertThat(qmp.bitmaps("leg0L.e3")).isEmpty();
            assertThat(qmp.bitmaps("leg1L.e3")).isEmpty();
            disk.awaitMore(10);

            copiedKib(lab.raise(lab.b, 3, lab.a, 5).getFirst().what());
            get(lab.a.hypervisor().pairs().inLockstep(lab.right(5), lab.right(3)));
            disk.awaitMore(10);
            assertSameBytes(3);
        }
    }

    private PairAddress prepare() {
        return get(
                lab.a
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.right(4),
                                lab.right(3),
                                PairPurpose.MIRROR,
                                lab.spec(),
                                Past.RAN));
    }

    /** As of a server that runs an earlier version. */
    @Test
    void whoIsToldNothingCopiesAll() throws Exception {
        copiesAllAfter(() ->
                lab.disks(lab.a, 4)
                        .run("block-export-del", QmpClient.arguments().put("id", "sums1")));
    }

    /** As when the other server's node starts anew meanwhile. */
    @Test
    void whoIsNotAnsweredCopiesAll() throws Exception {
        var files = ReplicaFiles.of(lab.a.settings.runDir(), lab.right(4).vm(), new Epoch(4));
        copiesAllAfter(() -> {
            Files.delete(files.sums(0));
            Files.delete(files.sums(1));
        });
    }

    private void copiesAllAfter(Waiting.Step prepared) throws Exception {
        takeOver();
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(10);
            var at = prepare();
            prepared.take();
            var raised =
                    lab.b.hypervisor().pairs().raise(lab.right(3), lab.right(4), at, (_, _) -> {});
            assertThat(get(raised).getFirst().what()).isEqualTo("copied the disks");
            get(lab.a.hypervisor().pairs().inLockstep(lab.right(4), lab.right(3)));
            disk.awaitMore(10);
            assertSameBytes(3);
            assertThat(lab.qmp(lab.b, 3).bitmaps("leg1L.e3")).isEmpty();
        }
    }
}
