package dev.belay.qemu.replica;

import static dev.belay.qemu.replica.FoundReplica.asked;
import static dev.belay.qemu.replica.FoundReplica.dialogue;
import static dev.belay.qemu.replica.FoundReplica.is;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.qemu.qmp.ScriptedQmpServer;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Its disk fails after its pair has let it go on, and before the pair is over. */
@Timeout(300)
class PausedAsItsPairEndedTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void isToldWhenItIsAlone() throws Exception {
        var found = new FoundReplica(dir);
        var script =
                dialogue(
                        asked(2),
                        is("running", 2),
                        """
                        {"received":{"event":"BLOCK_IO_ERROR","data":{"qom-path":"/machine/peripheral/vblk0/virtio-backend","operation":"write","action":"stop","reason":"Input/output error"}}}\
                        """,
                        "{\"received\":{\"event\":\"STOP\"}}",
                        asked(3),
                        is("io-error", 3),
                        asked(4),
                        is("io-error", 4),
                        "{\"silence\":true}");
        var idle = new ProcessBuilder("sleep", "1000").start();
        try (var _ = new ScriptedQmpServer(found.files().qmp(Role.QEMU), script)) {
            var replica = found.replica(idle.pid());
            var ending = new Ending();
            replica.becomes(
                    new PairRole.Borrower(
                            new RunRight(
                                    new VmName("web"),
                                    new Epoch(8),
                                    new ServerName("bravo"),
                                    new Incarnation(1))),
                    ending);
            replica.connections().adopt(PATIENCE);
            assertThat(ending.heard.await(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();

            replica.becomes(new PairRole.Alone(), null);

            assertThat(found.events().poll(PATIENCE.toSeconds(), TimeUnit.SECONDS))
                    .isInstanceOf(ReplicaEvent.DiskFailed.class);
        } finally {
            idle.destroyForcibly();
        }
    }

    /** Takes whatever comes, and is about to be over. */
    private static final class Ending implements PairListener {
        private final CountDownLatch heard = new CountDownLatch(1);

        @Override
        public void onEvent(String name, JsonNode data) {}

        @Override
        public boolean takesIoError() {
            heard.countDown();
            return true;
        }

        @Override
        public boolean takesFoundIoError() {
            return true;
        }

        @Override
        public boolean isInLockstep() {
            return false;
        }

        @Override
        public boolean isHeard() {
            return true;
        }

        @Override
        public boolean isBorrowing() {
            return false;
        }

        @Override
        public boolean letsGoOn() {
            return false;
        }

        @Override
        public void awaitOver() {}
    }
}
