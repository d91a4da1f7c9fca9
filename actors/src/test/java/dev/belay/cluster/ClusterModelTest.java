package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.DesiredState;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class ClusterModelTest {
    private static final Duration DISARM_DURATION = Duration.ofMinutes(5);

    private static final class InMemoryFeed implements JournalFeed {
        private final List<Entry> entries = new CopyOnWriteArrayList<>();
        private volatile Runnable listener = () -> {};

        private volatile int maxPageSize = Integer.MAX_VALUE;

        void append(Object event) {
            append("cluster|cluster", event);
        }

        void append(String persistenceId, Object event) {
            long offset = entries.size() + 1L;
            entries.add(new Entry(offset, persistenceId, offset, event));
            listener.run();
        }

        @Override
        public CompletionStage<List<Entry>> read(long from, int max) {
            return CompletableFuture.completedFuture(
                    entries.stream()
                            .filter(entry -> entry.offset() >= from)
                            .limit(maxPageSize)
                            .toList());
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
            return entries.size();
        }

        @Override
        public Runnable addAppendListener(Runnable newListener) {
            listener = newListener;
            return () -> {};
        }
    }

    /**
     * Returns an event that suspends automatic failover. {@code DisarmCountdown} must ignore the
     * event's timestamp, which is two days ahead.
     */
    private static ClusterEvent disarmedEvent(long disarmNumber) {
        var at = Instant.now().plus(Duration.ofDays(2));
        return new ClusterEvent.FailoverDisarmed(
                at, disarmNumber, new DisarmPeriod(at, DISARM_DURATION, "ada", "new switch"));
    }

    private static VmSpec spec(VmName name) {
        return VmSpec.of(name, 256).withPriority(0);
    }

    private static VmEvent createdEvent(VmName name, DesiredState desired) {
        return new VmEvent.VmCreated(Instant.now(), spec(name), desired);
    }

    @Test
    void activeVmsExcludesStoppedVms() {
        var feed = new InMemoryFeed();
        var web = new VmName("web");
        var stoppedVm = new VmName("old");
        feed.append("vm|web", createdEvent(web, DesiredState.RUNNING));
        feed.append("vm|old", createdEvent(stoppedVm, DesiredState.STOPPED));
        try (var model = new ClusterModel(feed, new DisarmCountdown())) {
            model.start();
            await().atMost(Duration.ofSeconds(60)).until(() -> model.lastSequenceNr("vm|old") == 2);

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> model.vms().keySet().equals(Set.of(web, stoppedVm)));
            assertThat(model.activeVms()).containsOnlyKeys(web);
            assertThat(model.view().memoryClaims())
                    .singleElement()
                    .satisfies(claim -> assertThat(claim.vm()).isEqualTo(web));
        }
    }

    /** The journal returns short pages when events are large. */
    @Test
    void keepsReadingAfterShortPage() {
        var feed = new InMemoryFeed();
        feed.maxPageSize = 1;
        for (int vm = 1; vm <= 5; vm++) {
            feed.append("vm|vm-" + vm, createdEvent(new VmName("vm-" + vm), DesiredState.STOPPED));
        }
        try (var model = new ClusterModel(feed, new DisarmCountdown())) {
            assertThat(model.hasReadUpTo(1)).isFalse();
            model.start();

            await().atMost(Duration.ofSeconds(60)).until(() -> model.hasReadUpTo(5));

            assertThat(model.vms()).hasSize(5);
            assertThat(model.hasReadUpTo(6)).isFalse();
        }
    }

    @Test
    void reusesViewInstanceUntilContentChanges() {
        var feed = new InMemoryFeed();
        try (var model = new ClusterModel(feed, new DisarmCountdown())) {
            model.start();
            var initialView = model.view();
            var stoppedVm = new VmName("old");
            feed.append("vm|old", createdEvent(stoppedVm, DesiredState.STOPPED));
            await().atMost(Duration.ofSeconds(60)).until(() -> model.vms().containsKey(stoppedVm));
            assertThat(model.view()).isSameAs(initialView);

            feed.append("vm|web", createdEvent(new VmName("web"), DesiredState.RUNNING));

            await().atMost(Duration.ofSeconds(60)).until(() -> model.view() != initialView);
        }
    }

    @Test
    void disarmCountdownStartsOnLiveEventButNotOnReplay() {
        var feed = new InMemoryFeed();
        var countdown = new DisarmCountdown();
        feed.append(disarmedEvent(1));
        try (var model = new ClusterModel(feed, countdown)) {
            model.start();
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> model.lastSequenceNr("cluster|cluster") == 1);
            await().atMost(Duration.ofSeconds(60)).until(() -> model.cluster().disarmCount() == 1);
            assertThat(countdown.remainingTime(1)).isEmpty();

            var onlyAlpha = Set.of(new ServerName("alpha"));
            model.updateReachability(onlyAlpha, onlyAlpha);
            feed.append(disarmedEvent(2));

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> countdown.remainingTime(2).isPresent());
            assertThat(countdown.remainingTime(2).orElseThrow())
                    .isBetween(DISARM_DURATION.minusMinutes(1), DISARM_DURATION);
        }
    }
}
