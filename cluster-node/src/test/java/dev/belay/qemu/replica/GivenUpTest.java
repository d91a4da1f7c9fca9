package dev.belay.qemu.replica;

import static dev.belay.qemu.replica.FoundReplica.asked;
import static dev.belay.qemu.replica.FoundReplica.dialogue;
import static dev.belay.qemu.replica.FoundReplica.is;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput.Cause;
import dev.belay.qemu.BareQemu;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.ScriptedQmpServer;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A guest that QEMU cannot run on. Only KVM gets that far while a guest runs: what QEMU says then
 * is played here, by a process that does nothing else.
 */
@Timeout(300)
class GivenUpTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final String STOP = "{\"received\":{\"event\":\"STOP\"}}";

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private FoundReplica found;

    @SuppressWarnings("NullAway.Init")
    private Process idle;

    @BeforeEach
    void begin() throws IOException {
        found = new FoundReplica(dir);
        idle = new ProcessBuilder("sleep", "1000").start();
    }

    @AfterEach
    void end() {
        idle.destroyForcibly();
    }

    @Test
    void isEndedAsIfItsQemuHadFailed() throws Exception {
        // First it stands still as it was told to.
        var script =
                dialogue(
                        asked(2),
                        is("running", 2),
                        STOP,
                        asked(3),
                        is("paused", 3),
                        "{\"received\":{\"event\":\"RESUME\"}}",
                        STOP,
                        asked(4),
                        is("internal-error", 4));
        try (var server = new ScriptedQmpServer(found.files().qmp(Role.QEMU), script)) {
            var replica = found.replica(idle.pid());
            replica.connections().adopt(PATIENCE);
            assertThat(server.played()).succeedsWithin(PATIENCE);
            assertEnded(replica, idle.toHandle());
        }
    }

    /** It gets there as the target of a migration, from a state that says so. */
    @Test
    @Tag("failover")
    void isEndedByANewProcessOfTheNode() throws Exception {
        var state = dir.resolve("state");
        try (var before = new BareQemu(dir, "-S")) {
            before.qmp().run("migrate", QmpClient.arguments().put("uri", "file:" + state));
            Awaitility.await()
                    .atMost(PATIENCE)
                    .until(() -> before.qmp().migration().equals("completed"));
        }
        toInternalError(state);
        var monitor = "unix:" + found.files().qmp(Role.QEMU) + ",server=on,wait=off";
        try (var qemu = new BareQemu(dir, "-qmp", monitor, "-incoming", "file:" + state)) {
            Awaitility.await()
                    .atMost(PATIENCE)
                    .until(() -> qemu.qmp().status().equals("internal-error"));
            var replica = found.replica(qemu.process().pid());
            replica.connections().adopt(PATIENCE);
            assertEnded(replica, qemu.process());
        }
    }

    /** After the section's name, its instance and its version come length and text. */
    private static void toInternalError(Path state) throws IOException {
        var bytes = Files.readAllBytes(state);
        var section = "globalstate";
        var at =
                new String(bytes, StandardCharsets.ISO_8859_1).indexOf(section)
                        + section.length()
                        + 2 * Integer.BYTES;
        var name = "internal-error\0".getBytes(StandardCharsets.US_ASCII);
        ByteBuffer.wrap(bytes).position(at).putInt(name.length).put(name);
        Files.write(state, bytes);
    }

    private void assertEnded(Replica replica, ProcessHandle qemu) throws InterruptedException {
        assertThat(found.events().poll(PATIENCE.toSeconds(), TimeUnit.SECONDS))
                .isInstanceOfSatisfying(
                        ReplicaEvent.Ended.class,
                        ended -> {
                            assertThat(ended.cause()).isEqualTo(Cause.DIED);
                            assertThat(ended.detail()).contains("internal error");
                        });
        assertThat(qemu.onExit()).succeedsWithin(PATIENCE);
        assertThat(replica.awaitEnd(PATIENCE)).isTrue();
    }
}
