package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.NicSpec;
import dev.belay.model.VmSpec;
import dev.belay.os.Tool;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A real guest in lockstep that has two of everything. Needs root and the BELAY_* variables. */
@Tag("lockstep")
@Timeout(900)
class RealWidePairTest {
    private static final int BUDGET = 150;

    /** The clock of a guest is right within less. */
    private static final Duration WRONG = Duration.ofSeconds(1);

    private static final String SECOND_CARD = "52:54:00:78:01:11";

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        lab.becomes(wide(lab.spec()).withLatencyBudgetMillis(Optional.of(BUDGET)));
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    /** It writes to the second of its disks, and each card answers for its own address only. */
    private VmSpec wide(VmSpec spec) {
        var card = spec.nics().getFirst();
        return spec.withCpus(2)
                .withGuestAgent(true)
                .withBoot(
                        PairLab.boot(
                                spec,
                                "belay.disk=/dev/vdb belay.ip1="
                                        + secondAddress()
                                        + "/24 sysctl.net.ipv4.conf.all.arp_ignore=1"))
                .withDisks(List.of(PairLab.disk("root"), PairLab.disk("data")))
                .withNics(List.of(card, new NicSpec(card.bridge(), SECOND_CARD, Optional.empty())));
    }

    private String secondAddress() {
        return lab.a.secondAddress(10);
    }

    @Test
    void itOutlivesBothOfItsServers() throws Exception {
        lab.start(lab.a, 1);
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var second = new Chatter(secondAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            second.awaitMore(1);
            assertThat(neighbour(secondAddress())).contains(SECOND_CARD);
            setBackTheClock();
            awaitRightClock();
            lab.raise(lab.a, 1, lab.b, 2);
            assertThat(
                            lab.qmp(lab.a, 1)
                                    .run("query-migrate-parameters")
                                    .path("x-checkpoint-delay")
                                    .asInt())
                    .isLessThanOrEqualTo(BUDGET);
            goOn(memory, second, disk);
            lab.qemu(lab.a, 1).destroyForcibly();
            takeOver(lab.b, 2, 1);
            goOn(memory, second, disk);
            awaitRightClock();
            lab.raise(lab.b, 2, lab.a, 3);
            goOn(memory, second, disk);
            lab.qemu(lab.b, 2).destroyForcibly();
            takeOver(lab.a, 3, 2);
            goOn(memory, second, disk);
            var before = disk.total();
            var there = lab.records();
            // It goes on writing.
            assertThat(there).isBetween(before, disk.total() + 1);
        }
        var qmp = lab.qmp(lab.a, 3);
        assertThat(qmp.jobs()).isEmpty();
        assertThat(qmp.nodes().keySet())
                .filteredOn(node -> !node.startsWith("#"))
                .containsExactlyInAnyOrder("vd0", "vd1", "leg0L.e3", "leg1L.e3");
        get(
                lab.a
                        .hypervisor()
                        .replicas()
                        .stop(lab.right(3).vm(), lab.right(3).epoch(), StopMode.KILL));
    }

    /** A guest's clock stands while QEMU has stopped it. */
    private void setBackTheClock() {
        var qmp = lab.qmp(lab.a, 1);
        qmp.run("stop");
        var stopped = System.nanoTime();
        await().atMost(Duration.ofSeconds(60))
                .until(() -> System.nanoTime() - stopped > 2 * WRONG.toNanos());
        qmp.run("cont");
    }

    private void awaitRightClock() {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        assertThat(
                                        Duration.between(
                                                        Instant.ofEpochMilli(guestMillis()),
                                                        Instant.now())
                                                .abs())
                                .isLessThan(WRONG));
    }

    private long guestMillis() throws IOException {
        try (var talk = Talk.to(lab.guestAddress(), 9, 10_000)) {
            talk.next(); // its greeting
            return new BigDecimal(talk.ask("!time")).movePointRight(3).longValue();
        }
    }

    private static String neighbour(String address) {
        return Tool.run(Duration.ofSeconds(30), List.of("ip", "neigh", "show", address)).output();
    }

    private static void goOn(Chatter... clients) throws Exception {
        for (var client : clients) {
            client.awaitMore(20);
        }
    }

    private void takeOver(QemuLab on, int winner, int loser) throws Exception {
        RealPairTest.await(on, ReplicaEvent.PartnerLost.class);
        get(on.hypervisor().pairs().goSolo(lab.right(winner), lab.right(loser)));
    }
}
