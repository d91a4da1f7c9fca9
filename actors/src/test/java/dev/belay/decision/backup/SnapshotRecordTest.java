package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class SnapshotRecordTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private final SnapshotRecord firstAttempt = snapshotAttempt("1");
    private final SnapshotRecord secondAttempt = snapshotAttempt("2");

    private static SnapshotRecord snapshotAttempt(String id) {
        return new SnapshotRecord(id, "vm", "pre", Instant.EPOCH, ALPHA, "", "");
    }

    @Test
    void nameCanBeReusedOnlyAfterSnapshotFails() {
        assertThat(secondAttempt.mergeInto(List.of(firstAttempt))).containsExactly(firstAttempt);
        assertThat(secondAttempt.asFailed("taken").mergeInto(List.of(firstAttempt)))
                .containsExactly(firstAttempt);
        assertThat(secondAttempt.mergeInto(List.of(firstAttempt.asFailed("full"))))
                .containsExactly(secondAttempt);
    }

    /**
     * A snapshot is presumed to have failed when its server is unreachable, but the server may have
     * saved it anyway.
     */
    @Test
    void successOverridesPresumedFailureInEitherOrder() {
        var saved = firstAttempt.asSaved(ALPHA, "/s/web-1");
        var presumedFailed = firstAttempt.asFailed("unreachable");

        assertThat(saved.mergeInto(presumedFailed.mergeInto(List.of(firstAttempt))))
                .containsExactly(saved);
        assertThat(presumedFailed.mergeInto(saved.mergeInto(List.of(firstAttempt))))
                .containsExactly(saved);
    }
}
