package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Checks that a mirrored VM is back on the shared-memory ring after each change of its pair. */
@Tag("disks")
class RingTest {

    private static final String VM = "ringed";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "ring", 3, 0, options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void ringReturnsAfterMigrationsGrowthLockstepAndTakeover() throws IOException {
        cluster.finishUpdate();
        var vm = MirroredVmDriver.create(cluster, VM);
        vm.setProtectionLevel("component");
        awaitRing("Running");

        for (boolean toMirror : List.of(true, false)) {
            var before = cluster.vm(VM);
            var pair =
                    List.of(before.path("primary").asString(), before.path("secondary").asString());
            var target =
                    toMirror
                            ? pair.getLast()
                            : lab.servers().stream()
                                    .filter(server -> !pair.contains(server))
                                    .findFirst()
                                    .orElseThrow();
            vm.assertUninterrupted(() -> {
                vm.postAction("/move?to=" + target);
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> cluster.serverOf(VM).equals(target));
                awaitRing("Running");
            });
        }

        long ringBefore = ringInode();
        cluster.belay("vm change %s --disk data=+8M".formatted(VM));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> ringInode() != ringBefore);
        awaitRing("Running");

        vm.setProtectionLevel("system");
        awaitRing("Lockstep");
        var primary = cluster.serverOf(VM);
        vm.assertUninterrupted(() -> {
            ProcessHandle.of(primaryPid()).orElseThrow().destroyForcibly();
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> !cluster.serverOf(VM).equals(primary));
            awaitRing("Lockstep");
            vm.setProtectionLevel("component");
            awaitRing("Running");
        });
    }

    private void awaitRing(String state) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = cluster.vm(VM);
                    assertThat(vm.path("state").asString()).isEqualTo(state);
                    assertThat(vm.path("protection").asString()).isEqualTo("PROTECTED");
                    assertThat(vm.path("movingTo").isNull()).isTrue();
                    assertThat(ringInode()).isPositive();
                });
    }

    private long primaryPid() {
        var server = cluster.serverOf(VM);
        return lab.qemuProcesses(VM).stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow()
                .pid();
    }

    /** Identifies the primary's shared memory. Throws unless it has exactly one. */
    private long ringInode() {
        try {
            var rings =
                    Files.readAllLines(Path.of("/proc/" + primaryPid(), "maps")).stream()
                            .filter(line -> line.contains("memfd:belay-ring"))
                            .toList();
            assertThat(rings).hasSize(1);
            return Long.parseLong(rings.getFirst().split(" +", -1)[4]);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
