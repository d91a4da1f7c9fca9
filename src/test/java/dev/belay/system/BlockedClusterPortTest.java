package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A node whose beacons arrive, but whose actors cannot be reached, gives up what it coordinates
 * (safety rule 17).
 */
@Tag("failover")
class BlockedClusterPortTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("port");

    @Test
    void blockedWitnessIsDownedAndTheGuestKeepsRunning() throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var guest = cluster.createVm("web", TestVm.Disk.MIRRORED);
        long epoch = cluster.epoch("web");
        // A member is new, and gets more time, until it has answered a routine check.
        await().during(Duration.ofSeconds(15))
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.epoch("web") == epoch);

        runNft(
                "add table inet port; add chain inet port c { type filter hook input priority 0; }; add rule inet port c tcp dport 7355 drop; add rule inet port c tcp sport 7355 drop");

        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        Files.readString(lab.logFile("alpha"))
                                .concat(Files.readString(lab.logFile("bravo")))
                                .contains("downing pekko"));
        assertThat(lab.processStartCount("witness"))
                .as("the witness has not given up by itself yet")
                .isOne();
        runNft("delete table inet port");
        lab.awaitReady(ClusterDriver.TIMEOUT);

        cluster.awaitReachable(guest);
        assertThat(cluster.epoch("web")).isEqualTo(epoch);
        assertThat(lab.processStartCount("alpha")).isOne();
        assertThat(lab.processStartCount("bravo")).isOne();
    }

    private static void runNft(String rules) throws IOException {
        Script.run("ip", "netns", "exec", LAB.lab().namespace("witness"), "nft", rules);
    }
}
