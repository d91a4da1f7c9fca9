package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class SnapshotRecordTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private final SnapshotRecord firstAttempt = attempt("1");
    private final SnapshotRecord secondAttempt = attempt("2");

    private static SnapshotRecord attempt(String id) {
        return new SnapshotRecord(id, "vm", "pre", Instant.EPOCH, ALPHA, "", "");
    }

    @Test
    void nameCanBeReusedOnlyAfterSnapshotFails() {
        assertThat(secondAttempt.appliedTo(List.of(firstAttempt))).containsExactly(firstAttempt);
        assertThat(secondAttempt.failedWith("taken").appliedTo(List.of(firstAttempt)))
                .containsExactly(firstAttempt);
        assertThat(secondAttempt.appliedTo(List.of(firstAttempt.failedWith("full"))))
                .containsExactly(secondAttempt);
    }

    @Test
    void successOverridesPresumedFailureInEitherOrder() {
        var saved = firstAttempt.savedIn(ALPHA, "/s/web-1");
        var presumedFailed = firstAttempt.failedWith("unreachable");

        assertThat(saved.appliedTo(presumedFailed.appliedTo(List.of(firstAttempt))))
                .containsExactly(saved);
        assertThat(presumedFailed.appliedTo(saved.appliedTo(List.of(firstAttempt))))
                .containsExactly(saved);
    }
}
