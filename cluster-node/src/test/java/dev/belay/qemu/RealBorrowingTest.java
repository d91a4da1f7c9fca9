package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Real guests whose own disk fails, and that go on over the copy on another server. Needs root and
 * the BELAY_* variables.
 */
@Tag("disks")
@Timeout(900)
class RealBorrowingTest {
    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        lab.becomes(lab.spec().at(Level.COMPONENT), PairPurpose.MIRROR);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private void mirror() throws Exception {
        lab.start(lab.a, 1);
        lab.raise(lab.a, 1, lab.b, 2);
        get(lab.b.hypervisor().pairs().inLockstep(lab.right(2), lab.right(1)));
    }

    /** As whoever decides about it is each second: a raise does not go on without. */
    private void isHeard() {
        lab.a.hypervisor().pairs().levelIs(lab.right(1), lab.spec().level());
    }

    /** As the journal has it done. */
    private void borrow() {
        get(lab.a.hypervisor().pairs().borrowDisks(lab.right(1), lab.right(2)));
    }

    private void assertBorrowing() {
        assertThat(lab.qmp(lab.a, 1).nodes().keySet())
                .filteredOn(node -> !node.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "lent0.e2");
    }

    @Test
    void aDiskThatFailsCostsTheGuestNothing() throws Exception {
        mirror();
        long acknowledged;
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            BadDisk.refuse(lab.disks(lab.a, 1), 0, "write");
            var lost = System.nanoTime();
            assertThat(lab.a.nextEvent(Duration.ofSeconds(30)))
                    .isInstanceOf(ReplicaEvent.DiskFailed.class);
            System.out.printf("measured: told %d ms%n", (System.nanoTime() - lost) / 1_000_000);
            borrow();
            System.out.printf("measured: goes on %d ms%n", (System.nanoTime() - lost) / 1_000_000);
            disk.awaitMore(30);
            memory.awaitMore(10);
            assertBorrowing();
            borrow();
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());

            lab.a.reopen();
            assertThat(get(lab.a.hypervisor().replicas().adopt()).getFirst().pairRole())
                    .isEqualTo(new PairRole.Borrower(lab.right(2)));
            // The new process has yet to connect to its QEMU.
            Awaitility.await()
                    .atMost(Duration.ofMinutes(1))
                    .ignoreExceptions()
                    .untilAsserted(this::borrow);
            disk.awaitMore(20);
            memory.check();
            disk.check();
            lab.program(lab.b, 2, Role.STORAGE).destroyForcibly();
            assertThat(RealPairTest.await(lab.a, ReplicaEvent.PartnerLost.class).partner())
                    .isEqualTo(lab.right(2));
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

    /** Nor is its end waited for. */
    @Test
    void aDiskThatNeverAnswersAgainIsLeftAsItIs() throws Exception {
        mirror();
        try (var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            var own = lab.program(lab.a, 1, Role.STORAGE);
            PairLab.signal(own, "STOP");
            borrow();
            disk.awaitMore(20);
            assertBorrowing();
        }
    }

    private PairAddress expect() {
        return get(
                lab.b
                        .hypervisor()
                        .pairs()
                        .prepareSecondary(
                                lab.right(2),
                                lab.right(1),
                                PairPurpose.MIGRATION,
                                lab.spec(),
                                Past.RAN));
    }

    private void keepAlone() {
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
    }

    /** The first time it cannot. */
    @Test
    void theGuestFollowsItsDisks() throws Exception {
        mirror();
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            disk.awaitMore(20);
            borrow();
            disk.awaitMore(10);
            var gone = expect();
            keepAlone();
            disk.awaitMore(10);
            assertThatThrownBy(() ->
                            get(
                                    lab.a
                                            .hypervisor()
                                            .pairs()
                                            .raise(lab.right(1), lab.right(2), gone, (_, _) -> {})))
                    .hasMessageContaining("could not be migrated to its mirror");
            disk.awaitMore(10);

            var begun = System.nanoTime();
            isHeard();
            get(
                    lab.a
                            .hypervisor()
                            .pairs()
                            .raise(lab.right(1), lab.right(2), expect(), (_, _) -> {}));
            assertThatThrownBy(this::borrow).hasMessageContaining("already been migrated");
            get(lab.b.hypervisor().pairs().goSolo(lab.right(2), lab.right(1)));
            System.out.printf("measured: moved %d ms%n", (System.nanoTime() - begun) / 1_000_000);
            get(
                    lab.a
                            .hypervisor()
                            .replicas()
                            .stop(lab.right(1).vm(), lab.right(1).epoch(), StopMode.KILL));
            disk.awaitMore(30);
            memory.awaitMore(10);
            memory.check();
            disk.check();
            System.out.println(
                    "measured: longest " + memory.longestMillis() + " " + disk.longestMillis());
            assertThat(lab.b.hypervisor().replicas().running())
                    .singleElement()
                    .satisfies(status ->
                            assertThat(status.pairRole()).isEqualTo(new PairRole.Alone()));
            lab.raise(lab.b, 2, lab.a, 3);
            disk.awaitMore(10);
        }
    }
}
