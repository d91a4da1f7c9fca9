package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JournalDiskLatencyTest {
    @Test
    void doesNotWarnAboutFastDisk() {
        assertThat(
                        JournalDiskLatency.slowDiskWarning(
                                Path.of("/j"), JournalDiskLatency.MAX_FSYNC_LATENCY))
                .isEmpty();
    }

    @Test
    void slowDiskWarningIncludesLatencyAndAdvice() {
        assertThat(JournalDiskLatency.slowDiskWarning(Path.of("/j"), Duration.ofMillis(51)))
                .hasValueSatisfying(warning ->
                        assertThat(warning)
                                .contains("/j", "51 ms", "20 ms", "belay.node.data-dir"));
    }

    @Test
    void measurementLeavesNoFiles(@TempDir Path directory) {
        JournalDiskLatency.warnIfSlow(directory);
        assertThat(directory).isEmptyDirectory();
    }
}
