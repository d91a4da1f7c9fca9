package dev.belay.persistence.raft;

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
 * Notices when this voter's folder was set back: restored from a copy, or with its whole machine
 * from a snapshot. Its log looks whole then, but lacks what the voter acknowledged since. With its
 * vote somebody could be elected who lacks that, too, and it would be lost.
 *
 * <p>The voter grows older while it takes part, and tells the others its age ({@link VoterAges}).
 * After a start it has no say before so many of them have answered that they and it are a majority;
 * without them nothing can be decided anyway. What it cannot notice is a copy that is newer than
 * the last time when those who answer heard from it.
 */
final class VoterRollbackDetector {
    private static final Logger LOG = LoggerFactory.getLogger(VoterRollbackDetector.class);

    /** How often the voter grows older: each voter stores that. */
    static final Duration AGE_INCREMENT_INTERVAL = Duration.ofSeconds(30);

    private static final Duration RETRY_DELAY = Duration.ofMillis(100);

    /**
     * By how much a voter that begins anew is older than an answer says. Somebody who is away may
     * remember some steps more than those who answer.
     */
    private static final long NEW_VOTER_AGE_MARGIN = 1000;

    private final JournalClient client;
    private final VoterAges ages;
    private final String localVoterId;
    private final boolean isNew;
    private final boolean hasDynamicVoters;
    private final Runnable onRollback;
    private final Set<RaftPeerId> contactedVoters = ConcurrentHashMap.newKeySet();
    private final Set<RaftPeerId> respondedVoters = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> verified = new CompletableFuture<>();
    private volatile boolean isRolledBack;

    /**
     * @param isNew whether the voter begins with an empty folder, and may: then it takes the age
     *     that others remember
     * @param hasDynamicVoters whether voters come and go
     * @param onRollback called when somebody remembers the voter to be older than it is; it may be
     *     called again
     */
    VoterRollbackDetector(
            JournalClient client,
            VoterAges ages,
            String localVoterId,
            boolean isNew,
            boolean hasDynamicVoters,
            Runnable onRollback) {
        this.client = client;
        this.ages = ages;
        this.localVoterId = localVoterId;
        this.isNew = isNew;
        this.hasDynamicVoters = hasDynamicVoters;
        this.onRollback = onRollback;
    }

    /**
     * Asks the others. When enough of them have answered, the voter grows older for as long as the
     * caller lives. Until then it does not: else one that was set back would pass what the others
     * remember while it waits for them.
     *
     * @return completes when enough have answered, and none remembers the voter to be older
     */
    CompletableFuture<Void> start() {
        contactNewVoters();
        completeIfMajority();
        return verified.thenRun(this::incrementAge);
    }

    /** Where voters come and go, there may be some that were not told yet. */
    private void contactNewVoters() {
        client.otherVoters().stream().filter(contactedVoters::add).forEach(this::sendAgeWithRetry);
    }

    private void incrementAge() {
        if (isRolledBack) {
            return;
        }
        client.schedule(AGE_INCREMENT_INTERVAL, this::incrementAge);
        try {
            ages.advanceTo(localVoterId, ages.get(localVoterId) + 1);
            // Who has not answered since the start is still being told.
            for (var peer : client.otherVoters()) {
                if (respondedVoters.contains(peer)) {
                    sendAge(peer, ages.get(localVoterId));
                }
            }
            contactNewVoters();
        } catch (IOException e) {
            LOG.warn("Cannot save this voter's age counter; retrying", e);
        }
    }

    private void sendAgeWithRetry(RaftPeerId peer) {
        if (isRolledBack) {
            return;
        }
        try {
            long age = ages.get(localVoterId);
            var _ =
                    sendAge(peer, age)
                            .whenComplete((_, failure) -> {
                                if (failure != null) {
                                    client.schedule(RETRY_DELAY, () -> sendAgeWithRetry(peer));
                                } else if (hasAgeIncreasedSince(age)) {
                                    sendAgeWithRetry(peer);
                                }
                            });
        } catch (IOException e) {
            verified.completeExceptionally(e);
        }
    }

    /** Whether this voter grew older since it told that age; the others have to know at once. */
    private boolean hasAgeIncreasedSince(long sentAge) {
        try {
            return ages.get(localVoterId) > sentAge;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Where voters come and go, who is asked first says who they are: that may have changed. */
    private CompletableFuture<Void> sendAge(RaftPeerId peer, long age) {
        return (hasDynamicVoters
                        ? client.fetchConfiguration(peer)
                        : CompletableFuture.<Void>completedFuture(null))
                .thenCompose(_ -> client.exchangeAge(peer, localVoterId, age))
                .thenAccept(recordedAge -> onResponse(peer, recordedAge));
    }

    private void onResponse(RaftPeerId peer, long recordedAge) {
        try {
            // The age by now: answers to two messages may overtake each other.
            long age = ages.get(localVoterId);
            if (recordedAge > age && !isNew) {
                LOG.error(
                        "Rollback detected: {} last saw this voter's age counter at {}, but the value on disk is {}",
                        peer,
                        recordedAge,
                        age);
                isRolledBack = true;
                onRollback.run();
                return;
            }
            if (recordedAge > age) {
                ages.advanceTo(localVoterId, recordedAge + NEW_VOTER_AGE_MARGIN);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read or save this voter's age counter", e);
        }
        respondedVoters.add(peer);
        contactNewVoters();
        completeIfMajority();
    }

    private void completeIfMajority() {
        if (!isRolledBack && client.isMajorityWithSelf(respondedVoters)) {
            verified.complete(null);
        }
    }
}
