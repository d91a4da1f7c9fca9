package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class StartupProgressTest {
    private final AtomicLong appliedOffset = new AtomicLong(3);
    private volatile CompletionStage<Long> latestOffset =
            CompletableFuture.failedStage(new IllegalStateException("no leader"));

    private volatile boolean hasLeader;
    private volatile OptionalLong ownOffset = OptionalLong.empty();

    private StartupProgress createProgress() {
        return new StartupProgress(
                () -> latestOffset,
                () -> hasLeader,
                () -> ownOffset,
                offset -> appliedOffset.get() >= offset);
    }

    @Test
    void withoutQuorumTrustsOwnLogOnlyOnceItIsReadAndUntilLeaderAppears() {
        try (var progress = createProgress()) {
            ownOffset = OptionalLong.of(3);
            assertThat(progress.isCatchingUp()).as("before the quorum was asked").isTrue();
            progress.start(() -> false);
            await().atMost(Duration.ofSeconds(60)).until(() -> !progress.isCatchingUp());

            ownOffset = OptionalLong.empty();
            assertThat(progress.isCatchingUp()).as("while the store is rebuilt").isTrue();
            ownOffset = OptionalLong.of(4);
            assertThat(progress.isCatchingUp()).as("while events are replayed").isTrue();
            appliedOffset.set(4);
            hasLeader = true;
            assertThat(progress.isCatchingUp()).as("once newer events may arrive").isTrue();
            assertThat(progress.isCaughtUp()).isFalse();
        }
    }

    @Test
    void trustsOwnLogIfQuorumIsLostHalfway() {
        var reads = new AtomicLong();
        try (var progress =
                new StartupProgress(
                        () ->
                                reads.getAndIncrement() == 0
                                        ? CompletableFuture.completedStage(7L)
                                        : latestOffset,
                        () -> false,
                        () -> OptionalLong.of(3),
                        offset -> offset <= 3)) {
            progress.start(() -> true);

            await().atMost(Duration.ofSeconds(60)).until(() -> !progress.isCatchingUp());
            assertThat(progress.isCaughtUp()).isFalse();
        }
    }

    @Test
    void becomesReadyAfterCatchingUpWithClusterLog() {
        try (var progress = createProgress()) {
            progress.start(() -> true);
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
        try (var progress = createProgress()) {
            assertThat(progress.notReadyReason().orElseThrow()).contains("not a member");
        }
    }
}
