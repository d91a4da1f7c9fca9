package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class StartupProgressTest {
    private final AtomicLong appliedOffset = new AtomicLong(3);
    private volatile CompletionStage<Long> latestOffset =
            CompletableFuture.failedStage(new IllegalStateException("no leader"));

    @Test
    void becomesReadyAfterCatchingUpWithClusterLog() {
        try (var progress =
                new StartupProgress(
                        () -> true, () -> latestOffset, offset -> appliedOffset.get() >= offset)) {
            progress.start();
            assertThat(progress.notReadyReason().orElseThrow()).contains("catching up");

            latestOffset = CompletableFuture.completedStage(7L);
            appliedOffset.set(6);
            assertThat(progress.isCaughtUp()).isFalse();

            appliedOffset.set(7);
            await().atMost(Duration.ofSeconds(60)).until(progress::isCaughtUp);
            assertThat(progress.notReadyReason()).isEmpty();
        }
    }

    @Test
    void reportsMissingClusterMembershipBeforeOtherReasons() {
        try (var progress = new StartupProgress(() -> false, () -> latestOffset, _ -> true)) {
            assertThat(progress.notReadyReason().orElseThrow()).contains("not a member");
        }
    }
}
