package dev.belay.persistence.raft;

import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.jspecify.annotations.Nullable;

/**
 * Lets a voter acknowledge entries only as Raft means it: they are on its disk, and it has not
 * turned to a newer leader before they were in its log.
 *
 * <p>Ratis (3.3.0) by itself keeps to neither. It takes entries that are in its log's memory for
 * stored when a leader sends them again, after a broken connection or because there is a new one;
 * they may still be on their way to the disk. And between the look at a leader's term and the
 * append it may vote for another leader, which lacks the entries. A majority that counts such a
 * voter is none.
 */
final class StoredAppends {
    private static final Duration PAUSE = Duration.ofMillis(1);

    /** What a voter knows, and has on its disk. */
    interface Voter {
        /** The newest entry on the disk. */
        long flushed();

        /** Whether it is in this term, and would be after a restart. */
        boolean isIn(long term) throws IOException;
    }

    /** An append as Ratis does it. */
    interface Append {
        CompletableFuture<AppendEntriesReplyProto> begin() throws IOException;
    }

    private final Voter voter;
    private final Executor threads = Executors.newVirtualThreadPerTaskExecutor();

    /**
     * Held from before an append until it is in the log: else one of an old leader could come late
     * and take out what a new one stored meanwhile.
     */
    private final ReentrantLock beginning = new ReentrantLock();

    /** Done when all appends that began so far are stored, or failed. Guarded by beginning. */
    private CompletableFuture<?> earlier = CompletableFuture.completedFuture(true);

    private final Set<CompletableFuture<AppendEntriesReplyProto>> unanswered =
            ConcurrentHashMap.newKeySet();

    StoredAppends(Voter voter) {
        this.voter = voter;
    }

    /**
     * Waits until all that came before are in the log. The answer comes when they are on the disk,
     * too, however long that takes: a leader counts a late one. It is a failure when there is a
     * newer leader then.
     *
     * @param term the leader's
     */
    CompletableFuture<AppendEntriesReplyProto> append(long term, Append append) throws IOException {
        var answer = new CompletableFuture<AppendEntriesReplyProto>();
        unanswered.add(answer);
        answer.whenComplete((_, _) -> unanswered.remove(answer));
        beginning.lock();
        try {
            var before = earlier;
            var stored = append.begin();
            earlier = CompletableFuture.allOf(before, stored).handle((_, _) -> true);
            stored.thenCombine(before, (reply, _) -> reply)
                    .thenApplyAsync(reply -> kept(term, reply), threads)
                    .whenComplete((reply, failure) -> {
                        if (failure != null) {
                            answer.completeExceptionally(failure);
                        } else {
                            answer.complete(reply);
                        }
                    });
        } catch (IOException | RuntimeException e) {
            answer.completeExceptionally(e);
            throw e;
        } finally {
            beginning.unlock();
        }
        return answer;
    }

    /** Something that must not happen between the beginning of an append and its end in the log. */
    interface Step {
        @Nullable Object take() throws Throwable;
    }

    @Nullable Object between(Step step) throws Throwable {
        beginning.lock();
        try {
            return step.take();
        } finally {
            beginning.unlock();
        }
    }

    /**
     * A snapshot took the place of the log. Ratis forgets what was to be written then, and with it
     * whoever waits for that. To be called in such a {@link #between step}.
     */
    void forget() {
        earlier = CompletableFuture.completedFuture(true);
        var why = new IOException("The log was replaced by a snapshot");
        unanswered.forEach(answer -> answer.completeExceptionally(why));
    }

    private AppendEntriesReplyProto kept(long term, AppendEntriesReplyProto reply) {
        try {
            if (reply.getResult() == AppendResult.SUCCESS) {
                awaitFlush(term, reply.getMatchIndex());
                check(term);
            }
            return reply;
        } catch (IOException e) {
            throw new CompletionException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CompletionException(e);
        }
    }

    /**
     * Mostly it is done. But after entries were taken out Ratis calls others stored that are not
     * yet, and a voter that led until now may hear of some that it is just writing on its own.
     * Ratis tells nobody that it flushed.
     */
    private void awaitFlush(long term, long index) throws IOException, InterruptedException {
        while (voter.flushed() < index) {
            check(term);
            Thread.sleep(PAUSE);
        }
    }

    private void check(long term) throws IOException {
        if (!voter.isIn(term)) {
            throw new IOException(
                    "This voter has moved past term %d, or could not persist that term"
                            .formatted(term));
        }
    }
}
