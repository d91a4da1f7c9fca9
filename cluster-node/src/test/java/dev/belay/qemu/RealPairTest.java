package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.replica.CheckpointPace;
import dev.belay.model.PairPurpose;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Real guests on two servers in lockstep. Needs root and the BELAY_* variables. */
@Tag("lockstep")
@Timeout(900)
class RealPairTest {
    private static final Duration SOON = Duration.ofMinutes(1);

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

    private static void report(String what, List<Timing> timings) {
        System.out.println("measured: " + what + " " + timings);
    }

    private static void report(String what, long since) {
        System.out.printf("measured: %s %d ms%n", what, (System.nanoTime() - since) / 1_000_000);
    }

    static <T extends ReplicaEvent> T await(QemuLab on, Class<T> kind) throws InterruptedException {
        return kind.cast(await(on, kind::isInstance));
    }

    private static ReplicaEvent await(QemuLab on, Predicate<ReplicaEvent> wanted)
            throws InterruptedException {
        while (true) {
            var event = on.nextEvent(SOON);
            System.out.println("measured: told " + event);
            if (wanted.test(event)) {
                return event;
            }
        }
    }

    /** Nothing of any pair is left in the replica's QEMU. */
    private void assertPlain(QemuLab on, int epoch) {
        var qmp = lab.qmp(on, epoch);
        assertThat(qmp.nodes().keySet())
                .filteredOn(node -> !node.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "leg0L." + lab.right(epoch).epoch());
        assertThat(qmp.chardevs().keySet()).containsExactlyInAnyOrder("qmp0", "serial0");
        assertThat(qmp.jobs()).isEmpty();
        assertThat(qmp.status()).isEqualTo("running");
        assertThat(on.hypervisor().replicas().running())
                .filteredOn(status -> status.right().equals(lab.right(epoch)))
                .allSatisfy(status -> assertThat(status.pairRole()).isEqualTo(new PairRole.Alone()))
                .hasSize(1);
    }

    private static int hugeMib(ProcessHandle process) throws IOException {
        return Files.readAllLines(Path.of("/proc/" + process.pid() + "/smaps_rollup")).stream()
                .filter(line -> line.startsWith("AnonHugePages:"))
                .mapToInt(line -> Integer.parseInt(line.replaceAll("\\D", "")) / 1024)
                .sum();
    }

    @Test
    void oneConnectionOutlivesThreeLosses() throws Exception {
        lab.start(lab.a, 1);
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            memory.awaitMore(20);
            disk.awaitMore(20);
            var begun = System.nanoTime();
            var timings = lab.raise(lab.a, 1, lab.b, 2);
            report("prepare and raise", begun);
            report("raise", timings);
            assertThat(lab.progress).contains("DISKS 100", "MEMORY 100", "LOCKSTEP 100");
            memory.awaitMore(50);
            disk.awaitMore(50);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            // The guest's memory, and the copy of it that a takeover gives back.
            Awaitility.await()
                    .atMost(SOON)
                    .until(() -> hugeMib(lab.qemu(lab.b, 2)) > 1.9 * lab.spec().memoryMiB());

            begun = System.nanoTime();
            lab.qemu(lab.a, 1).destroyForcibly();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            report("kill to PartnerLost", begun);
            // Nobody picked it yet: it has taken over, and waits.
            Awaitility.await()
                    .atMost(SOON)
                    .until(() -> lab.qmp(lab.b, 2).status().equals("paused"));
            report("kill to a guest that may go on", begun);
            timings = get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1)));
            report("kill to solo", begun);
            report("promote", timings);
            memory.awaitMore(50);
            disk.awaitMore(50);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            assertPlain(lab.b, 2);
            assertThat(lab.b.hypervisor().look().lockstep()).isEmpty();

            report("raise again", lab.raise(lab.b, 2, lab.a, 3));
            memory.awaitMore(30);
            disk.awaitMore(30);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            begun = System.nanoTime();
            lab.qemu(lab.a, 3).destroyForcibly();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            report("kill of the secondary to PartnerLost", begun);
            timings = get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(3)));
            report("kill of the secondary to solo", begun);
            report("solo", timings);
            memory.awaitMore(30);
            disk.awaitMore(30);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            assertPlain(lab.b, 2);

            report("raise once more", lab.raise(lab.b, 2, lab.a, 4));
            memory.awaitMore(30);
            disk.awaitMore(30);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            begun = System.nanoTime();
            PairLab.signal(lab.qemu(lab.b, 2), "STOP");
            await(lab.b, ReplicaEvent.Hung.class);
            report("SIGSTOP of the primary to Hung", begun);
            timings = get(lab.a.hypervisor().pairs().goSolo(lab.right(4), lab.right(2)));
            report("SIGSTOP of the primary to solo", begun);
            report("promote", timings);
            memory.awaitMore(30);
            disk.awaitMore(30);
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            assertPlain(lab.a, 4);
            get(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.right(2).vm(), lab.right(2).epoch(), StopMode.KILL));
            memory.awaitMore(30);
            var before = disk.total();
            var there = lab.records();
            // It goes on writing.
            assertThat(there).isBetween(before, disk.total() + 1);
        }
    }

    @Test
    void aRaiseThatLosesItsSecondLeavesAnOrdinaryVm() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(5);
            var epoch = 2;
            for (var moment :
                    List.of(
                            Map.entry(CopyStage.DISKS, 0),
                            Map.entry(CopyStage.DISKS, 100),
                            Map.entry(CopyStage.MEMORY, 0),
                            Map.entry(CopyStage.MEMORY, 100),
                            Map.entry(CopyStage.LOCKSTEP, 0),
                            Map.entry(CopyStage.LOCKSTEP, 50))) {
                var second = lab.right(epoch);
                var at =
                        get(
                                lab.b
                                        .hypervisor()
                                        .pairs()
                                        .prepareSecondary(
                                                second,
                                                lab.right(1),
                                                PairPurpose.LOCKSTEP,
                                                lab.spec(),
                                                Past.RAN));
                var qemu = lab.qemu(lab.b, epoch);
                var raised =
                        lab.a
                                .hypervisor()
                                .pairs()
                                .raise(
                                        lab.right(1),
                                        second,
                                        at,
                                        (stage, percent) -> {
                                            // The first percent that is told need not be 0.
                                            if (stage == moment.getKey()
                                                    && percent >= moment.getValue()) {
                                                qemu.destroyForcibly();
                                                qemu.onExit().join();
                                            }
                                        });
                var begun = System.nanoTime();
                assertThatThrownBy(() -> get(raised))
                        .isInstanceOf(HypervisorException.class)
                        .satisfies(e ->
                                System.out.println("measured: " + moment + ": " + e.getMessage()))
                        .hasMessageContaining("keeps running standalone");
                report("failed raise", begun);
                assertPlain(lab.a, 1);
                disk.awaitMore(10);
                epoch++;
            }
            System.out.println("measured: longest " + disk.longestMillis());
            lab.raise(lab.a, 1, lab.b, epoch);
            disk.awaitMore(10);
            // A pair that somebody wants to end while nothing is wrong with it.
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(epoch)));
            assertPlain(lab.a, 1);
            disk.awaitMore(10);
        }
        assertThat(lab.a.events).isEmpty();
    }

    @Test
    void aSecondThatWasNeverInLockstepDoesNotTakeOver() throws Exception {
        lab.start(lab.a, 1);
        get(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.right(2),
                                lab.right(1),
                                PairPurpose.LOCKSTEP,
                                lab.spec(),
                                Past.RAN));
        var seen =
                lab.b
                        .hypervisor()
                        .pairs()
                        .inLockstep(lab.right(2), lab.right(1))
                        .toCompletableFuture();
        assertThatThrownBy(() -> get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1))))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("never in lockstep");
        assertThat(seen).isNotDone();
        get(
                lab.b
                        .hypervisor()
                        .replicas()
                        .stop(lab.right(2).vm(), lab.right(2).epoch(), StopMode.KILL));
        assertThatThrownBy(() ->
                        get(
                                lab.b
                                        .hypervisor()
                                        .replicas()
                                        .start(lab.right(3), lab.spec(), Past.RAN)))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("are incomplete");
        assertThat(seen).isCompletedExceptionally();
    }

    @Test
    void newProcessesOfBothNodesAdoptThePair() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            var at = lab.raise(lab.a, 1, lab.b, 2);
            assertThat(at).isNotEmpty();
            disk.awaitMore(10);
            awaitFollowing();
            awaitFigures();
            lab.a.reopen();
            lab.b.reopen();
            assertThat(get(lab.a.hypervisor().replicas().adopt()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Primary(lab.right(2)));
            assertThat(get(lab.b.hypervisor().replicas().adopt()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Secondary(lab.right(1)));
            // The processes that saw it are gone.
            awaitFollowing();
            disk.awaitMore(10);
            lab.qemu(lab.a, 1).destroyForcibly();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1)));
            disk.awaitMore(10);
            assertPlain(lab.b, 2);
        }
    }

    @Test
    void aRaiseThatTheNodesEndCutShortIsUndone() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            var copied = new CompletableFuture<Void>();
            var at =
                    get(
                            lab.b
                                    .hypervisor()
                                    .pairs()
                                    .prepareSecondary(
                                            lab.right(2),
                                            lab.right(1),
                                            PairPurpose.LOCKSTEP,
                                            lab.spec(),
                                            Past.RAN));
            var gone = lab.a.hypervisor();
            gone.pairs()
                    .raise(
                            lab.right(1),
                            lab.right(2),
                            at,
                            (stage, _) -> {
                                if (stage == CopyStage.MEMORY) {
                                    copied.complete(null);
                                    // As if its process had died here.
                                    new CompletableFuture<Void>()
                                            .orTimeout(5, TimeUnit.SECONDS)
                                            .join();
                                }
                            });
            copied.get(60, TimeUnit.SECONDS);
            lab.a.reopen();
            get(lab.a.hypervisor().replicas().adopt());
            for (var end = System.nanoTime() + SOON.toNanos();
                    !(lab.a.hypervisor().replicas().running().getFirst().pairRole()
                            instanceof PairRole.Alone);
                    Thread.sleep(20)) {
                assertThat(System.nanoTime()).isLessThan(end);
            }
            assertPlain(lab.a, 1);
            disk.awaitMore(10);
            // What was on its way to that one may still arrive there.
            assertThatThrownBy(() ->
                            get(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .raise(lab.right(1), lab.right(2), at, (_, _) -> {})))
                    .hasMessageContaining("already ended");
        }
    }

    /** A guest that writes to its disk, on both servers by now. */
    private Chatter writingInLockstep() throws Exception {
        lab.start(lab.a, 1);
        var disk = new Chatter(lab.guestAddress(), 8);
        try {
            lab.raise(lab.a, 1, lab.b, 2);
            disk.awaitMore(20);
            awaitFollowing();
            return disk;
        } catch (Exception | Error e) {
            disk.close();
            throw e;
        }
    }

    @Test
    void eitherLegIsTheDiskAfterBothAreLost() throws Exception {
        long acknowledged;
        try (var disk = writingInLockstep()) {
            PairLab.signal(lab.qemu(lab.b, 2), "STOP");
            PairLab.signal(lab.qemu(lab.a, 1), "STOP");
            acknowledged = disk.total();
            lab.qemu(lab.b, 2).destroyForcibly();
            lab.qemu(lab.a, 1).destroyForcibly();
        }
        eitherLegHas(acknowledged);
    }

    /** Once both QEMUs have ended. */
    private void eitherLegHas(long acknowledged) throws Exception {
        await(lab.a, ReplicaEvent.Ended.class);
        await(lab.b, ReplicaEvent.Ended.class);
        lab.start(lab.b, 3);
        assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);
        get(
                lab.b
                        .hypervisor()
                        .replicas()
                        .stop(lab.right(3).vm(), lab.right(3).epoch(), StopMode.KILL));
        lab.start(lab.a, 4);
        assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);
    }

    /** QEMU cuts none when one is not there, as at a takeover's second try. */
    @Test
    void aConnectionThatIsGoneKeepsNoOtherFromBeingCut() throws Exception {
        lab.start(lab.a, 1);
        lab.raise(lab.a, 1, lab.b, 2);
        lab.qmp(lab.b, 2).yankMigration(List.of("gone"));
        await(lab.b, ReplicaEvent.PartnerLost.class);
    }

    /** Both live and have lost each other; the second one has taken over and is heard by nobody. */
    private void partWhileBothLive() throws Exception {
        lab.qmp(lab.b, 2).yank(connection -> connection.path("type").asText().equals("migration"));
        await(lab.a, ReplicaEvent.PartnerLost.class);
        await(lab.b, ReplicaEvent.PartnerLost.class);
        Awaitility.await().atMost(SOON).until(() -> lab.qmp(lab.b, 2).status().equals("paused"));
    }

    @Test
    void aSecondThatTookOverAndIsNotPickedCostsNothing() throws Exception {
        try (var disk = writingInLockstep()) {
            partWhileBothLive();
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            get(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.right(2).vm(), lab.right(2).epoch(), StopMode.KILL));
            disk.awaitMore(20);
            assertPlain(lab.a, 1);

            lab.raise(lab.a, 1, lab.b, 3);
            disk.awaitMore(10);
            get(lab.b.hypervisor().pairs().inLockstep(lab.right(3), lab.right(1)));
            lab.qemu(lab.a, 1).destroyForcibly();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            get(lab.b.hypervisor().pairs().goSolo(lab.right(3), lab.right(1)));
            disk.awaitMore(10);
            var acknowledged = disk.total();
            assertThat(lab.records()).isBetween(acknowledged, disk.total() + 1);
        }
    }

    @Test
    void eitherLegIsTheDiskWhenBothDieBeforeOneIsPicked() throws Exception {
        long acknowledged;
        try (var disk = writingInLockstep()) {
            partWhileBothLive();
            acknowledged = disk.total();
            lab.qemu(lab.b, 2).destroyForcibly();
            lab.qemu(lab.a, 1).destroyForcibly();
        }
        eitherLegHas(acknowledged);
    }

    /**
     * Returns what stalls. Nothing is on its way there any more: QEMU itself would wait for that,
     * and notice no loss.
     */
    private ProcessHandle loseWhileTheSecondsDiskStalls() throws Exception {
        PairLab.signal(lab.qemu(lab.a, 1), "STOP");
        var storage = lab.program(lab.b, 2, ReplicaFiles.Role.STORAGE);
        var done = Path.of("/proc/" + storage.pid() + "/io");
        var before = new AtomicReference<>("");
        Awaitility.await()
                .atMost(SOON)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> {
                    var now = Files.readString(done);
                    return before.getAndSet(now).equals(now);
                });
        PairLab.signal(storage, "STOP");
        lab.qemu(lab.a, 1).destroyForcibly();
        return storage;
    }

    @Test
    @Tag("smoke")
    void aStartAfterADeathDuringTheTakeoverFindsTheNewestBytes() throws Exception {
        long acknowledged;
        try (var disk = writingInLockstep()) {
            // Its newest bytes cannot be written back.
            loseWhileTheSecondsDiskStalls();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            Awaitility.await().atMost(SOON).until(() -> mark().contains("OVERLAID"));
            acknowledged = disk.total();
            lab.qemu(lab.b, 2).destroyForcibly();
        }
        await(lab.b, ReplicaEvent.Ended.class);
        lab.start(lab.b, 3);
        assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);
        assertThat(lab.b.settings.disksDir().resolve("legs/web").toFile().list())
                .containsExactlyInAnyOrder("root.raw", "filled.json", "since.json", "flushes");
    }

    /** What the guest writes after the takeover is newer than what the overlays hold. */
    @Test
    void aStartAfterADeathRightAfterTheTakeoverFindsTheNewestBytes() throws Exception {
        long acknowledged;
        try (var disk = writingInLockstep()) {
            lab.qemu(lab.a, 1).destroyForcibly();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            var before = disk.answered();
            var solo = lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1));
            for (var end = System.nanoTime() + SOON.toNanos();
                    disk.answered() < before + 2;
                    Thread.sleep(0, 100_000)) {
                disk.check();
                assertThat(System.nanoTime()).isLessThan(end);
            }
            // The guest is heard again: from here on no start may go back to the overlays.
            var marked = lab.b.settings.disksDir().resolve("legs/web/mark.json").toFile().exists();
            System.out.println(
                    "measured: heard again, "
                            + (solo.toCompletableFuture().isDone() ? "solo" : "not yet solo"));
            assertThat(marked).isFalse();
            PairLab.signal(lab.qemu(lab.b, 2), "STOP");
            acknowledged = disk.total();
            lab.qemu(lab.b, 2).destroyForcibly();
        }
        await(lab.b, ReplicaEvent.Ended.class);
        lab.start(lab.b, 3);
        assertThat(lab.records()).isBetween(acknowledged, acknowledged + 1);
        assertThat(lab.b.settings.disksDir().resolve("legs/web").toFile().list())
                .containsExactlyInAnyOrder("root.raw", "filled.json", "since.json", "flushes");
    }

    /** The newest bytes are in memory and in files that go with the process, until it is over. */
    @Test
    void aDiskThatStallsDuringTheTakeoverHoldsItUpAndLosesNothing() throws Exception {
        try (var disk = writingInLockstep()) {
            var storage = loseWhileTheSecondsDiskStalls();
            await(lab.b, ReplicaEvent.PartnerLost.class);
            var before = disk.answered();
            var solo =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.right(2), lab.right(1))
                            .toCompletableFuture();
            Thread.sleep(3000);
            assertThat(solo).isNotDone();
            assertThat(disk.answered()).isBetween(before, before + 1);
            assertThat(nice(lab.qemu(lab.b, 2))).as("while its clients wait").isNegative();
            assertThat(nice(storage)).as("as it waits for its disk").isNegative();
            PairLab.signal(storage, "CONT");
            report("takeover on a disk that stalled for 3 s", get(solo));
            disk.awaitMore(10);
            assertPlain(lab.b, 2);
            assertThat(nice(lab.qemu(lab.b, 2))).isZero();
            assertThat(nice(storage)).isZero();
            var acknowledged = disk.total();
            assertThat(lab.records()).isBetween(acknowledged, disk.total() + 1);
        }
    }

    /**
     * Its disks hold newer bytes than the overlays by then, which must not be written over them.
     */
    @Test
    void aTakeoverThatFailsHalfWayIsTakenUpThere() throws Exception {
        try (var disk = writingInLockstep()) {
            try (var _ = lab.withoutBridge()) {
                lab.qemu(lab.a, 1).destroyForcibly();
                await(lab.b, ReplicaEvent.PartnerLost.class);
                var qmp = lab.qmp(lab.b, 2);
                Awaitility.await()
                        .atMost(SOON)
                        .until(() -> PairQmp.isWrittenBack(qmp.nodes(), 0) && mark().isEmpty());
                assertThatThrownBy(() ->
                                get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1))))
                        .hasMessageContaining(lab.a.bridge);
                assertThat(qmp.status()).isEqualTo("paused");
            }
            get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1)));
            disk.awaitMore(10);
            assertPlain(lab.b, 2);
            assertThat(mark()).isEmpty();
            var acknowledged = disk.total();
            assertThat(lab.records()).isBetween(acknowledged, disk.total() + 1);
        }
    }

    private String mark() throws IOException {
        var mark = lab.b.settings.disksDir().resolve("legs/web/mark.json");
        return Files.exists(mark) ? Files.readString(mark) : "";
    }

    /** Its guest is let go, and goes on until it needs that disk, which here is at once. */
    @Test
    void aDiskThatFailsDuringTheTakeoverLosesNothing() throws Exception {
        long acknowledged;
        try (var disk = writingInLockstep()) {
            assertThat(unflushedNodes()).containsExactlyInAnyOrder("active0-file", "hidden0-file");
            PairLab.signal(lab.qemu(lab.a, 1), "STOP");
            lab.program(lab.b, 2, ReplicaFiles.Role.STORAGE).destroyForcibly();
            lab.qemu(lab.a, 1).destroyForcibly();
            await(lab.b, ReplicaEvent.DiskFailed.class);
            var solo =
                    lab.b
                            .hypervisor()
                            .pairs()
                            .goSolo(lab.right(2), lab.right(1))
                            .toCompletableFuture();
            Awaitility.await()
                    .atMost(SOON)
                    .until(() -> lab.qmp(lab.b, 2).status(), status -> !status.equals("paused"));
            assertThat(solo).isNotDone();
            assertThat(mark()).contains("OVERLAID");
            assertThat(unflushedNodes()).as("the guest now runs on its overlays").isEmpty();
            acknowledged = disk.total();
            get(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.right(2).vm(), lab.right(2).epoch(), StopMode.KILL));
            assertThatThrownBy(() -> get(solo)).hasMessageContaining("writes are preserved");
        }
        lab.start(lab.b, 3);
        assertThat(lab.records()).isGreaterThanOrEqualTo(acknowledged);
    }

    private List<String> unflushedNodes() {
        return lab.qmp(lab.b, 2)
                .run("query-named-block-nodes")
                .valueStream()
                .filter(node -> node.at("/cache/no-flush").asBoolean())
                .map(node -> node.path("node-name").asText())
                .toList();
    }

    private static int nice(ProcessHandle process) {
        var told = Tool.run(SOON, List.of("ps", "-o", "ni=", "-p", Long.toString(process.pid())));
        return Integer.parseInt(told.output().strip());
    }

    /** By QEMU's own word: what is told of it comes from here. */
    @Test
    void theDelayBetweenCheckpointsBecomesWhatItMayBe() throws Exception {
        lab.close();
        var usual = PairSettings.DEFAULT;
        var shortest = usual.checkpointDelay().multipliedBy(2);
        lab =
                new PairLab(
                        PairSettings.with(
                                usual.checkpointDelay(),
                                new CheckpointPace.Bounds(shortest, shortest.multipliedBy(2)),
                                usual.latencyBudget(),
                                usual.mirrorSilence(),
                                usual.proofs()));
        lab.start(lab.a, 1);
        lab.raise(lab.a, 1, lab.b, 2);
        for (var end = System.nanoTime() + SOON.toNanos();
                lab.qmp(lab.a, 1)
                                .run("query-migrate-parameters")
                                .path("x-checkpoint-delay")
                                .asLong()
                        < shortest.toMillis();
                Thread.sleep(50)) {
            assertThat(System.nanoTime()).isLessThan(end);
        }
    }

    /** What the raise was good for costs something, and that is told. */
    private void awaitFigures() throws Exception {
        for (var end = System.nanoTime() + SOON.toNanos();
                lab.a.hypervisor().look().lockstep().stream()
                        .noneMatch(told ->
                                told.checkpoints() > 0
                                        && told.sentBytes().isPresent()
                                        && told.bytesPerCheckpoint()
                                                .filter(bytes -> bytes > 0)
                                                .isPresent());
                Thread.sleep(50)) {
            assertThat(System.nanoTime()).isLessThan(end);
        }
        System.out.println("measured: " + lab.a.hypervisor().look().lockstep());
    }

    /** The second notices a moment after the first. */
    private void awaitFollowing() throws Exception {
        var right = lab.right(2);
        var begun = System.nanoTime();
        lab.b
                .hypervisor()
                .pairs()
                .inLockstep(right, lab.right(1))
                .toCompletableFuture()
                .get(SOON.toSeconds(), TimeUnit.SECONDS);
        report("lockstep seen by the second", begun);
        var files = ReplicaFiles.of(lab.b.settings.runDir(), right.vm(), right.epoch());
        assertThat(PairState.read(files).orElseThrow().isLockstep()).isTrue();
        assertThat(new LegFiles(lab.b.settings).isFilling(right.vm(), right.epoch())).isFalse();
    }

    @Test
    void aSilentPartnerClosesTheOutputUntilThePairIsOver() throws Exception {
        lab.start(lab.a, 1);
        try (var memory = new Chatter(lab.guestAddress(), 7)) {
            lab.raise(lab.a, 1, lab.b, 2);
            memory.awaitMore(10);
            lab.a.hypervisor().pairs().partnerSilent(lab.right(1));
            // What was under way is answered yet.
            Awaitility.await()
                    .atMost(SOON)
                    .until(() -> {
                        var before = memory.answered();
                        Thread.sleep(2000);
                        return memory.answered() == before;
                    });
            // The other one does not wait for the journal either.
            lab.b.hypervisor().pairs().partnerSilent(lab.right(2));
            Awaitility.await()
                    .atMost(SOON)
                    .until(() -> lab.qmp(lab.b, 2).migration().equals("completed"));
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            memory.awaitMore(10);
        }
    }

    @Test
    void aSecondThatHangsIsLetGo() throws Exception {
        lab.start(lab.a, 1);
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            lab.raise(lab.a, 1, lab.b, 2);
            memory.awaitMore(10);
            disk.awaitMore(10);
            awaitFollowing();
            var begun = System.nanoTime();
            PairLab.signal(lab.qemu(lab.b, 2), "STOP");
            await(lab.b, ReplicaEvent.Hung.class);
            report("SIGSTOP of the secondary to Hung", begun);
            var timings = get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            report("solo beside a hanging second", timings);
            memory.awaitMore(10);
            disk.awaitMore(10);
            assertPlain(lab.a, 1);
            get(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.right(2).vm(), lab.right(2).epoch(), StopMode.KILL));
            lab.raise(lab.a, 1, lab.b, 3);
            disk.awaitMore(10);
        }
    }

    @Test
    void whoseDiskFailedIsTold() throws Exception {
        lab.start(lab.a, 1);
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            lab.raise(lab.a, 1, lab.b, 2);
            disk.awaitMore(10);
            awaitFollowing();
            lab.program(lab.b, 2, ReplicaFiles.Role.STORAGE).destroyForcibly();
            assertThat(await(lab.b, ReplicaEvent.DiskFailed.class).disk()).isEqualTo("root");
            get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
            get(
                    lab.b
                            .hypervisor()
                            .replicas()
                            .stop(lab.right(2).vm(), lab.right(2).epoch(), StopMode.KILL));
            disk.awaitMore(10);
            lab.raise(lab.a, 1, lab.b, 3);
            disk.awaitMore(10);
            lab.program(lab.a, 1, ReplicaFiles.Role.STORAGE).destroyForcibly();
            assertThat(await(lab.a, ReplicaEvent.DiskFailed.class).disk()).isEqualTo("root");
            get(lab.b.hypervisor().pairs().goSolo(lab.right(3), lab.right(1)));
            disk.awaitMore(10);
            assertPlain(lab.b, 3);
        }
    }

    /** Which has it, and goes on if the guest needs it. */
    @Test
    void aSectorThatThePrimaryCannotReadIsNoLossOfTheSecond() throws Exception {
        lab.start(lab.a, 1);
        lab.raise(lab.a, 1, lab.b, 2);
        awaitFollowing();
        BadDisk.loseSector(lab.disks(lab.a, 1), 0, 2);
        BadDisk.read(lab.qmp(lab.a, 1), 0, 2);
        assertThat(lab.a.events).noneMatch(ReplicaEvent.PartnerLost.class::isInstance);
    }

    @Test
    void cleanLeavesTheLegsOnly() throws Exception {
        lab.start(lab.a, 1);
        lab.raise(lab.a, 1, lab.b, 2);
        awaitFollowing();
        for (var server : List.of(lab.b, lab.a)) {
            get(server.hypervisor().replicas().clean());
            assertThat(ReplicaFiles.all(server.settings.runDir())).isEmpty();
            assertThat(Remains.under(server.settings.runDir())).isEmpty();
            assertThat(Taps.named(TapNames.of(server.settings).prefix())).isEmpty();
            assertThat(Tool.run(SOON, List.of("nft", "list", "tables")).output())
                    .doesNotContain(TapNames.of(server.settings).table());
            assertThat(server.settings.disksDir().resolve("legs/web").toFile().list())
                    .contains("root.raw")
                    .isSubsetOf("root.raw", "filled.json", "base.json", "since.json", "flushes");
        }
    }
}
