package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput.Cause;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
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

/**
 * Tests how a restarted node handles the VM instances (replicas) that its previous process left
 * behind. These tests start no QEMU.
 */
@Timeout(300)
class ReplicaReattacherTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private QemuSettings settings() {
        return TestSettings.builderIn(dir)
                .killBudget(Duration.ofMillis(100))
                .timeout(Duration.ofSeconds(5))
                .build();
    }

    private static ReplicaId replicaId(String vm) {
        return new ReplicaId(
                new VmName(vm), new Epoch(1), new ServerName("alpha"), new Incarnation(1));
    }

    private void simulateInterruptedStart(String vm, List<Path> overlays) throws IOException {
        var replicaId = replicaId(vm);
        var spec = VmSpec.of(replicaId.vm(), 64).withPriority(1);
        var files = ReplicaFiles.of(settings().runDir(), replicaId.vm(), replicaId.epoch());
        Files.createDirectories(files.dir());
        Manifest.starting(replicaId, spec, List.of(), overlays).write(files.manifest());
    }

    @Test
    void reportsReplicaAsRunningUntilItsCleanupSucceeds() throws Exception {
        var manifestFile =
                ReplicaFiles.of(settings().runDir(), new VmName("bad"), new Epoch(1)).manifest();
        simulateInterruptedStart("bad", List.of());
        var cleanupObstacle = Files.createDirectory(Path.of(manifestFile + ".tmp"));
        simulateInterruptedStart("good", List.of());
        var events = new LinkedBlockingQueue<ReplicaEvent>();
        try (var hypervisor = new QemuHypervisor(settings())) {
            hypervisor.replicas().setListener(events::add);
            var statuses = Await.result(hypervisor.replicas().reattach());
            assertThat(statuses)
                    .extracting(ReplicaStatus::replicaId)
                    .containsExactlyInAnyOrder(replicaId("bad"), replicaId("good"));
            assertThat(statusOf(statuses, "good").running()).isFalse();
            assertThat(statusOf(statuses, "bad").running()).isTrue();
            assertThat(statusOf(statuses, "bad").detail())
                    .contains("cleanup failed")
                    .contains(cleanupObstacle.toString());
            assertThat(hypervisor.replicas().runningReplicas())
                    .extracting(ReplicaStatus::replicaId)
                    .containsExactly(replicaId("bad"));

            Files.delete(cleanupObstacle);
            var event = events.poll(30, TimeUnit.SECONDS);
            assertThat(event).hasFieldOrPropertyWithValue("cause", Cause.DIED);
            assertThat(event.replicaId()).isEqualTo(replicaId("bad"));
            assertThat(hypervisor.replicas().runningReplicas()).isEmpty();
        }
    }

    @Test
    void reportsReplicaAsStoppedEvenIfOverlayFileCannotBeDeleted() throws Exception {
        var overlay = dir.resolve("overlay");
        Files.createDirectories(overlay.resolve("in-the-way"));
        simulateInterruptedStart("web", List.of(overlay));
        try (var hypervisor = new QemuHypervisor(settings())) {
            var statuses = Await.result(hypervisor.replicas().reattach());
            assertThat(statusOf(statuses, "web").running()).isFalse();
            assertThat(hypervisor.replicas().runningReplicas()).isEmpty();
        }
    }

    private static ReplicaStatus statusOf(List<ReplicaStatus> statuses, String vm) {
        return statuses.stream()
                .filter(status -> status.replicaId().equals(replicaId(vm)))
                .findFirst()
                .orElseThrow();
    }

    /**
     * A check of the QEMU installation uses CPU time and could delay lease renewal. If the lease
     * expired, the watchdogs would pause the running VMs.
     */
    @Test
    void reattachDoesNotTriggerInstallationCheck() {
        try (var hypervisor = new QemuHypervisor(settings())) {
            Await.result(hypervisor.replicas().reattach());
            assertThat(hypervisor.inspector().hasStartedInstallationCheck()).isFalse();
            assertThat(hypervisor.inspector().installationProblems()).isNotEmpty();
            assertThat(hypervisor.inspector().hasStartedInstallationCheck()).isTrue();
        }
    }
}
