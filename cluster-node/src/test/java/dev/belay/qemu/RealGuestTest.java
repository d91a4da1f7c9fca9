package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Cause;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.RunRight;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpTap;
import dev.belay.qemu.replica.ReplicaFiles;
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

/** What a real guest does by itself, and how it is asked to end. Needs root and BELAY_*. */
@Tag("guests")
@Timeout(900)
class RealGuestTest {
    private static final Duration SOON = Duration.ofSeconds(60);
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

    private RunRight start() {
        var right = lab.right("web", 1);
        get(lab.hypervisor().replicas().start(right, lab.spec("web", 1, List.of(DISK)), Past.NONE));
        return right;
    }

    private static ReplicaEvent poweredOff(RunRight right) {
        return new ReplicaEvent.Ended(right, Cause.POWERED_OFF, "the guest powered off");
    }

    /** It boots, and is deaf until it is up. */
    @Test
    void isAskedToShutDownUntilItHears() throws Exception {
        var right = start();

        assertThat(
                        get(
                                lab.hypervisor()
                                        .replicas()
                                        .stop(right.vm(), right.epoch(), StopMode.SHUTDOWN)))
                .as("killed")
                .isEmpty();
        assertThat(lab.nextEvent(SOON)).isEqualTo(poweredOff(right));
        assertThat(lab.events).isEmpty();
    }

    @Test
    void serverShutdownKillsGuestThatIgnoresPowerButtonAfter30Seconds() {
        var runRight = lab.right("web", 1);
        var withoutOs = lab.spec("web", 1, List.of(DISK)).withBoot(Optional.empty());
        var replicas = lab.hypervisor().replicas();
        get(replicas.start(runRight, withoutOs, Past.NONE));

        var killReason = get(replicas.stop(runRight.vm(), runRight.epoch(), StopMode.LEAVE));

        assertThat(killReason.orElseThrow())
                .matches("killed after 3\\d s: the guest did not shut down");
    }

    @Test
    void thatSwitchedItselfOffWhileNoNodeWatchedIsToldOfByTheNext() throws Exception {
        var right = start();
        lab.awaitEcho(1);
        lab.hypervisor().close();
        var files = ReplicaFiles.of(lab.settings.runDir(), right.vm(), right.epoch());
        var administrator =
                get(
                        QmpClient.connect(
                                files.qmp(ReplicaFiles.Role.QEMU),
                                SOON,
                                new Deaf(),
                                QmpTap.fromEnvironment("test")));
        get(administrator.execute("system_powerdown", SOON));
        await().atMost(SOON)
                .until(() ->
                        get(administrator.execute("query-status", SOON))
                                .path("status")
                                .asText()
                                .equals("shutdown"));
        administrator.close();

        lab.reopen();
        get(lab.hypervisor().replicas().adopt());

        assertThat(lab.nextEvent(SOON)).isEqualTo(poweredOff(right));
    }

    @Test
    void waitsForRoomOnItsDiskAndGoesOn() throws Exception {
        var folder = DiskFiles.overlays(lab.settings.disksDir());
        Files.createDirectories(folder);
        run("mount", "-t", "tmpfs", "-o", "size=32m", "belay-test", folder.toString());
        try {
            var right = start();
            lab.awaitEcho(1);
            var boot = lab.bootId(1);
            var ballast = folder.resolve("ballast");
            fill(ballast);
            var written = CompletableFuture.runAsync(this::write, Thread::startVirtualThread);

            await().atMost(SOON)
                    .untilAsserted(() ->
                            assertThat(lab.hypervisor().replicas().trouble(right).orElse(""))
                                    .contains("'data'", folder + " is full"));
            assertThat(written).isNotDone();

            Files.delete(ballast);
            await().atMost(SOON).until(written::isDone);
            written.join();
            await().atMost(SOON).until(() -> lab.hypervisor().replicas().trouble(right).isEmpty());
            assertThat(lab.bootId(1)).isEqualTo(boot);
            assertThat(lab.events).isEmpty();
            get(lab.hypervisor().replicas().stop(right.vm(), right.epoch(), StopMode.KILL));
        } finally {
            run("umount", "--lazy", folder.toString());
        }
    }

    private static void run(String... command) {
        assertThat(Tool.run(SOON, List.of(command)).ok()).as(String.join(" ", command)).isTrue();
    }

    private static final class Deaf implements QmpListener {
        @Override
        public void onEvent(String name, JsonNode data) {}

        @Override
        public void onClose(String why) {}
    }

    /** To the last block. */
    private static void fill(Path ballast) throws IOException {
        try (var out = Files.newOutputStream(ballast)) {
            while (true) {
                out.write(new byte[4096]);
            }
        } catch (IOException e) {
            assertThat(e).hasMessageContaining("No space");
        }
    }

    /** More than a file has in store for its guest. */
    private void write() {
        try {
            for (var k = 0; k < 60; k++) {
                lab.ask(1, 8, "x".repeat(15_000), SOON);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
