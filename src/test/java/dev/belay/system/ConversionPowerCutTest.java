package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.util.List;
import java.util.Random;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;

/** Cuts a server's power at random moments of level changes and migrations (safety rule 53). */
@Tag("disks")
class ConversionPowerCutTest {
    private static final String VM = "changing";
    private static final int POWER_CUTS = DeepMode.select(5, 20);

    /** Makes the memory copy the longest part of each change, as it is for a large guest. */
    private static final int LINK_MEGABITS = 400;

    private enum Change {
        RAISE(3000),
        MIGRATE_TO_MIRROR(2500),
        MIGRATE_TO_THIRD_SERVER(4000),
        LOWER(300),
        SYNC_AFTER_TAKEOVER(2500);

        /** About how long it takes. */
        private final int millis;

        Change(int millis) {
            this.millis = millis;
        }
    }

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "convert", 3, 0, options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    @Timeout(3600)
    void vmRunsAgainWithEveryAcknowledgedWrite() throws InterruptedException {
        long seed = Long.getLong("belay.seed", System.nanoTime());
        var random = new Random(seed);
        var guest = cluster.createVm(VM, TestVm.Disk.MIRRORED);
        var driver = new MirroredVmDriver(cluster, VM, guest);
        for (int cut = 0; cut < POWER_CUTS; cut++) {
            var change = Change.values()[cut % Change.values().length];
            prepare(change, driver);
            long linesBefore = guest.diskLineCount();
            String victim;
            int acknowledged;
            try (var writer = new ContinuousClient(guest.address(), 8)) {
                writer.awaitMoreReplies(5);
                begin(change, driver);
                if (change == Change.MIGRATE_TO_MIRROR
                        || change == Change.MIGRATE_TO_THIRD_SERVER) {
                    awaitVm(vm ->
                            vm.path("state").asString().equals("Raising")
                                    || vm.path("movingTo").isNull());
                }
                int delay = random.nextInt(change.millis);
                Thread.sleep(delay);
                var vm = cluster.vm(VM);
                victim =
                        vm.path(
                                        random.nextInt(4) == 0 && vm.hasNonNull("secondary")
                                                ? "secondary"
                                                : "primary")
                                .asString();
                lab.cutPower(victim);
                System.err.printf(
                        "seed %d: cut %s %d ms into %s. %s%n",
                        seed, victim, delay, change, vm.path("explanation").asString());
                awaitRunningWithout(victim, guest);
                acknowledged = writer.replyCount();
            }
            assertThat(guest.diskLineCount()).isGreaterThanOrEqualTo(linesBefore + acknowledged);
            lab.start(victim);
            lab.awaitReady(ClusterDriver.TIMEOUT);
        }
    }

    private void prepare(Change change, MirroredVmDriver driver) {
        lab.servers().forEach(server -> lab.limitBandwidth(server, LINK_MEGABITS));
        boolean isInLockstep = change == Change.LOWER || change == Change.SYNC_AFTER_TAKEOVER;
        driver.setProtectionLevel(isInLockstep ? "system" : "component");
        awaitVm(vm ->
                vm.path("state").asString().equals(isInLockstep ? "Lockstep" : "Running")
                        && vm.path("protection").asString().equals("PROTECTED")
                        && vm.path("movingTo").isNull());
    }

    private void begin(Change change, MirroredVmDriver driver) {
        var before = cluster.vm(VM);
        var pair = List.of(before.path("primary").asString(), before.path("secondary").asString());
        switch (change) {
            case RAISE -> driver.setProtectionLevel("system");
            case LOWER -> driver.setProtectionLevel("component");
            case MIGRATE_TO_MIRROR -> driver.postAction("/move?to=" + pair.getLast());
            case MIGRATE_TO_THIRD_SERVER ->
                    driver.postAction(
                            "/move?to="
                                    + lab.servers().stream()
                                            .filter(server -> !pair.contains(server))
                                            .findFirst()
                                            .orElseThrow());
            case SYNC_AFTER_TAKEOVER -> {
                lab.post("/api/v1/vms/" + VM + "/switchover");
                // A takeover leaves one copy, until the disks are mirrored again.
                awaitVm(vm ->
                        vm.path("primary").asString().equals(pair.getLast())
                                && (vm.at("/progress/stage").asString().equals("MEMORY")
                                        || vm.path("state").asString().equals("Lockstep")));
            }
        }
    }

    private void awaitRunningWithout(String victim, GuestClient guest) {
        awaitVm(vm ->
                vm.hasNonNull("primary")
                        && !vm.path("primary").asString().equals(victim)
                        && List.of("Running", "Lockstep").contains(vm.path("state").asString())
                        && !vm.path("secondary").asString().equals(victim));
        cluster.awaitReachable(guest);
    }

    private void awaitVm(Predicate<JsonNode> condition) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = cluster.vm(VM);
                    assertThat(condition.test(vm)).as("%s", vm.path("explanation")).isTrue();
                });
    }
}
