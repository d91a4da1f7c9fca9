package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class HandlerGroupTest {
    private final HandlerGroup group = new HandlerGroup();
    private final CompletableFuture<Boolean> signal = new CompletableFuture<>();

    @Test
    void rejectsRequestsAtLimitAndFreesSlotsOfFailedHandlers() {
        var waitingHandlers =
                Stream.generate(() -> group.submit(() -> HandlerGroup.await(signal)))
                        .limit(HandlerGroup.MAX_CONCURRENT)
                        .toList();

        var rejection = catchThrowable(group.submit(() -> true)::join);
        assertThat(ExceptionMapper.toProblem(rejection, "test").code())
                .isEqualTo(Problem.Code.TOO_MANY_REQUESTS);
        assertThat(new HandlerGroup().submit(() -> true).join()).isTrue();

        signal.completeExceptionally(new IllegalStateException("failed"));
        waitingHandlers.forEach(
                handler -> assertThatThrownBy(handler::join).hasRootCauseMessage("failed"));
        assertThat(group.submit(() -> Thread.currentThread().isVirtual()).join()).isTrue();
    }

    @Test
    void busyHandlersDoNotStarveOtherVirtualThreads() {
        assumeTrue(Runtime.getRuntime().availableProcessors() > 1);
        var isDone = new AtomicBoolean();
        try {
            for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
                var _ =
                        new HandlerGroup()
                                .submit(() -> {
                                    signal.complete(true);
                                    while (!isDone.get()) {
                                        Thread.onSpinWait();
                                    }
                                    return true;
                                });
            }
            signal.join();
            assertThat(CompletableFuture.runAsync(() -> {}, Thread::startVirtualThread))
                    .succeedsWithin(Duration.ofSeconds(20));
        } finally {
            isDone.set(true);
        }
    }

    @Test
    void handlerThatBlocksWithoutUsingAwaitDoesNotStallOthers() {
        assertThat(
                        HandlerGroup.mapInParallel(
                                List.of(1, 2),
                                item -> item == 1 ? signal.join() : signal.complete(true)))
                .containsExactly(true, true);
    }

    @Test
    void mapInParallelThrowsFirstFailureInListOrder() {
        assertThatThrownBy(() ->
                        HandlerGroup.mapInParallel(
                                List.of(1, 2),
                                item -> {
                                    var _ =
                                            item == 1
                                                    ? HandlerGroup.await(signal)
                                                    : signal.complete(true);
                                    throw new IllegalStateException("item " + item);
                                }))
                .hasMessage("item 1");
    }

    @Test
    void timeoutLeavesTheAwaitedStageRunning() {
        assertThatThrownBy(() -> HandlerGroup.await(signal, Duration.ZERO))
                .hasCauseInstanceOf(TimeoutException.class);
        assertThat(signal).isNotDone();
    }
}
