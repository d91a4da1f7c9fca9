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

/** Checks that wall clock jumps do not affect leases, watchdogs or failure detectors. */
@Tag("failover")
class ClockJumpTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("clocks", options -> options.withFakeClock(true));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    /**
     * Disarming suspends automatic failover for a given duration. The test restarts every node
     * process in turn, so that the cluster cannot rely on an in-memory timer.
     */
    @Test
    void failoverStaysDisarmedForFullDurationDespiteClockSkew() {
        var lab = cluster.lab();
        var offset = Duration.ofHours(2);
        for (var node : lab.nodes()) {
            lab.shiftClock(node, offset);
            offset = offset.minusHours(2);
        }
        var duration = Duration.ofSeconds(60);
        var startNanos = new AtomicLong();
        await("disarm request succeeds")
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> {
                    startNanos.set(System.nanoTime());
                    var response = disarmFailover(lab, duration);
                    System.out.println("disarming: " + response);
                    assertThat(
                                    response.status() == 200
                                            || response.body().path("safeToRepeat").asBoolean())
                            .as("%s", response)
                            .isTrue();
                    return response.status() == 200;
                });

        for (var node : lab.nodes()) {
            lab.crashNodeProcess(node);
            lab.awaitReady(node, ClusterDriver.TIMEOUT);
        }
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(lab.get("/api/v1/servers").orElseThrow())
                                .as("large clock skew is reported")
                                .anyMatch(node -> node.path("clockAheadSeconds").isNumber()));
        await().atMost(duration.plus(ClusterDriver.TIMEOUT))
                .ignoreExceptions()
                .until(() -> !lab.get("/api/v1/disarm").orElseThrow().path("disarmed").asBoolean());

        assertThat(Duration.ofNanos(System.nanoTime() - startNanos.get()))
                .as("time until failover is enabled again")
                .isBetween(duration, duration.plusHours(1));
        lab.nodes().forEach(node -> lab.shiftClock(node, Duration.ZERO));
    }

    private static RawApi.Response disarmFailover(Lab lab, Duration duration) {
        return RawApi.call(
                lab,
                "POST",
                "/api/v1/disarm",
                "{\"forSeconds\": %d, \"reason\": \"clocks\"}".formatted(duration.toSeconds()));
    }

    @Test
    void clockJumpNeitherDisturbsVmNorPreventsFailover() {
        var guest = cluster.createVm("timeless", TestVm.Disk.SHARED);
        var epoch = cluster.epoch("timeless");
        var server = cluster.serverOf("timeless");
        try (var historyChecker =
                VmHistoryChecker.start(cluster.lab(), "timeless", guest, TestVm.Disk.SHARED)) {
            for (var jump : List.of(Duration.ofHours(1), Duration.ofHours(-1))) {
                cluster.lab().shiftClock(server, jump);
                await("server clock jumps by " + jump)
                        .atMost(ClusterDriver.TIMEOUT)
                        .untilAsserted(() ->
                                assertThat(RawApi.nodeTime(cluster.lab().apiUri(server)))
                                        .isCloseTo(
                                                Instant.now().plus(jump),
                                                within(1, ChronoUnit.MINUTES)));
                // Observe the VM for longer than a lease lasts.
                await("VM is stable after a jump by " + jump)
                        .during(Duration.ofSeconds(6))
                        .atMost(ClusterDriver.TIMEOUT)
                        .until(
                                () -> List.of(cluster.epoch("timeless"), guest.bootId()),
                                new Unchanged<>());
                cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
            }
            assertThat(historyChecker.bootCount()).isEqualTo(1);
            assertThat(cluster.epoch("timeless")).isEqualTo(epoch);

            // The server fails while its clock is an hour behind. The other clocks are correct.
            cluster.lab().cutPower(server);
            cluster.awaitNewerEpoch("timeless", epoch, guest);
            historyChecker.check();
        }
        // The server restarts with its clock still wrong.
        cluster.lab().start(server);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.assertSingleQemu("timeless");
        cluster.deleteVm("timeless");
    }

    /**
     * QEMU schedules lockstep checkpoints by the wall clock, so a backward jump could postpone the
     * next checkpoint by an hour.
     */
    @Test
    void lockstepVmStaysReachableWhenClockJumpsBack() {
        var lab = cluster.lab();
        try (var lockstepVm = LockstepVmDriver.create(lab)) {
            var primary = lockstepVm.primary();
            var secondary = lockstepVm.secondary();
            lab.shiftClock(primary, Duration.ofHours(-1));
            long checkpointsBefore = checkpointCount(lockstepVm);

            await("checkpoints continue")
                    .atMost(ClusterDriver.TIMEOUT)
                    .until(() -> checkpointCount(lockstepVm) > checkpointsBefore + 20);

            lockstepVm.awaitReplies();
            assertThat(List.of(lockstepVm.primary(), lockstepVm.secondary()))
                    .containsExactly(primary, secondary);
            lab.shiftClock(primary, Duration.ZERO);
        }
        cluster.deleteVm(LockstepVmDriver.VM);
    }

    private static long checkpointCount(LockstepVmDriver lockstepVm) {
        return lockstepVm.vmJson().path("lockstep").path("checkpoints").asLong();
    }
}
