package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmInput.Cause;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.qmp.NoOpListener;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests how a real guest shuts down and how it survives a full disk. These tests need root and the
 * BELAY_* environment variables.
 */
@Tag("guests")
@Timeout(900)
class RealGuestTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final DiskSpec DISK =
            new DiskSpec("data", DiskKind.EPHEMERAL, Optional.empty(), "qcow2", 16);

    @SuppressWarnings("NullAway.Init")
    private QemuLab lab;

    @BeforeEach
    void openLab() throws IOException {
        lab = new QemuLab(0);
    }

    @AfterEach
    void closeLab() throws IOException {
        lab.close();
    }

    private ReplicaId startVm() {
        var replicaId = lab.replicaId("web", 1);
        awaitResult(
                lab.hypervisor()
                        .replicas()
                        .start(replicaId, lab.spec("web", 1, List.of(DISK)), DiskHistory.NONE));
        return replicaId;
    }

    private static ReplicaEvent poweredOffEvent(ReplicaId replicaId) {
        return new ReplicaEvent.Exited(replicaId, Cause.POWERED_OFF, "the guest powered off");
    }

    /** The guest ignores the power button until it has booted. */
    @Test
    void shutdownRequestIsRepeatedUntilGuestReacts() throws Exception {
        var replicaId = startVm();

        assertThat(
                        awaitResult(
                                lab.hypervisor()
                                        .replicas()
                                        .stop(
                                                replicaId.vm(),
                                                replicaId.epoch(),
                                                StopMode.SHUTDOWN)))
                .as("reason for killing the guest")
                .isEmpty();
        assertThat(lab.nextEvent(TIMEOUT)).isEqualTo(poweredOffEvent(replicaId));
        assertThat(lab.events).isEmpty();
    }

    @Test
    void killsUnresponsiveGuestAfter30SecondsOnServerShutdown() {
        var replicaId = lab.replicaId("web", 1);
        var specWithoutOs = lab.spec("web", 1, List.of(DISK)).withKernelBoot(Optional.empty());
        var replicas = lab.hypervisor().replicas();
        awaitResult(replicas.start(replicaId, specWithoutOs, DiskHistory.NONE));

        var killReason =
                awaitResult(
                        replicas.stop(replicaId.vm(), replicaId.epoch(), StopMode.SERVER_SHUTDOWN));

        assertThat(killReason.orElseThrow())
                .matches("killed after 3\\d s: the guest did not shut down");
    }

    @Test
    void reportsPowerOffThatHappenedWhileNodeWasDown() throws Exception {
        var replicaId = startVm();
        lab.awaitEcho(1);
        lab.hypervisor().close();
        var files = ReplicaFiles.of(lab.settings.runDir(), replicaId.vm(), replicaId.epoch());
        var qmp =
                awaitResult(
                        QmpClient.connect(
                                files.qmpSocket(ReplicaFiles.Role.QEMU),
                                TIMEOUT,
                                new NoOpListener(),
                                QmpRecorder.fromEnvironment("test")));
        awaitResult(qmp.execute("system_powerdown", TIMEOUT));
        await().atMost(TIMEOUT)
                .until(() ->
                        awaitResult(qmp.execute("query-status", TIMEOUT))
                                .path("status")
                                .asString()
                                .equals("shutdown"));
        qmp.close();

        lab.simulateNodeRestart();
        awaitResult(lab.hypervisor().replicas().reattach());

        assertThat(lab.nextEvent(TIMEOUT)).isEqualTo(poweredOffEvent(replicaId));
    }

    @Test
    void guestPausesOnFullDiskAndResumesWhenSpaceIsFreed() throws Exception {
        var directory = DiskFiles.overlayDirectory(lab.settings.disksDir());
        Files.createDirectories(directory);
        run("mount", "-t", "tmpfs", "-o", "size=32m", "belay-test", directory.toString());
        try {
            var replicaId = startVm();
            lab.awaitEcho(1);
            var bootId = lab.bootId(1);
            var fillerFile = directory.resolve("ballast");
            fillFileSystem(fillerFile);
            var writes = CompletableFuture.runAsync(this::writeInGuest, Thread::startVirtualThread);

            await().atMost(TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(
                                            lab.hypervisor()
                                                    .replicas()
                                                    .guestProblem(replicaId)
                                                    .map(GuestProblem::description)
                                                    .orElse(""))
                                    .contains("'data'", directory + " is full"));
            assertThat(writes).isNotDone();

            Files.delete(fillerFile);
            await().atMost(TIMEOUT).until(writes::isDone);
            writes.join();
            await().atMost(TIMEOUT)
                    .until(() -> lab.hypervisor().replicas().guestProblem(replicaId).isEmpty());
            assertThat(lab.bootId(1)).isEqualTo(bootId);
            assertThat(lab.events).isEmpty();
            awaitResult(
                    lab.hypervisor()
                            .replicas()
                            .stop(replicaId.vm(), replicaId.epoch(), StopMode.KILL));
        } finally {
            run("umount", "--lazy", directory.toString());
        }
    }

    private static void run(String... command) {
        assertThat(Tool.run(TIMEOUT, List.of(command)).isSuccess())
                .as(String.join(" ", command))
                .isTrue();
    }

    private static void fillFileSystem(Path fillerFile) throws IOException {
        try (var out = Files.newOutputStream(fillerFile)) {
            while (true) {
                out.write(new byte[4096]);
            }
        } catch (IOException e) {
            assertThat(e).hasMessageContaining("No space");
        }
    }

    /**
     * Makes the guest write more data than its disk file has allocated. The guest writes every
     * request that it receives on port 8 to its disk.
     */
    private void writeInGuest() {
        try {
            for (var i = 0; i < 60; i++) {
                lab.sendToGuest(1, 8, "x".repeat(15_000), TIMEOUT);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
