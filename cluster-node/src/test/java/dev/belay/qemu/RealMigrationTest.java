package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Real guests that go to another server while they run. Needs root and the BELAY_* variables. */
@Tag("disks")
@Timeout(900)
class RealMigrationTest {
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

    private void runs(DiskKind kind) throws Exception {
        runs(disk(kind));
    }

    private void runs(DiskSpec disk) throws Exception {
        lab.becomes(with(lab.spec().at(Level.RESTART), List.of(disk)), PairPurpose.MIGRATION);
        lab.start(lab.a, 1);
    }

    private DiskSpec disk(DiskKind kind) throws IOException {
        if (kind != DiskKind.SHARED) {
            return new DiskSpec("root", kind, Optional.empty(), kind.isMade() ? "raw" : "", 32);
        }
        var image = lab.a.dir.resolve("shared.raw");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(32 * QemuImg.MIB);
        }
        return new DiskSpec("root", kind, Optional.of(image.toString()), "raw", 0);
    }

    private static VmSpec with(VmSpec spec, List<DiskSpec> disks) {
        return spec.withDisks(disks);
    }

    /** As the journal has it done: the first one is ended, the second one goes on. */
    private void migrate(QemuLab from, int own, QemuLab to, int other) {
        var timings = lab.raise(from, own, to, other);
        get(to.hypervisor().pairs().inLockstep(lab.right(other), lab.right(own)));
        var ended = end(from, own);
        var gone = get(to.hypervisor().pairs().goSolo(lab.right(other), lab.right(own)));
        get(ended);
        report(timings);
        report(gone);
    }

    private CompletionStage<?> end(QemuLab on, int epoch) {
        var right = lab.right(epoch);
        return on.hypervisor().replicas().stop(right.vm(), right.epoch(), StopMode.KILL);
    }

    private static void report(List<Timing> timings) {
        System.out.println("measured: " + timings);
    }

    @ParameterizedTest
    @CsvSource({
        "SHARED,false",
        "EPHEMERAL,false",
        "MIRRORED,false",
        "SHARED,true",
        "EPHEMERAL,true",
        "MIRRORED,true"
    })
    void aGuestGoesThereAndBackAndKeepsItsMemoryDiskAndConnections(DiskKind kind, boolean fastPath)
            throws Exception {
        runs(disk(kind).withFastPath(fastPath));
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            migrate(lab.a, 1, lab.b, 2);
            assertThat(lab.progress).contains("MIGRATION 100");
            disk.awaitMore(20);
            memory.awaitMore(20);
            assertThat(lab.a.hypervisor().replicas().running()).isEmpty();
            migrate(lab.b, 2, lab.a, 3);
            disk.awaitMore(20);
            memory.awaitMore(20);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            memory.check();
            disk.check();
            var before = disk.total();
            var there = lab.records();
            // It goes on writing.
            assertThat(there).isBetween(before, disk.total() + 1);
        }
    }

    @Test
    void theTargetWaitsForTheLockOfASourceOnTheFastPath() throws Exception {
        runs(disk(DiskKind.SHARED).withFastPath(true));
        lab.pair(lab.a, 1, lab.b, 2);
        var resumed = lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1));
        await().atMost(Duration.ofMinutes(1))
                .until(() -> lab.disks(lab.b, 2).nodes().containsKey("leg0"));
        assertThat(resumed).isNotDone();

        get(end(lab.a, 1));

        get(resumed);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(5);
        }
    }

    @Test
    void aGuestWithoutDisksGoesThere() throws Exception {
        lab.becomes(with(lab.spec().at(Level.RESTART), List.of()), PairPurpose.MIGRATION);
        lab.start(lab.a, 1);
        try (var memory = new Chatter(lab.guestAddress(), 7)) {
            memory.awaitMore(20);
            migrate(lab.a, 1, lab.b, 2);
            memory.awaitMore(20);
            memory.check();
        }
    }

    @Test
    void itRunsOnWhereItWasWhenTheOtherServerIsNotPicked() throws Exception {
        runs(DiskKind.SHARED);
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            lab.raise(lab.a, 1, lab.b, 2);
            assertThat(lab.qmp(lab.a, 1).status()).isEqualTo("postmigrate");
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            disk.awaitMore(20);
            assertThat(lab.qmp(lab.b, 2).status()).isEqualTo("paused");
            get(end(lab.b, 2));
            migrate(lab.a, 1, lab.b, 3);
            disk.awaitMore(20);
            memory.check();
            disk.check();
        }
    }

    @ParameterizedTest
    @EnumSource(
            value = DiskKind.class,
            names = {"SHARED", "EPHEMERAL"})
    void itRunsOnWhenTheOtherServersQemuDiesMeanwhile(DiskKind kind) throws Exception {
        runs(kind);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            var at = get(prepared(2));
            var target = lab.qemu(lab.b, 2);
            assertThatThrownBy(() ->
                            get(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .raise(
                                                    lab.right(1),
                                                    lab.right(2),
                                                    at,
                                                    (_, _) -> target.destroyForcibly())))
                    .isInstanceOfSatisfying(
                            HypervisorException.class,
                            e -> {
                                assertThat(e).hasMessageContaining("could not be migrated to");
                                assertThat(e.isUndone()).isTrue();
                            });
            disk.awaitMore(20);
            assertThat(lab.qmp(lab.a, 1).jobs()).isEmpty();
            disk.check();
        }
    }

    private CompletionStage<PairAddress> prepared(int epoch) {
        return lab.b
                .hypervisor()
                .pairs()
                .prepareSecondary(
                        lab.right(epoch),
                        lab.right(1),
                        PairPurpose.MIGRATION,
                        lab.spec(),
                        Past.RAN);
    }

    /** Another process of the node, which has found it and talks to it. */
    private void startAnew(QemuLab server, int epoch) {
        server.reopen();
        assertThat(get(server.hypervisor().replicas().adopt())).hasSize(1);
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .until(() -> server.hypervisor().qmp(lab.right(epoch)) != null);
    }

    /** Nobody knows but the disk then that all of it has left. */
    @Test
    void bothNodesProcessesMayStartAnewBeforeTheOtherServerIsPicked() throws Exception {
        runs(DiskKind.SHARED);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            lab.raise(lab.a, 1, lab.b, 2);
            startAnew(lab.a, 1);
            startAnew(lab.b, 2);
            var at = get(prepared(2));
            assertThat(
                            get(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .raise(lab.right(1), lab.right(2), at, (_, _) -> {})))
                    .as("it is done already")
                    .isEmpty();
            assertThat(lab.qmp(lab.a, 1).status()).isEqualTo("postmigrate");
            get(lab.b.hypervisor().pairs().inLockstep(lab.right(2), lab.right(1)));
            var ended = end(lab.a, 1);
            get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1)));
            get(ended);
            disk.awaitMore(20);
            disk.check();
        }
    }

    /** Else that would show only when its guest has left the first one. */
    @Test
    void aServerThatLacksItsBridgeIsNotPrepared() throws Exception {
        runs(DiskKind.SHARED);
        try (var _ = lab.withoutBridge()) {
            assertThatThrownBy(() -> get(prepared(2)))
                    .hasMessageContaining("This server has no bridge '" + lab.a.bridge + "'");
        }
    }

    @Test
    void oneThatDidNotGetAllDoesNotGoOn() throws Exception {
        runs(DiskKind.SHARED);
        get(prepared(2));
        assertThatThrownBy(() -> get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1))))
                .hasMessageContaining("migration is incomplete");
        assertThat(lab.qmp(lab.b, 2).status()).isEqualTo("inmigrate");
    }

    /** The file's own lock keeps the other server from it, whatever anybody was told. */
    @Test
    void aDiskThatIsStillUsedIsWaitedFor() throws Exception {
        runs(DiskKind.SHARED);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            lab.raise(lab.a, 1, lab.b, 2);
            var going =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.right(2), lab.right(1))
                            .toCompletableFuture();
            assertThatThrownBy(() -> going.get(2, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
            assertThat(lab.qmp(lab.b, 2).status()).isEqualTo("paused");
            // What that one has done already the next process finds.
            startAnew(lab.b, 2);
            var again =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.right(2), lab.right(1))
                            .toCompletableFuture();
            assertThatThrownBy(() -> again.get(2, TimeUnit.SECONDS))
                    .isInstanceOf(TimeoutException.class);
            get(end(lab.a, 1));
            get(again);
            disk.awaitMore(20);
            disk.check();
        }
    }
}
