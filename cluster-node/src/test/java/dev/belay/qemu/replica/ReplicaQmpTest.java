package dev.belay.qemu.replica;

import static dev.belay.qemu.replica.RunningReplicaFixture.qmpScript;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.qmp.ScriptedQmpServer;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReplicaQmpTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void mirrorReopensClosedStorageConnection(@TempDir Path dir) throws IOException {
        var fixture = new RunningReplicaFixture(dir);
        var socket = fixture.files().qmpSocket(Role.STORAGE);
        var script = qmpScript("{\"silence\":true}");
        var daemon = new ProcessBuilder("sleep", "1000").start();
        var mirror = fixture.createReplica(daemon.pid());
        try {
            var manifest = mirror.manifest();
            mirror.saveManifest(manifest.withStorage(manifest.qemu().orElseThrow()).withoutQemu());
            try (var _ = new ScriptedQmpServer(socket, script)) {
                mirror.connections().connectStorage(TIMEOUT);
            }
            Files.delete(socket);

            try (var _ = new ScriptedQmpServer(socket, script)) {
                mirror.storageQmp().close();
                await().atMost(TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> mirror.storageQmp().isOpen());
            }
            assertThat(fixture.events()).isEmpty();
        } finally {
            mirror.connections().detach();
            daemon.destroyForcibly();
        }
    }
}
