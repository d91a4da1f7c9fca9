package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpanningTreeTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    Path bridgeSysfsDir;

    private Duration forwardingDelay(int stpState, int delayCentiseconds) throws IOException {
        Files.writeString(bridgeSysfsDir.resolve("stp_state"), stpState + "\n");
        Files.writeString(bridgeSysfsDir.resolve("forward_delay"), delayCentiseconds + "\n");
        return SpanningTree.timeUntilForwarding(bridgeSysfsDir);
    }

    @Test
    void delayCoversListeningAndLearningPhases() throws IOException {
        assertThat(forwardingDelay(1, 1500)).isEqualTo(Duration.ofSeconds(30));
        assertThat(forwardingDelay(2, 200)).isEqualTo(Duration.ofSeconds(4));
    }

    @Test
    void delayIsZeroWithoutStpOrForwardDelay() throws IOException {
        assertThat(forwardingDelay(0, 1500)).isZero();
        assertThat(forwardingDelay(1, 0)).isZero();
    }

    @Test
    void delayIsZeroForNonBridgeDevice() {
        assertThat(SpanningTree.timeUntilForwarding(bridgeSysfsDir)).isZero();
    }
}
