package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.FreeSpace;
import dev.belay.qemu.guest.GuestCrashDetector;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The ring does not say why a write failed, so the free space decides what is reported. */
class RingWriteErrorTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir private Path directory;

    private final List<ReplicaEvent> events = new CopyOnWriteArrayList<>();
    private volatile FreeSpace freeSpace = FreeSpace.UNKNOWN;
    private volatile boolean isRunning = true;
    private GuestEventHandler handler;

    @BeforeEach
    void createHandler() throws IOException {
        var vm = new VmName("web");
        var id = new ReplicaId(vm, new Epoch(1), new ServerName("alpha"), new Incarnation(1));
        var manifest = Manifest.starting(id, VmSpec.of(vm, 64), List.of(), List.of());
        handler =
                new GuestEventHandler(
                        () -> manifest,
                        new GuestCrashDetector(directory.resolve("serial.log"), System::nanoTime),
                        () -> null,
                        () -> {},
                        () -> {},
                        _ -> Optional.of(directory.resolve("data.raw")),
                        () -> isRunning,
                        () -> true,
                        () -> freeSpace,
                        events::add);
        handler.onGuestStarting();
    }

    @AfterEach
    void endGuest() {
        isRunning = false;
    }

    private void failWrite(FreeSpace answer) {
        freeSpace = answer;
        handler.onEvent(
                "BLOCK_IO_ERROR",
                QmpClient.arguments()
                        .put("node-name", "vd0")
                        .put("operation", "write")
                        .put("action", "stop"));
    }

    private void awaitProblem(String text) {
        await().atMost(TIMEOUT)
                .untilAsserted(() -> assertThat(handler.problem().orElse("")).contains(text));
    }

    @Test
    void silentFileSystemIsCalledFullOnlyOnceItSaysSo() {
        failWrite(FreeSpace.UNKNOWN);
        awaitProblem(directory + " did not report its free space");

        failWrite(FreeSpace.EXHAUSTED);
        awaitProblem(directory + " is full");
        assertThat(events).isEmpty();
    }

    @Test
    void diskWithFreeSpaceHasFailed() {
        failWrite(FreeSpace.NOT_THE_CAUSE);

        await().atMost(TIMEOUT).until(() -> !events.isEmpty());
        assertThat(events).singleElement().isInstanceOf(ReplicaEvent.DiskFailed.class);
    }
}
