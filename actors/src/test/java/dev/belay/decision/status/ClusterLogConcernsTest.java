package dev.belay.decision.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ClusterLogConcernsTest {
    private static Optional<Concern> concernAt(long logMiB, long freeMiB) {
        return ClusterLogConcerns.lowSpace(
                new ServerName("alpha"),
                "/journal",
                new LogSize(1, logMiB << 20, 0, freeMiB << 20));
    }

    @Test
    void warnsWhileSecondCopyOfLogStillFits() {
        assertThat(concernAt(4, 516)).isEmpty();
        assertThat(concernAt(4, 515)).get().matches(Concern::needsAttention);
        assertThat(concernAt(6000, 6500)).isPresent();
    }
}
