package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Wall clocks jump; leases, leashes and failure detectors do not care. */
@Tag("failover")
class ClockTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("clocks", options -> options.withFakeClock(true));

    private final Cluster cluster = new Cluster(LAB.lab());

    /** One process after the other is replaced, so that none is left that was there. */
    @Test
    void aDisarmingLastsItsTimeWhateverTheClocksSay() {
        var lab = cluster.lab();
        var ahead = Duration.ofHours(2);
        for (var node : lab.nodes()) {
            lab.clock(node, ahead);
            ahead = ahead.minusHours(2);
        }
        var length = Duration.ofSeconds(60);
        var begun = new AtomicLong();
        await("it is confirmed: an answer that is lost says that repeating is safe")
                .atMost(Cluster.PATIENCE)
                .until(() -> {
                    begun.set(System.nanoTime());
                    var answer = disarm(lab, length);
                    System.out.println("disarming: " + answer);
                    assertThat(
                                    answer.status() == 200
                                            || answer.body().path("safeToRepeat").asBoolean())
                            .as("%s", answer)
                            .isTrue();
                    return answer.status() == 200;
                });

        for (var node : lab.nodes()) {
            lab.crash(node);
            lab.awaitReady(node, Cluster.PATIENCE);
        }
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(lab.get("/api/v1/servers").orElseThrow())
                                .as("a clock that is far off is told of")
                                .anyMatch(node -> node.path("clockAheadSeconds").isNumber()));
        await().atMost(length.plus(Cluster.PATIENCE))
                .ignoreExceptions()
                .until(() -> !lab.get("/api/v1/disarm").orElseThrow().path("disarmed").asBoolean());

        assertThat(Duration.ofNanos(System.nanoTime() - begun.get()))
                .as("the clocks are hours apart")
                .isBetween(length, length.plusHours(1));
        lab.nodes().forEach(node -> lab.clock(node, Duration.ZERO));
    }

    private static Api.Answer disarm(Lab lab, Duration length) {
        return Api.call(
                lab,
                "POST",
                "/api/v1/disarm",
                "{\"forSeconds\": %d, \"reason\": \"clocks\"}".formatted(length.toSeconds()));
    }

    @Test
    void nothingHappensWhenAServersClockJumpsAndFailoverStillWorks() {
        var guest = cluster.create("timeless", TestVm.Disk.SHARED);
        var epoch = cluster.epoch("timeless");
        var server = cluster.server("timeless");
        try (var history = History.of(cluster.lab(), "timeless", guest, TestVm.Disk.SHARED)) {
            for (var jump : List.of(Duration.ofHours(1), Duration.ofHours(-1))) {
                cluster.lab().clock(server, jump);
                await("its clock to jump by " + jump)
                        .atMost(Cluster.PATIENCE)
                        .untilAsserted(() ->
                                assertThat(Api.date(cluster.lab().api(server)))
                                        .isCloseTo(
                                                Instant.now().plus(jump),
                                                within(1, ChronoUnit.MINUTES)));
                // Longer than a lease.
                await("calm after a jump by " + jump)
                        .during(Duration.ofSeconds(6))
                        .atMost(Cluster.PATIENCE)
                        .until(
                                () -> List.of(cluster.epoch("timeless"), guest.bootId()),
                                new Unchanged<>());
                cluster.lab().awaitReady(Cluster.PATIENCE);
            }
            assertThat(history.boots()).isEqualTo(1);
            assertThat(cluster.epoch("timeless")).isEqualTo(epoch);

            // An hour behind, the server dies; the others' clocks are right.
            cluster.lab().kill(server);
            cluster.awaitNewer("timeless", epoch, guest);
            history.check();
        }
        // And it comes back with its wrong clock.
        cluster.lab().start(server);
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.assertOneCopy("timeless");
        cluster.delete("timeless");
    }

    /** QEMU counts by that clock when the next checkpoint is due. */
    @Test
    void aVmInLockstepIsHeardWhileItsServersClockIsSetBack() {
        var lab = cluster.lab();
        try (var twin = Twin.raise(lab)) {
            var first = twin.primary();
            var second = twin.secondary();
            lab.clock(first, Duration.ofHours(-1));
            long before = checkpoints(twin);

            await("checkpoints go on")
                    .atMost(Cluster.PATIENCE)
                    .until(() -> checkpoints(twin) > before + 20);

            twin.awaitReplies();
            assertThat(List.of(twin.primary(), twin.secondary())).containsExactly(first, second);
            lab.clock(first, Duration.ZERO);
        }
        cluster.delete(Twin.VM);
    }

    private static long checkpoints(Twin twin) {
        return twin.view().path("lockstep").path("checkpoints").asLong();
    }
}
