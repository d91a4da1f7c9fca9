package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.JournalFeed;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class StartupRetryingFeedTest {
    private static final class ScriptedFeed implements JournalFeed {
        private final Queue<CompletionStage<List<Entry>>> responses = new ArrayDeque<>();

        void enqueueFailure() {
            responses.add(CompletableFuture.failedStage(new IllegalStateException("not open")));
        }

        void enqueueSuccess() {
            responses.add(CompletableFuture.completedStage(List.of()));
        }

        @Override
        public CompletionStage<List<Entry>> read(long fromOffset, int maxEntries) {
            return responses.remove();
        }

        @Override
        public Optional<Checkpoint> loadCheckpoint(String projection, long minOffset) {
            return Optional.empty();
        }

        @Override
        public ArchivePage readArchive(long from, Optional<Instant> since, long trimmedTo) {
            throw new UnsupportedOperationException();
        }

        @Override
        public long newestOffset() {
            return 0;
        }

        @Override
        public Runnable addAppendListener(Runnable listener) {
            return () -> {};
        }
    }

    @Test
    void retriesReadsOnlyUntilFirstSuccess() throws Exception {
        var delegate = new ScriptedFeed();
        delegate.enqueueFailure();
        delegate.enqueueFailure();
        delegate.enqueueSuccess();
        delegate.enqueueFailure();
        var feed = new StartupRetryingFeed(delegate, Duration.ofMillis(1));

        assertThat(feed.read(1, 9).toCompletableFuture().get(20, TimeUnit.SECONDS)).isEmpty();
        assertThat(feed.read(1, 9).toCompletableFuture())
                .failsWithin(Duration.ofSeconds(20))
                .withThrowableThat()
                .withMessageContaining("not open");
    }
}
