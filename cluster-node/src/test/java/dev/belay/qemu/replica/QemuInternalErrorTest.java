package dev.belay.qemu.replica;

import static dev.belay.qemu.replica.RunningReplicaFixture.qmpScript;
import static dev.belay.qemu.replica.RunningReplicaFixture.statusQuery;
import static dev.belay.qemu.replica.RunningReplicaFixture.statusReply;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput.Cause;
import dev.belay.qemu.BareQemu;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.ScriptedQmpServer;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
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
 * Tests a QEMU in the {@code internal-error} state, from which the guest cannot resume. The tests
 * simulate that state, because it occurs only under KVM and the tests run without KVM.
 */
@Timeout(300)
class QemuInternalErrorTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final String STOP_EVENT = "{\"received\":{\"event\":\"STOP\"}}";

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private RunningReplicaFixture fixture;

    @SuppressWarnings("NullAway.Init")
    private Process dummyProcess;

    @BeforeEach
    void setUp() throws IOException {
        fixture = new RunningReplicaFixture(dir);
        dummyProcess = new ProcessBuilder("sleep", "1000").start();
    }

    @AfterEach
    void tearDown() {
        dummyProcess.destroyForcibly();
    }

    @Test
    void killsReplicaWhenQemuStopsWithInternalError() throws Exception {
        // The first STOP is a normal pause, which must not kill the replica.
        var script =
                qmpScript(
                        statusQuery(2),
                        statusReply("running", 2),
                        STOP_EVENT,
                        statusQuery(3),
                        statusReply("paused", 3),
                        "{\"received\":{\"event\":\"RESUME\"}}",
                        STOP_EVENT,
                        statusQuery(4),
                        statusReply("internal-error", 4));
        try (var qmpServer = new ScriptedQmpServer(fixture.files().qmpSocket(Role.QEMU), script)) {
            var replica = fixture.createReplica(dummyProcess.pid());
            replica.connections().reattach(TIMEOUT);
            assertThat(qmpServer.completion()).succeedsWithin(TIMEOUT);
            assertTerminated(replica, dummyProcess.toHandle());
        }
    }

    /**
     * Forces a real QEMU into {@code internal-error} by loading a migration stream whose run state
     * was patched.
     */
    @Test
    @Tag("failover")
    void reattachKillsReplicaInInternalErrorState() throws Exception {
        var stateFile = dir.resolve("state");
        try (var sourceQemu = new BareQemu(dir, "-S")) {
            sourceQemu.qmp().run("migrate", QmpClient.arguments().put("uri", "file:" + stateFile));
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> sourceQemu.qmp().migrationStatus().equals("completed"));
        }
        setRunStateToInternalError(stateFile);
        var qmpAddress = "unix:" + fixture.files().qmpSocket(Role.QEMU) + ",server=on,wait=off";
        try (var qemu = new BareQemu(dir, "-qmp", qmpAddress, "-incoming", "file:" + stateFile)) {
            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> qemu.qmp().runState().equals("internal-error"));
            var replica = fixture.createReplica(qemu.process().pid());
            replica.connections().reattach(TIMEOUT);
            assertTerminated(replica, qemu.process());
        }
    }

    /**
     * Patches the "globalstate" section, whose layout is: name, instance ID, version, run state
     * length, run state.
     */
    private static void setRunStateToInternalError(Path stateFile) throws IOException {
        var bytes = Files.readAllBytes(stateFile);
        var section = "globalstate";
        var offset =
                new String(bytes, StandardCharsets.ISO_8859_1).indexOf(section)
                        + section.length()
                        + 2 * Integer.BYTES;
        var runState = "internal-error\0".getBytes(StandardCharsets.US_ASCII);
        ByteBuffer.wrap(bytes).position(offset).putInt(runState.length).put(runState);
        Files.write(stateFile, bytes);
    }

    private void assertTerminated(Replica replica, ProcessHandle qemu) throws InterruptedException {
        assertThat(fixture.events().poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                .isInstanceOfSatisfying(
                        ReplicaEvent.Exited.class,
                        exited -> {
                            assertThat(exited.cause()).isEqualTo(Cause.DIED);
                            assertThat(exited.detail()).contains("internal error");
                        });
        assertThat(qemu.onExit()).succeedsWithin(TIMEOUT);
        assertThat(replica.awaitExit(TIMEOUT)).isTrue();
    }
}
