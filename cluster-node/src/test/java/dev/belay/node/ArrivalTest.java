package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ArrivalTest {
    private final AtomicLong read = new AtomicLong(3);
    private volatile CompletionStage<Long> newest =
            CompletableFuture.failedStage(new IllegalStateException("no leader"));

    @Test
    void aNodeHasArrivedWhenItKnowsWhatAMajorityKnew() {
        try (var arrival = new Arrival(() -> true, () -> newest, offset -> read.get() >= offset)) {
            arrival.start();
            assertThat(arrival.missing().orElseThrow()).contains("catching up");

            newest = CompletableFuture.completedStage(7L);
            read.set(6);
            assertThat(arrival.knowsAll()).isFalse();

            read.set(7);
            await().atMost(Duration.ofSeconds(60)).until(arrival::knowsAll);
            assertThat(arrival.missing()).isEmpty();
        }
    }

    @Test
    void oneThatIsNoMemberSaysThatFirst() {
        try (var arrival = new Arrival(() -> false, () -> newest, _ -> true)) {
            assertThat(arrival.missing().orElseThrow()).contains("not a member");
        }
    }
}
