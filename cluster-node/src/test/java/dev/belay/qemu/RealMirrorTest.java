package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import dev.belay.qemu.pair.PairCommand;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Real guests at level RESTART whose disks have a copy on another server. Needs root and the
 * BELAY_* variables.
 */
@Tag("disks")
@Timeout(900)
class RealMirrorTest {
    private static final Duration SOON = Duration.ofMinutes(1);

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        // Bitmaps that roll could shrink between two readings.
        lab =
                new PairLab(
                        PairSettingsBuilder.builder(PairSettings.DEFAULT)
                                .peerFlush(Duration.ofHours(1))
                                .build());
        lab.becomes(lab.spec().at(Level.RESTART), PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    /** Says whether only what had changed was copied. */
    private boolean mirror(QemuLab primary, int own, QemuLab holder, int other) {
        var begun = System.nanoTime();
        var timings = lab.raise(primary, own, holder, other);
        get(holder.hypervisor().pairs().inLockstep(lab.right(other), lab.right(own)));
        report("mirrored, " + timings, begun);
        // None of them would see what is written to both.
        assertThat(lab.qmp(primary, own).bitmaps("leg0L." + lab.right(own).epoch())).isEmpty();
        return timings.getFirst().what().contains("KiB that had changed");
    }

    /** Bytes that the other one may lack, by this node's notes. */
    private long noted(String node) {
        return Collections.max(lab.qmp(lab.a, 1).dirtyBytes(node).values());
    }

    private static void report(String what, long since) {
        System.out.printf("measured: %s %d ms%n", what, (System.nanoTime() - since) / 1_000_000);
    }

    private void goOnAlone(int loser, long lost) {
        report("told that the mirror misses a write, from its loss", lost);
        get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(loser)));
        report("goes on alone, from its loss", lost);
    }

    private static Path leg(QemuLab on) {
        return on.settings.disksDir().resolve("legs").resolve(PairLab.VM).resolve("root.raw");
    }

    /** While the guest stands still. */
    private void assertSameBytes() throws IOException {
        var qmp = lab.qmp(lab.a, 1);
        qmp.run("stop");
        assertThat(Files.mismatch(leg(lab.a), leg(lab.b))).isEqualTo(-1);
        qmp.run("cont");
    }

    private void assertPlain() {
        var qmp = lab.qmp(lab.a, 1);
        assertThat(qmp.nodes().keySet())
                .filteredOn(node -> !node.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "leg0L.e1");
        assertThat(qmp.jobs()).isEmpty();
        assertThat(qmp.status()).isEqualTo("running");
    }

    @Test
    void itStartsFromTheCopyWithAllThatWasAcknowledged() throws Exception {
        lab.start(lab.a, 1);
        long acknowledged;
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            assertThat(mirror(lab.a, 1, lab.b, 2)).isFalse();
            assertThat(lab.progress).contains("MIRROR 100");
            assertThat(lab.a.hypervisor().replicas().running())
                    .allSatisfy(status ->
                            assertThat(status.pairRole())
                                    .isEqualTo(new PairRole.Primary(lab.right(2))));
            assertThat(lab.b.hypervisor().replicas().running())
                    .allSatisfy(status ->
                            assertThat(status.pairRole())
                                    .isEqualTo(new PairRole.Secondary(lab.right(1))))
                    .hasSize(1);
            disk.awaitMore(30);
            memory.awaitMore(10);
            assertSameBytes();

            var lost = System.nanoTime();
            lab.program(lab.b, 2, Role.STORAGE).destroyForcibly();
            RealPairTest.await(lab.b, ReplicaEvent.Ended.class);
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            goOnAlone(2, lost);
            disk.awaitMore(20);
            assertPlain();

            assertThat(mirror(lab.a, 1, lab.b, 3)).as("only changes").isTrue();
            disk.awaitMore(20);
            assertSameBytes();
            // Its node is not heard, which is no matter of its own.
            assertThat(lab.a.hypervisor().pairs().partnerSilent(lab.right(1))).isFalse();
            disk.awaitMore(20);
            // Nothing closes the connection.
            lost = System.nanoTime();
            var holder = lab.program(lab.b, 3, Role.STORAGE);
            PairLab.signal(holder, "STOP");
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            goOnAlone(3, lost);
            holder.destroyForcibly();
            disk.awaitMore(20);
            assertPlain();
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());

            assertThat(mirror(lab.a, 1, lab.b, 4)).as("only changes").isTrue();
            disk.awaitMore(20);
            assertSameBytes();
            memory.check();
            disk.check();
            lab.qemu(lab.a, 1).destroyForcibly();
            RealPairTest.await(lab.a, ReplicaEvent.Ended.class);
            acknowledged = disk.total();
        }
        lab.start(lab.b, 5);
        // One may have been written and not been acknowledged.
        assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);
    }

    @Test
    void aFailureOfItsOwnDiskIsTheDisksAndNoLossOfTheCopy() throws Exception {
        lab.start(lab.a, 1);
        long acknowledged;
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            mirror(lab.a, 1, lab.b, 2);
            disk.awaitMore(20);
            lab.program(lab.a, 1, Role.STORAGE).destroyForcibly();
            var event = lab.a.nextEvent(Duration.ofSeconds(30));
            assertThat(event).isInstanceOf(ReplicaEvent.DiskFailed.class);
            acknowledged = disk.total();
        }
        get(
                lab.a
                        .hypervisor()
                        .replicas()
                        .stop(lab.right(1).vm(), lab.right(1).epoch(), StopMode.KILL));
        lab.start(lab.b, 3);
        assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);
    }

    /** The copy has it, and the next write to it mends it, mostly. */
    @Test
    void aSectorThatCannotBeReadIsNoLostDisk() throws Exception {
        // Of the file system's head; an empty one would not be read.
        var sector = 2;
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            mirror(lab.a, 1, lab.b, 2);
            BadDisk.loseSector(lab.disks(lab.a, 1), 0, sector);
            BadDisk.read(lab.qmp(lab.a, 1), 0, sector);
            assertThat(lastWords()).contains("read 512/512 bytes");
            disk.awaitMore(10);
            lab.program(lab.b, 2, Role.STORAGE).destroyForcibly();
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            disk.awaitMore(10);
            assertThat(lab.a.events).isEmpty();
            assertPlain();
        }
    }

    /** A whole copy cannot be made then, however often that is tried. */
    @Test
    void aSectorThatCannotBeCopiedCostsTheGuestNothing() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(5);
            BadDisk.loseSector(lab.disks(lab.a, 1), 0, 2);
            for (var other = 2; other <= 4; other++) {
                var second = other;
                assertThatThrownBy(() -> lab.raise(lab.a, 1, lab.b, second))
                        .hasMessageContaining("could not replicate");
                disk.awaitMore(10);
                assertPlain();
            }
            assertThat(lab.a.events).isEmpty();
        }
    }

    /** As on any machine. */
    @Test
    void aGuestAloneIsToldThatASectorCannotBeRead() throws Exception {
        var spec = lab.spec();
        lab.becomes(spec.withBoot(Optional.empty()));
        get(lab.a.hypervisor().replicas().start(lab.right(1), lab.spec(), Past.NONE));
        Files.write(leg(lab.a), new byte[] {1}, StandardOpenOption.WRITE);
        var qmp = lab.qmp(lab.a, 1);
        // Its firmware looks there for something to boot. One that is reset before it is up hangs.
        awaitReads(qmp, "rd_operations");
        BadDisk.loseSector(lab.disks(lab.a, 1), 0, 0);
        qmp.run("system_reset");
        awaitReads(qmp, "failed_rd_operations");
        assertThat(qmp.status()).isEqualTo("running");
        assertThat(lab.a.events).isEmpty();
    }

    private static void awaitReads(PairQmp qmp, String which) {
        Awaitility.await()
                .atMost(SOON)
                .until(() -> qmp.run("query-blockstats").at("/0/stats/" + which).asLong() > 0);
    }

    private String lastWords() {
        var right = lab.right(1);
        return ReplicaFiles.of(lab.a.settings.runDir(), right.vm(), right.epoch())
                .lastWords(Role.QEMU);
    }

    /** Not in between, in which QEMU names a node of the copy's and no disk. */
    @Test
    void aFailureOfItsOwnDiskWhileThatIsCopiedEndsTheCopyAndIsTold() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(5);
            assertThatThrownBy(() -> get(copyAnd(this::breakOwnDisk)))
                    .hasMessageContaining("local disk failed");
            assertThat(RealPairTest.await(lab.a, ReplicaEvent.DiskFailed.class).disk())
                    .isEqualTo("root");
        }
    }

    private CompletionStage<?> copyAnd(Runnable meanwhile) {
        var once = new AtomicBoolean();
        return lab.a
                .hypervisor()
                .pairs()
                .raise(
                        lab.right(1),
                        lab.right(2),
                        prepare(2),
                        (_, _) -> {
                            if (once.compareAndSet(false, true)) {
                                meanwhile.run();
                            }
                        });
    }

    private void breakOwnDisk() {
        BadDisk.refuse(lab.disks(lab.a, 1), 0, "write");
        Awaitility.await().atMost(SOON).until(() -> lab.qmp(lab.a, 1).status().equals("io-error"));
    }

    /**
     * More than once, as QEMU dies only now and then of a copy that ends in the middle of a write;
     * with {@code GLIBC_TUNABLES=glibc.malloc.perturb=165:glibc.malloc.tcache_count=0} more often.
     */
    @Test
    void copiesThatBreakOffCostTheGuestNothing() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(5);
            var last = 7;
            for (var other = 2; other <= last; other++) {
                breakOff(other);
                disk.awaitMore(5);
                assertPlain();
            }
            // Half a copy is never booted, and nothing to go on from.
            assertThatThrownBy(() ->
                            get(
                                    lab.b
                                            .hypervisor()
                                            .replicas()
                                            .start(lab.right(last + 1), lab.spec(), Past.RAN)))
                    .hasMessageContaining("are incomplete");
            assertThat(mirror(lab.a, 1, lab.b, last + 2)).as("only changes").isFalse();
            disk.awaitMore(20);
            assertSameBytes();
        }
    }

    private PairAddress prepare(int other) {
        return get(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.right(other),
                                lab.right(1),
                                PairPurpose.MIRROR,
                                lab.spec(),
                                Past.RAN));
    }

    private void breakOff(int other) throws IOException {
        var at = prepare(other);
        var holder = lab.program(lab.b, other, Role.STORAGE);
        assertThatThrownBy(() ->
                        get(
                                lab.a
                                        .hypervisor()
                                        .pairs()
                                        .raise(
                                                lab.right(1),
                                                lab.right(other),
                                                at,
                                                (_, _) -> holder.destroyForcibly())))
                .isInstanceOfSatisfying(
                        HypervisorException.class, e -> assertThat(e.isUndone()).isTrue())
                .hasMessageContaining("could not replicate");
    }

    /**
     * Between the moment in which a quorum may do without the mirror and the one in which a bitmap
     * sees what is written.
     */
    @Test
    @Tag("smoke")
    void nothingIsAcknowledgedWhileTheMirrorIsTakenOut() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            mirror(lab.a, 1, lab.b, 2);
            disk.awaitMore(10);
            var qmp = lab.qmp(lab.a, 1);
            var mirror = lab.right(2).epoch();
            var quorum = PairCommand.quorum(0, mirror);
            PairCommand.standInNodes(0, mirror, qmp.size("vd0"))
                    .forEach(node -> qmp.run("blockdev-add", node));
            qmp.run(
                    "x-blockdev-change",
                    QmpClient.arguments()
                            .put("parent", quorum)
                            .put("node", PairCommand.standIn(0, mirror)));
            qmp.nodes()
                    .getOrDefault(quorum, Map.of())
                    .forEach((child, node) -> {
                        if (node.equals(PairCommand.remote(0, mirror))) {
                            qmp.run(
                                    "x-blockdev-change",
                                    QmpClient.arguments()
                                            .put("parent", quorum)
                                            .put("child", child));
                        }
                    });
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            // QEMU tells which copy failed before it has stopped the guest for it.
            Awaitility.await().atMost(SOON).until(() -> qmp.status().equals("io-error"));
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            disk.awaitMore(20);
            assertPlain();
            assertThat(mirror(lab.a, 1, lab.b, 3)).as("only changes").isTrue();
            disk.awaitMore(10);
            assertSameBytes();
        }
    }

    @Test
    void whatChangedIsAllThatIsCopiedOnTheWayIntoLockstepAndOutOfIt() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            mirror(lab.a, 1, lab.b, 2);
            disk.awaitMore(10);
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            disk.awaitMore(10);
            lab.becomes(PairLab.system(lab.spec()), PairPurpose.LOCKSTEP);
            for (var second = 3; second <= 5; second++) {
                var timings = lab.raise(lab.a, 1, lab.b, second);
                assertThat(timings.getFirst().what()).contains("KiB that had changed");
                get(lab.b.hypervisor().pairs().inLockstep(lab.right(second), lab.right(1)));
                disk.awaitMore(10);
                var epoch = lab.right(second).epoch();
                lab.qmp(lab.a, 1).run("stop");
                var written = noted(PairCommand.quorum(0, epoch));
                assertThat(written).isPositive();
                lab.qemu(lab.b, second).destroyForcibly();
                RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
                get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(second)));
                assertThat(noted("leg0L.e1"))
                        .as("bytes noted in lockstep, and after it")
                        .isGreaterThanOrEqualTo(written);
                disk.awaitMore(10);
            }
            lab.becomes(lab.spec().at(Level.RESTART), PairPurpose.MIRROR);
            assertThat(mirror(lab.a, 1, lab.b, 6)).as("only changes").isTrue();
            disk.awaitMore(10);
            assertSameBytes();
        }
    }

    @Test
    void bothAreFoundAgainByANewProcessOfTheirNodes() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            mirror(lab.a, 1, lab.b, 2);
            disk.awaitMore(10);
            lab.a.reopen();
            lab.b.reopen();
            assertThat(get(lab.a.hypervisor().replicas().adopt()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Primary(lab.right(2)));
            assertThat(get(lab.b.hypervisor().replicas().adopt()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Secondary(lab.right(1)));
            disk.awaitMore(10);
            assertThat(
                            get(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .raise(
                                                    lab.right(1),
                                                    lab.right(2),
                                                    PairAddress.ofMirror("127.0.0.1", 1),
                                                    (_, _) -> {})))
                    .isEmpty();
            assertSameBytes();
            lab.program(lab.b, 2, Role.STORAGE).destroyForcibly();
            RealPairTest.await(lab.b, ReplicaEvent.Ended.class);
            RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class);
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            disk.awaitMore(10);
            assertPlain();
        }
    }
}
