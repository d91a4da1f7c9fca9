package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PeerResumeGraceTest {
    /** Otherwise the first server to get its lease back would drop its mirrors on the others. */
    @Test
    void firstGrantAfterRestartCountsOnlyAfterDelay(@TempDir Path dir) throws IOException {
        var qemu = new ProcessBuilder("sleep", "1000").start();
        try {
            var watchdogs = new RunningReplicaFixture(dir).createReplica(qemu.pid()).watchdogs();
            long start = System.nanoTime();

            watchdogs.onLeaseGranted(Long.MAX_VALUE, Duration.ZERO, () -> {});

            await().atMost(Duration.ofMinutes(1))
                    .until(() -> watchdogs.wasLeaseGrantedSince(start));
            assertThat(Duration.ofNanos(System.nanoTime() - start))
                    .isGreaterThanOrEqualTo(Duration.ofSeconds(2));
        } finally {
            qemu.destroyForcibly();
        }
    }
}
