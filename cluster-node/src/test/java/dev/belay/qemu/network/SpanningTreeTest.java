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

    /** The STP state is 0 for off, 1 for the kernel's STP and 2 for a user-space daemon. */
    private Duration timeUntilForwarding(int stpState, int delayCentiseconds) throws IOException {
        Files.writeString(bridgeSysfsDir.resolve("stp_state"), stpState + "\n");
        Files.writeString(bridgeSysfsDir.resolve("forward_delay"), delayCentiseconds + "\n");
        return SpanningTree.timeUntilForwarding(bridgeSysfsDir);
    }

    @Test
    void delayCoversListeningAndLearningPhases() throws IOException {
        assertThat(timeUntilForwarding(1, 1500)).isEqualTo(Duration.ofSeconds(30));
        assertThat(timeUntilForwarding(2, 200)).isEqualTo(Duration.ofSeconds(4));
    }

    @Test
    void forwardsAtOnceIfStpIsOffOrForwardDelayIsZero() throws IOException {
        assertThat(timeUntilForwarding(0, 1500)).isZero();
        assertThat(timeUntilForwarding(1, 0)).isZero();
    }

    @Test
    void delayIsZeroForNonBridgeDevice() {
        assertThat(SpanningTree.timeUntilForwarding(bridgeSysfsDir)).isZero();
    }
}
