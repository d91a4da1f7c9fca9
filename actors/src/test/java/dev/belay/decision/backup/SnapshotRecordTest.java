package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class SnapshotRecordTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private final SnapshotRecord first = attempt("1");
    private final SnapshotRecord second = attempt("2");

    private static SnapshotRecord attempt(String id) {
        return new SnapshotRecord(id, "vm", "pre", Instant.EPOCH, ALPHA, "", "");
    }

    @Test
    void aNameIsTakenUntilItsSnapshotFails() {
        assertThat(second.appliedTo(List.of(first))).containsExactly(first);
        assertThat(second.failedWith("taken").appliedTo(List.of(first))).containsExactly(first);
        assertThat(second.appliedTo(List.of(first.failedWith("full")))).containsExactly(second);
    }

    @Test
    void aSuccessWinsOverAPresumedFailureInEitherOrder() {
        var saved = first.savedIn(ALPHA, "/s/web-1");
        var lost = first.failedWith("unreachable");

        assertThat(saved.appliedTo(lost.appliedTo(List.of(first)))).containsExactly(saved);
        assertThat(lost.appliedTo(saved.appliedTo(List.of(first)))).containsExactly(saved);
    }
}
