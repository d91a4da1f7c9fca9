package dev.belay.qemu.migration;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class CopyConvergenceTest {
    private static final long LINK_RATE = 100_000_000;
    private static final long MEMORY = 10 * LINK_RATE;

    private long sent;
    private int pass;

    /** Sends a pass at the link's speed, with one sample per second. */
    private void sendPass(CopyConvergence convergence, long bytes, int throttle) {
        pass++;
        for (long pending = bytes; pending > 0; pending -= LINK_RATE) {
            convergence.record(
                    new CopyConvergence.Sample(
                            Duration.ofSeconds(sent / LINK_RATE),
                            pass,
                            sent,
                            sent,
                            pending,
                            throttle));
            sent += LINK_RATE;
        }
    }

    @Test
    void remainingBytesIncludeThePassesToCome() {
        var convergence = new CopyConvergence(MEMORY, 99);
        convergence.onWriteRateMeasured(3 * LINK_RATE);
        sendPass(convergence, MEMORY, 0);

        assertThat(convergence.remainingBytes().orElseThrow()).isBetween(2 * MEMORY, 3 * MEMORY);
        assertThat(convergence.forecast().orElseThrow().describeRates())
                .isEqualTo("the guest writes 300 MB/s of memory, and the link carries 100 MB/s");
    }

    @Test
    void givesUpAfterFourFullPassesAtTheHighestThrottle() {
        var convergence = new CopyConvergence(MEMORY, 0);
        for (int i = 0; i < 4; i++) {
            sendPass(convergence, MEMORY, 0);
            assertThat(convergence.isHopeless()).isFalse();
        }
        sendPass(convergence, MEMORY, 0);

        assertThat(convergence.isHopeless()).isTrue();
        assertThat(convergence.remainingBytes()).isEmpty();
    }

    @Test
    void goesOnWhileTheThrottleCanStillRise() {
        var convergence = new CopyConvergence(MEMORY, 99);
        for (int i = 0; i < 6; i++) {
            sendPass(convergence, MEMORY, 80);
        }

        assertThat(convergence.isHopeless()).isFalse();
        assertThat(convergence.throttleIncrement()).isEqualTo(99);
    }

    @Test
    void pagesOfAPassThatIsNotCountedYetDoNotInflateTheEstimate() {
        var convergence = new CopyConvergence(MEMORY, 99);
        convergence.onWriteRateMeasured(3 * LINK_RATE);
        sendPass(convergence, MEMORY, 0);
        sendPass(convergence, MEMORY, 0);
        var before = convergence.remainingBytes();

        convergence.record(
                new CopyConvergence.Sample(
                        Duration.ofSeconds(sent / LINK_RATE), pass, sent, sent, MEMORY, 0));

        assertThat(convergence.remainingBytes()).isEqualTo(before);
    }
}
