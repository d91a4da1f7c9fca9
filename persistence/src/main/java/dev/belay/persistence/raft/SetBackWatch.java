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
final class SetBackWatch {
    private static final Logger LOG = LoggerFactory.getLogger(SetBackWatch.class);

    /** How often the voter grows older: each voter stores that. */
    static final Duration STEP = Duration.ofSeconds(30);

    private static final Duration PAUSE = Duration.ofMillis(100);

    /**
     * By how much a voter that begins anew is older than an answer says. Somebody who is away may
     * remember some steps more than those who answer.
     */
    private static final long LEAP = 1000;

    private final RaftCaller caller;
    private final VoterAges ages;
    private final String voter;
    private final boolean isNew;
    private final boolean isChanging;
    private final Runnable onSetBack;
    private final Set<RaftPeerId> told = ConcurrentHashMap.newKeySet();
    private final Set<RaftPeerId> answered = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> enough = new CompletableFuture<>();
    private volatile boolean isSetBack;

    /**
     * @param isNew whether the voter begins with an empty folder, and may: then it takes the age
     *     that others remember
     * @param isChanging whether voters come and go
     * @param onSetBack called when somebody remembers the voter to be older than it is; it may be
     *     called again
     */
    SetBackWatch(
            RaftCaller caller,
            VoterAges ages,
            String voter,
            boolean isNew,
            boolean isChanging,
            Runnable onSetBack) {
        this.caller = caller;
        this.ages = ages;
        this.voter = voter;
        this.isNew = isNew;
        this.isChanging = isChanging;
        this.onSetBack = onSetBack;
    }

    /**
     * Asks the others. When enough of them have answered, the voter grows older for as long as the
     * caller lives. Until then it does not: else one that was set back would pass what the others
     * remember while it waits for them.
     *
     * @return completes when enough have answered, and none remembers the voter to be older
     */
    CompletableFuture<Void> start() {
        tellNewOnes();
        lookWhetherEnough();
        return enough.thenRun(this::growOlder);
    }

    /** Where voters come and go, there may be some that were not told yet. */
    private void tellNewOnes() {
        caller.otherVoters().stream().filter(told::add).forEach(this::tellUntilAnswered);
    }

    private void growOlder() {
        if (isSetBack) {
            return;
        }
        caller.later(STEP, this::growOlder);
        try {
            ages.note(voter, ages.of(voter) + 1);
            // Who has not answered since the start is still being told.
            for (var other : caller.otherVoters()) {
                if (answered.contains(other)) {
                    tell(other, ages.of(voter));
                }
            }
            tellNewOnes();
        } catch (IOException e) {
            LOG.warn("Cannot save this voter's age counter; retrying", e);
        }
    }

    private void tellUntilAnswered(RaftPeerId other) {
        if (isSetBack) {
            return;
        }
        try {
            long age = ages.of(voter);
            var _ =
                    tell(other, age)
                            .whenComplete((_, failure) -> {
                                if (failure != null) {
                                    caller.later(PAUSE, () -> tellUntilAnswered(other));
                                } else if (isOlderThan(age)) {
                                    tellUntilAnswered(other);
                                }
                            });
        } catch (IOException e) {
            enough.completeExceptionally(e);
        }
    }

    /** Whether this voter grew older since it told that age; the others have to know at once. */
    private boolean isOlderThan(long age) {
        try {
            return ages.of(voter) > age;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Where voters come and go, who is asked first says who they are: that may have changed. */
    private CompletableFuture<Void> tell(RaftPeerId other, long age) {
        return (isChanging
                        ? caller.learnFrom(other)
                        : CompletableFuture.<Void>completedFuture(null))
                .thenCompose(_ -> caller.rememberedAge(other, voter, age))
                .thenAccept(remembered -> answered(other, remembered));
    }

    private void answered(RaftPeerId other, long remembered) {
        try {
            // The age by now: answers to two messages may overtake each other.
            long age = ages.of(voter);
            if (remembered > age && !isNew) {
                LOG.error(
                        "Rollback detected: {} last saw this voter's age counter at {}, but the value on disk is {}",
                        other,
                        remembered,
                        age);
                isSetBack = true;
                onSetBack.run();
                return;
            }
            if (remembered > age) {
                ages.note(voter, remembered + LEAP);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read or save this voter's age counter", e);
        }
        answered.add(other);
        tellNewOnes();
        lookWhetherEnough();
    }

    private void lookWhetherEnough() {
        if (!isSetBack && caller.isMajorityWithThisOne(answered)) {
            enough.complete(null);
        }
    }
}
