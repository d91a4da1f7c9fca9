package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.protocol.RaftPeerId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that this Raft voter's directory was rolled back, for example to a backup or a machine
 * snapshot. The log then looks intact but lacks entries that the voter has acknowledged. Those
 * entries would be lost if the voter helped to elect a leader that also lacks them.
 *
 * <p>Each voter periodically increments its freshness counter, and the other voters record the
 * value. After a rollback, the counter is lower than the recorded values. A voter that restarts
 * with an existing log joins Raft only after it has checked its counter with a majority, itself
 * included. This wait is acceptable because Raft needs a majority anyway.
 *
 * <p>A short rollback goes undetected if no responding voter has recorded a higher value than the
 * restored counter.
 */
final class VoterRollbackDetector {
    private static final Logger LOG = LoggerFactory.getLogger(VoterRollbackDetector.class);

    /** This interval is long because each increment costs a disk write on every voter. */
    static final Duration COUNTER_INCREMENT_INTERVAL = Duration.ofSeconds(30);

    private static final Duration RETRY_DELAY = Duration.ofMillis(100);

    /**
     * A voter with an empty directory takes its counter from the other voters' records, and adds
     * this margin. An unreachable voter may have recorded a slightly higher value. Without the
     * margin, that value would later look like a rollback.
     */
    private static final long NEW_VOTER_COUNTER_MARGIN = 1000;

    private final JournalClient client;
    private final FreshnessCounters counters;
    private final String localVoterId;
    private final boolean startedEmpty;
    private final boolean hasDynamicVoters;
    private final Runnable onRollback;
    private final Set<RaftPeerId> contactedVoters = ConcurrentHashMap.newKeySet();
    private final Set<RaftPeerId> respondingVoters = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> checkPassed = new CompletableFuture<>();
    private volatile boolean isRolledBack;

    /**
     * Creates a detector.
     *
     * @param startedEmpty whether the voter has legitimately started with an empty log. It then
     *     takes its counter from the other voters' records.
     * @param onRollback called, possibly more than once, when a rollback is detected
     */
    VoterRollbackDetector(
            JournalClient client,
            FreshnessCounters counters,
            String localVoterId,
            boolean startedEmpty,
            boolean hasDynamicVoters,
            Runnable onRollback) {
        this.client = client;
        this.counters = counters;
        this.localVoterId = localVoterId;
        this.startedEmpty = startedEmpty;
        this.hasDynamicVoters = hasDynamicVoters;
        this.onRollback = onRollback;
    }

    /**
     * Starts the rollback check. After the check passes, the counter is incremented periodically
     * until the client closes. The increments must not begin earlier, because a rolled-back counter
     * could then catch up with the recorded value before the responses arrive.
     *
     * @return a future that completes when a majority has responded and no rollback was detected
     */
    CompletableFuture<Void> start() {
        contactNewVoters();
        completeIfMajority();
        return checkPassed.thenRun(this::incrementAndReportCounter);
    }

    /**
     * Contacts the voters that have not been contacted yet. This must be called repeatedly, because
     * dynamic membership can add voters at any time.
     */
    private void contactNewVoters() {
        client.otherVoters().stream()
                .filter(contactedVoters::add)
                .forEach(this::sendCounterWithRetry);
    }

    private void incrementAndReportCounter() {
        if (isRolledBack) {
            return;
        }
        client.schedule(COUNTER_INCREMENT_INTERVAL, this::incrementAndReportCounter);
        try {
            counters.advanceTo(localVoterId, counters.get(localVoterId) + 1);
            // Skip voters that have never responded, because sendCounterWithRetry keeps contacting
            // them.
            for (var peer : client.otherVoters()) {
                if (respondingVoters.contains(peer)) {
                    sendCounter(peer, counters.get(localVoterId));
                }
            }
            contactNewVoters();
        } catch (IOException e) {
            LOG.warn("Cannot save this voter's freshness counter; retrying", e);
        }
    }

    private void sendCounterWithRetry(RaftPeerId peer) {
        if (isRolledBack) {
            return;
        }
        try {
            long counter = counters.get(localVoterId);
            var _ =
                    sendCounter(peer, counter)
                            .whenComplete((_, failure) -> {
                                if (failure != null) {
                                    client.schedule(RETRY_DELAY, () -> sendCounterWithRetry(peer));
                                } else if (hasCounterIncreasedSince(counter)) {
                                    sendCounterWithRetry(peer);
                                }
                            });
        } catch (IOException e) {
            checkPassed.completeExceptionally(e);
        }
    }

    private boolean hasCounterIncreasedSince(long sentCounter) {
        try {
            return counters.get(localVoterId) > sentCounter;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Sends the counter. With dynamic membership, first fetches the peer's voter configuration,
     * which may be newer.
     */
    private CompletableFuture<Void> sendCounter(RaftPeerId peer, long counter) {
        return (hasDynamicVoters
                        ? client.fetchConfiguration(peer)
                        : CompletableFuture.<Void>completedFuture(null))
                .thenCompose(_ -> client.exchangeFreshnessCounter(peer, localVoterId, counter))
                .thenAccept(recordedCounter -> onResponse(peer, recordedCounter));
    }

    private void onResponse(RaftPeerId peer, long recordedCounter) {
        try {
            // Compare with the current counter rather than the value that was sent, because
            // responses can arrive out of order.
            long counter = counters.get(localVoterId);
            if (recordedCounter > counter && !startedEmpty) {
                LOG.error(
                        "Rollback detected: {} last saw this voter's freshness counter at {}, but the value on disk is {}",
                        peer,
                        recordedCounter,
                        counter);
                isRolledBack = true;
                onRollback.run();
                return;
            }
            if (recordedCounter > counter) {
                counters.advanceTo(localVoterId, recordedCounter + NEW_VOTER_COUNTER_MARGIN);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read or save this voter's freshness counter", e);
        }
        respondingVoters.add(peer);
        contactNewVoters();
        completeIfMajority();
    }

    private void completeIfMajority() {
        if (!isRolledBack && client.isMajorityWithSelf(respondingVoters)) {
            checkPassed.complete(null);
        }
    }
}
