package dev.belay.qemu.replica;

import static dev.belay.qemu.replica.RunningReplicaFixture.qmpScript;
import static dev.belay.qemu.replica.RunningReplicaFixture.statusQuery;
import static dev.belay.qemu.replica.RunningReplicaFixture.statusReply;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.qemu.qmp.ScriptedQmpServer;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * While a VM has a second replica on another server, the two form a pair, and a {@link
 * PairListener} handles the VM's disk errors. An error that occurs while the pair shuts down must
 * not be lost. The test VM uses ("borrows") the other server's disks.
 */
@Timeout(300)
class DiskErrorDuringPairShutdownTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void reportsEarlierDiskErrorOnceReplicaHasLeftPair() throws Exception {
        var fixture = new RunningReplicaFixture(dir);
        var script =
                qmpScript(
                        statusQuery(2),
                        statusReply("running", 2),
                        """
                        {"received":{"event":"BLOCK_IO_ERROR","data":{"qom-path":"/machine/peripheral/vblk0/virtio-backend","operation":"write","action":"stop","reason":"Input/output error"}}}\
                        """,
                        "{\"received\":{\"event\":\"STOP\"}}",
                        statusQuery(3),
                        statusReply("io-error", 3),
                        statusQuery(4),
                        statusReply("io-error", 4),
                        "{\"silence\":true}");
        var dummyProcess = new ProcessBuilder("sleep", "1000").start();
        try (var _ = new ScriptedQmpServer(fixture.files().qmpSocket(Role.QEMU), script)) {
            var replica = fixture.createReplica(dummyProcess.pid());
            var listener = new ClosingPairListener();
            replica.setPairRole(
                    new PairRole.DiskBorrower(
                            new ReplicaId(
                                    new VmName("web"),
                                    new Epoch(8),
                                    new ServerName("bravo"),
                                    new Incarnation(1))),
                    listener);
            replica.connections().reattach(TIMEOUT);
            assertThat(listener.ioErrorReceived.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .isTrue();

            replica.setPairRole(new PairRole.Alone(), null);

            assertThat(fixture.events().poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .isInstanceOf(ReplicaEvent.DiskFailed.class);
        } finally {
            dummyProcess.destroyForcibly();
        }
    }

    /**
     * Reports every I/O error as handled but does nothing, as the real listener does while it shuts
     * down.
     */
    private static final class ClosingPairListener implements PairListener {
        private final CountDownLatch ioErrorReceived = new CountDownLatch(1);

        @Override
        public void onEvent(String name, JsonNode data) {}

        @Override
        public boolean tryHandleIoError() {
            ioErrorReceived.countDown();
            return true;
        }

        @Override
        public boolean tryHandleMissedIoError() {
            return true;
        }

        @Override
        public boolean isInLockstep() {
            return false;
        }

        @Override
        public boolean isPrimary() {
            return true;
        }

        @Override
        public boolean isBorrowingMirrorDisks() {
            return false;
        }

        @Override
        public boolean canResumeGuest() {
            return false;
        }

        @Override
        public void awaitClosed() {}
    }
}
