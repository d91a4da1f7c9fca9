package dev.belay.persistence.raft;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.protocol.RaftPeerId;
import org.jspecify.annotations.Nullable;

/**
 * One linearizable read. It asks all voters side by side and holds when one of them answered as the
 * leader of a term, and a majority, asked since the read began, knows of no newer term: then no
 * newer leader can have acknowledged anything before. Nothing rests on a clock or on a leader's
 * memory.
 *
 * <p>The majority is one of the voters that this leader has in Raft, and of the former ones, too,
 * while they change ({@link Electorate}). Voters from settings may be others: with them a leader
 * that was replaced and the voters that went with it would pass for a majority.
 *
 * <p>Why not Ratis' own: its leader asks a majority only once for each commit index. Between two
 * writes it answers from memory, also when it was paused or cut off and replaced meanwhile, and
 * would renew the lease of a fenced server (safety.md 8).
 */
final class QuorumRead {
    /** A voter that is asked and silent is asked again; one that had no good answer, sooner. */
    private static final Duration SILENT = Duration.ofMillis(500);

    private static final Duration PAUSE = Duration.ofMillis(30);

    private final RaftCaller caller;
    private final byte[] query;
    private final Duration timeout;
    private final CompletableFuture<RaftCaller.Word> result = new CompletableFuture<>();

    /** Guarded by this: what each voter said last, and how often it was asked. */
    private final Map<RaftPeerId, RaftCaller.Word> words = new HashMap<>();

    private final Map<RaftPeerId, Integer> asked = new HashMap<>();
    private @Nullable Throwable lastFailure;

    QuorumRead(RaftCaller caller, byte[] query, Duration timeout) {
        this.caller = caller;
        this.query = query;
        this.timeout = timeout;
    }

    CompletableFuture<byte[]> result() {
        return result.thenApply(RaftCaller.Word::answer);
    }

    /** Whom the leader that was confirmed had for voters. */
    CompletableFuture<Electorate> electorate() {
        return result.thenApply(RaftCaller.Word::electorate);
    }

    void start() {
        later(timeout, this::timeOut);
        caller.voters().forEach(voter -> caller.soon(() -> ask(voter)));
    }

    /**
     * Runs a task later, unless the answer is there before: reads are many, and each timer that
     * fires is work.
     */
    private void later(Duration delay, Runnable task) {
        if (!result.isDone()) {
            var timer = caller.later(delay, task);
            result.whenComplete((_, _) -> timer.cancel(false));
        }
    }

    private void timeOut() {
        var why =
                new TimeoutException("No leader confirmed by a quorum responded within " + timeout);
        synchronized (this) {
            if (lastFailure != null) {
                why.initCause(lastFailure);
            }
        }
        fail(why);
    }

    void fail(Throwable why) {
        result.completeExceptionally(why);
    }

    /** Somebody leads now, and is asked at once. */
    void leaderChanged(RaftPeerId leader) {
        caller.soon(() -> ask(leader));
    }

    private void ask(RaftPeerId voter) {
        if (result.isDone()) {
            return;
        }
        int number;
        synchronized (this) {
            number = asked.merge(voter, 1, Integer::sum);
        }
        later(SILENT, () -> again(voter, number));
        caller.word(voter, query)
                .whenComplete((word, failure) -> {
                    if (failure != null) {
                        failed(failure);
                    } else {
                        answered(voter, word);
                    }
                    later(PAUSE, () -> again(voter, number));
                });
    }

    /** Asks a voter again, unless somebody has done so already. */
    private void again(RaftPeerId voter, int number) {
        synchronized (this) {
            if (asked.getOrDefault(voter, 0) != number) {
                return;
            }
        }
        ask(voter);
    }

    private synchronized void failed(Throwable why) {
        lastFailure = why;
    }

    private void answered(RaftPeerId voter, RaftCaller.Word word) {
        Optional<RaftCaller.Word> leader;
        synchronized (this) {
            words.put(voter, word);
            leader = confirmed();
        }
        if (leader.isPresent()) {
            caller.quorumAnswered();
            result.complete(leader.get());
        } else if (word.ledTerm() > 0) {
            askNewOnes(word.electorate());
        }
    }

    /** Voters of whom this node did not know when the read began. */
    private void askNewOnes(Electorate electorate) {
        for (var id : electorate.all()) {
            var voter = RaftPeerId.valueOf(id);
            boolean isNew;
            synchronized (this) {
                isNew = !asked.containsKey(voter);
            }
            if (isNew) {
                caller.soon(() -> again(voter, 0));
            }
        }
    }

    private Optional<RaftCaller.Word> confirmed() {
        return words.values().stream()
                .filter(word -> word.ledTerm() > 0 && isNewest(word))
                .findFirst();
    }

    private boolean isNewest(RaftCaller.Word leaders) {
        return leaders.electorate()
                .isMajority(id -> {
                    var word = words.get(RaftPeerId.valueOf(id));
                    return word != null && word.term() <= leaders.ledTerm();
                });
    }
}
