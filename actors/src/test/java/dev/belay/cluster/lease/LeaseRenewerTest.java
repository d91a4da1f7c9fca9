package dev.belay.cluster.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class LeaseRenewerTest {
    private static final Incarnation INCARNATION = new Incarnation(3);

    private final AtomicInteger requestCount = new AtomicInteger();
    private final CopyOnWriteArrayList<Incarnation> fencedIncarnations =
            new CopyOnWriteArrayList<>();
    private final CopyOnWriteArrayList<Long> grantedDeadlines = new CopyOnWriteArrayList<>();
    private volatile CompletionStage<Verdict> cannedReply = new CompletableFuture<>();

    private LeaseRenewer startRenewer(Duration interval) {
        var renewer =
                new LeaseRenewer(
                        new ServerName("alpha"),
                        (_, _) -> {
                            requestCount.incrementAndGet();
                            return cannedReply;
                        },
                        System::nanoTime,
                        Duration.ofSeconds(3),
                        interval,
                        (_, deadline) -> grantedDeadlines.add(deadline));
        renewer.setFencedListener(fencedIncarnations::add);
        renewer.setIncarnation(INCARNATION);
        renewer.start();
        return renewer;
    }

    @Test
    void hangingRequestsDoNotBlockFurtherRenewals() {
        try (var renewer = startRenewer(Duration.ofMillis(20))) {
            await().atMost(Duration.ofSeconds(60)).until(() -> requestCount.get() > 8);
            assertThat(renewer.hasValidLease()).isFalse();
            cannedReply = CompletableFuture.completedFuture(Verdict.GRANTED);
            await().atMost(Duration.ofSeconds(60)).until(renewer::hasValidLease);
        }
    }

    /**
     * The cluster suspects a failure but has not fenced the server. The server must retry without
     * waiting for the renewal interval.
     */
    @Test
    void suspectServerIsNotTreatedAsFenced() {
        cannedReply = CompletableFuture.completedFuture(Verdict.SUSPECTED);
        try (var renewer = startRenewer(Duration.ofMinutes(5))) {
            await().atMost(Duration.ofSeconds(60)).until(() -> requestCount.get() > 2);
            assertThat(renewer.heldIncarnation()).isEqualTo(INCARNATION);
            assertThat(fencedIncarnations).isEmpty();
            assertThat(grantedDeadlines).isEmpty();
            cannedReply = CompletableFuture.completedFuture(Verdict.GRANTED);
            await().atMost(Duration.ofSeconds(60)).until(() -> !grantedDeadlines.isEmpty());
        }
    }

    @Test
    void requestRateStaysBoundedWhileServerIsSuspect() {
        cannedReply = CompletableFuture.completedFuture(Verdict.SUSPECTED);
        long startNanos = System.nanoTime();
        try (var renewer = startRenewer(Duration.ofMillis(50))) {
            await().atMost(Duration.ofSeconds(60)).until(() -> requestCount.get() > 40);
            int requests = requestCount.get();
            long elapsedMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
            assertThat((long) requests)
                    .as(
                            "requests in %d ms, renewing every 50 ms and retrying every 100 ms",
                            elapsedMillis)
                    .isLessThanOrEqualTo(elapsedMillis / 50 + elapsedMillis / 100 + 4);
            assertThat(renewer.heldIncarnation()).isEqualTo(INCARNATION);
        }
    }

    @Test
    void awaitGrantBlocksUntilNextGrant() {
        cannedReply = CompletableFuture.completedFuture(Verdict.GRANTED);
        try (var renewer = startRenewer(Duration.ofMillis(20))) {
            await().atMost(Duration.ofSeconds(60)).until(renewer::hasValidLease);
            int grantsBefore;
            synchronized (renewer) { // Blocks until any grant in progress is done.
                grantsBefore = grantedDeadlines.size();
            }
            renewer.awaitGrant(Duration.ofMinutes(1));
            assertThat(grantedDeadlines).hasSizeGreaterThan(grantsBefore);
        }
    }
}
