package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A rack that powers up is a crowd of slow nodes. */
@Tag("join")
class SlowStartTest {
    /** Has the priority of a node, and ends with this JVM. */
    private static final String BUSY_LOOP =
            "echo -15 >/proc/self/autogroup; while kill -0 $PPID; do :; done";

    @Test
    void sixNodesBesideABusyLoopFormOneClusterWithoutRestarting() throws IOException {
        var load =
                new ProcessBuilder("setsid", "nice", "-n", "-15", "bash", "-c", BUSY_LOOP).start();
        try (var lab =
                Lab.up(
                        LabOptions.of("slowstart", 6, 0)
                                .withStartupTimeout(Duration.ofMinutes(10))
                                .boundToThisProcess())) {
            assertThat(load.isAlive()).isTrue();
            for (var node : lab.nodes()) {
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(() ->
                                Files.readString(lab.logFile(node)).contains("joined the cluster"));
                assertThat(lab.processStartCount(node)).as("starts of " + node).isOne();
                assertThat(Files.readString(lab.logFile(node)))
                        .contains("joined the cluster, generation 1")
                        .doesNotContain("generation 2", "SBR took decision");
            }
        } finally {
            load.destroyForcibly();
        }
    }
}
