package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests a lockstep VM in a cluster of three servers. When the primary or the secondary fails, the
 * VM continues on the survivor, and Belay restores lockstep with the spare server. The client's TCP
 * connection must survive throughout.
 */
@Tag("lockstep")
class ThirdServerTest {
    /**
     * These tests make servers fail repeatedly, so Belay quarantines them. A short cool-down period
     * ends each quarantine quickly.
     */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "third", 3, 1, options -> options.withSettings("belay.calm.cool-down = 1s"));

    private static LockstepVmDriver lockstepVm;

    @BeforeAll
    static void createVm() {
        lockstepVm = LockstepVmDriver.create(LAB.lab());
    }

    @AfterAll
    static void closeClient() {
        if (lockstepVm != null) {
            lockstepVm.close();
        }
    }

    @AfterEach
    void restoreHealth() {
        lockstepVm.restoreHealth();
    }

    @Test
    void survivesLossOfBothOriginalServersInSequence() {
        var primary = lockstepVm.primary();
        var secondary = lockstepVm.secondary();
        var spareServer = spareServer();

        lockstepVm.assertUninterruptedWithWrites(() -> LAB.lab().cutPower(primary), secondary);
        awaitLockstepOn(secondary, spareServer);
        // The failed server may be a Raft voter. Restart it, so that a majority remains after the
        // next failure.
        LAB.lab().start(primary);
        LAB.lab().awaitReady(primary, ClusterDriver.TIMEOUT);
        awaitLockstepOn(secondary, spareServer);

        lockstepVm.assertUninterruptedWithWrites(() -> LAB.lab().cutPower(secondary), spareServer);
    }

    @Test
    void replacesHungPrimaryServer() {
        var hungServer = lockstepVm.primary();
        var survivor = lockstepVm.secondary();
        var spareServer = spareServer();
        var replacedQemu = lockstepVm.qemuProcessOn(hungServer);
        try (var filterMonitor = new PacketFilterMonitor(LAB.lab(), LockstepVmDriver.VM)) {
            lockstepVm.assertUninterruptedWithWrites(() -> LAB.lab().pause(hungServer), survivor);
            awaitLockstepOn(survivor, spareServer);
            LAB.lab().resume(hungServer);
            LockstepVmDriver.awaitKilled(replacedQemu);
            filterMonitor.assertNoViolation();
        }
    }

    @Test
    void replacesPrimaryServerWhoseProcessesAllExit() {
        var failedServer = lockstepVm.primary();
        var survivor = lockstepVm.secondary();
        var spareServer = spareServer();
        lockstepVm.assertUninterruptedWithWrites(
                () -> LAB.lab().killProcesses(failedServer), survivor);
        awaitLockstepOn(survivor, spareServer);
    }

    @Test
    void replacesPartitionedSecondaryServer() {
        var survivor = lockstepVm.primary();
        var partitionedServer = lockstepVm.secondary();
        var spareServer = spareServer();
        var replacedQemu = lockstepVm.qemuProcessOn(partitionedServer);
        lockstepVm.assertUninterruptedWithWrites(
                () -> LAB.lab().cutNetwork(partitionedServer, Lab.Direction.BOTH), survivor);
        awaitLockstepOn(survivor, spareServer);
        // The old secondary's QEMU is only paused during the partition. It is killed once the
        // partition heals.
        LAB.lab().healNetwork(partitionedServer);
        LockstepVmDriver.awaitKilled(replacedQemu);
    }

    @Test
    void secondaryTakesOverWhenPrimaryNodeProcessCrashes() {
        var primary = lockstepVm.primary();
        lockstepVm.assertUninterruptedWithWrites(
                () -> LAB.lab().crashNodeProcess(primary), lockstepVm.secondary());
    }

    private static String spareServer() {
        return LAB.lab().servers().stream()
                .filter(server -> !server.equals(lockstepVm.primary()))
                .filter(server -> !server.equals(lockstepVm.secondary()))
                .findFirst()
                .orElseThrow();
    }

    /** Waits for lockstep on the given servers, with either server as the primary. */
    private static void awaitLockstepOn(String... servers) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = lockstepVm.vmJson();
                    assertThat(vm.path("state").asString()).isEqualTo("Lockstep");
                    assertThat(
                                    List.of(
                                            vm.path("primary").asString(),
                                            vm.path("secondary").asString()))
                            .containsExactlyInAnyOrder(servers);
                });
    }
}
