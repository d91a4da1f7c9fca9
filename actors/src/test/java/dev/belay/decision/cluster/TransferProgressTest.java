package dev.belay.decision.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;

class TransferProgressTest {
    @Test
    void copyThatFallsBehindPromisesNoSize() {
        assertThat(new TransferProgress(700L << 20, 0, Optional.empty(), 0, true).messageSuffix())
                .contains("700 MiB", "not keeping up")
                .doesNotContain("This step");
    }

    @Test
    void throttleIsReportedOnlyWhileItApplies() {
        assertThat(new TransferProgress(1, 2, Optional.empty(), 89, false).messageSuffix())
                .endsWith(" The guest is slowed down by 89%.");
        assertThat(TransferProgress.of(1, 2).messageSuffix()).doesNotContain("slowed");
    }
}
