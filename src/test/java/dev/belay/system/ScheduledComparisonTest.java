package dev.belay.system;

import static dev.belay.system.DiskCopiesDriver.BLOCK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Lets Belay find decay by itself, at the levels {@code restart} and {@code system}. */
@Tag("disks")
class ScheduledComparisonTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "scrub",
                    options ->
                            options.withBadSectors(true)
                                    .withSettings("belay.mirror.compare-interval = 2s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void findsDecayOfMirroredVm() throws IOException {
        assertFindsDecay("mirrored", "RESTART");
    }

    @Test
    void findsDecayOfLockstepVm() throws IOException {
        assertFindsDecay("paired", "SYSTEM");
    }

    private void assertFindsDecay(String name, String level) throws IOException {
        var vm = DiskCopiesDriver.create(cluster, name, level);
        var bootId = vm.guest().bootId();
        var block = vm.writeBlock();
        awaitNextComparison(vm);
        assertThat(cluster.overview()).doesNotContain("copies/" + name, "copy-damage/" + name);
        assertThat(cluster.belay("vm show " + name)).containsIgnoringCase("compared");
        assertThat(RawApi.getText(cluster.lab(), "/api/v1/metrics"))
                .contains("belay_vm_copies_compared_timestamp_seconds{vm=\"" + name);

        for (var server : List.of(vm.peer(), vm.primary())) {
            var since = Instant.now();
            vm.on(server).makeUnreadable(block.offset(), BLOCK_BYTES);
            vm.awaitIncident(since, server, "unreadable");
            awaitNextComparison(vm);
            vm.awaitProtected();
            vm.assertIntactEverywhere(block);
        }

        var loser = vm.primary();
        vm.on(loser).corrupt(block.offset(), 512);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> vm.status().path("differingBytes").asLong() == 512);
        awaitNextComparison(vm);
        assertThat(cluster.overview()).contains("Belay cannot tell which is right");
        assertThat(vm.read(vm.peer(), block)).isEqualTo(block.bytes());
        assertThat(vm.read(loser, block)).isNotEqualTo(block.bytes());

        cluster.belay("vm verify " + name + " --copy-on " + vm.peer());
        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
        assertThat(vm.guest().bootId()).isEqualTo(bootId);
        cluster.deleteVm(name);
    }

    private static void awaitNextComparison(DiskCopiesDriver vm) {
        var now = Instant.now();
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(Instant.parse(vm.status().path("comparedAt").asString()))
                            .as("%s", vm.status())
                            .isAfter(now);
                });
    }
}
