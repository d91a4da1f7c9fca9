package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput.Cause;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a new process of the node makes of what an earlier one left. Runs no QEMU. */
@Timeout(300)
class AdoptionTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private QemuSettings settings() {
        return TestSettings.in(dir)
                .killBudget(Duration.ofMillis(100))
                .patience(Duration.ofSeconds(5))
                .build();
    }

    private static RunRight right(String vm) {
        return new RunRight(
                new VmName(vm), new Epoch(1), new ServerName("alpha"), new Incarnation(1));
    }

    /** A start that an earlier process of the node did not finish. */
    private void leaveUnfinished(String vm, List<Path> overlays) throws IOException {
        var right = right(vm);
        var spec = VmSpec.of(right.vm(), 64).withPriority(1);
        var files = ReplicaFiles.of(settings().runDir(), right.vm(), right.epoch());
        Files.createDirectories(files.dir());
        Manifest.starting(right, spec, List.of(), overlays).write(files.manifest());
    }

    @Test
    void aReplicaThatCannotBeBuriedCountsAsRunningAndHoldsUpNoOther() throws Exception {
        var manifest =
                ReplicaFiles.of(settings().runDir(), new VmName("bad"), new Epoch(1)).manifest();
        leaveUnfinished("bad", List.of());
        var stuck = Files.createDirectory(Path.of(manifest + ".tmp"));
        leaveUnfinished("good", List.of());
        var events = new LinkedBlockingQueue<ReplicaEvent>();
        try (var hypervisor = new QemuHypervisor(settings())) {
            hypervisor.replicas().observe(events::add);
            var found = Waiting.reply(hypervisor.replicas().adopt());
            assertThat(found)
                    .extracting(ReplicaStatus::right)
                    .containsExactlyInAnyOrder(right("bad"), right("good"));
            assertThat(status(found, "good").running()).isFalse();
            assertThat(status(found, "bad").running()).isTrue();
            assertThat(status(found, "bad").detail())
                    .contains("cleanup failed")
                    .contains(stuck.toString());
            assertThat(hypervisor.replicas().running())
                    .extracting(ReplicaStatus::right)
                    .containsExactly(right("bad"));

            // Its end is told once what is in the way is gone.
            Files.delete(stuck);
            var event = events.poll(30, TimeUnit.SECONDS);
            assertThat(event).hasFieldOrPropertyWithValue("cause", Cause.DIED);
            assertThat(event.right()).isEqualTo(right("bad"));
            assertThat(hypervisor.replicas().running()).isEmpty();
        }
    }

    @Test
    void anOverlayThatCannotBeDeletedDoesNotKeepAVmRunning() throws Exception {
        var overlay = dir.resolve("overlay");
        Files.createDirectories(overlay.resolve("in-the-way"));
        leaveUnfinished("web", List.of(overlay));
        try (var hypervisor = new QemuHypervisor(settings())) {
            var found = Waiting.reply(hypervisor.replicas().adopt());
            assertThat(status(found, "web").running()).isFalse();
            assertThat(hypervisor.replicas().running()).isEmpty();
        }
    }

    private static ReplicaStatus status(List<ReplicaStatus> found, String vm) {
        return found.stream()
                .filter(status -> status.right().equals(right(vm)))
                .findFirst()
                .orElseThrow();
    }

    /** Looking costs processor time that the leashes of what runs do not have. */
    @Test
    void nothingIsLookedForBeforeWhatRunsIsAdopted() {
        try (var hypervisor = new QemuHypervisor(settings())) {
            Waiting.reply(hypervisor.replicas().adopt());
            assertThat(hypervisor.look().hasLooked()).isFalse();
            assertThat(hypervisor.look().problems()).isNotEmpty();
            assertThat(hypervisor.look().hasLooked()).isTrue();
        }
    }
}
