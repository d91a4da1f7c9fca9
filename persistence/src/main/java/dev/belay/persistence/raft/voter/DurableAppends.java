package dev.belay.persistence.raft.voter;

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
 * Enforces two Raft rules before a voter acknowledges entries. Ratis 3.3.0 guarantees neither, and
 * breaking either rule can lose a committed entry.
 *
 * <p>First, the entries must be on the voter's disk. After a reconnect or a leader change, a leader
 * can resend entries that the voter has only in memory. Ratis acknowledges those entries without
 * waiting for a flush.
 *
 * <p>Second, the voter must still be in the leader's term when it appends the entries. Ratis checks
 * the term and appends in two separate steps. In between, the voter can vote for a new leader that
 * lacks the entries.
 */
final class DurableAppends {
    private static final Duration FLUSH_POLL_INTERVAL = Duration.ofMillis(1);

    interface Voter {
        /** Returns the index of the last entry on disk. */
        long flushedIndex();

        /** Returns whether the given term is the voter's current term and has been persisted. */
        boolean isInTerm(long term) throws IOException;
    }

    /** The underlying Ratis append. */
    interface Append {
        CompletableFuture<AppendEntriesReplyProto> begin() throws IOException;
    }

    private final Voter voter;
    private final Executor executor = Executors.newVirtualThreadPerTaskExecutor();

    /**
     * Held from the start of an append until it is in the log. Otherwise a delayed append from an
     * old leader could truncate entries of the new leader.
     */
    private final ReentrantLock appendLock = new ReentrantLock();

    /**
     * Completes when all appends started so far are stored or have failed. Guarded by {@link
     * #appendLock}.
     */
    private CompletableFuture<?> allAppendsDone = CompletableFuture.completedFuture(true);

    private final Set<CompletableFuture<AppendEntriesReplyProto>> pendingReplies =
            ConcurrentHashMap.newKeySet();

    DurableAppends(Voter voter) {
        this.voter = voter;
    }

    /**
     * Starts an append, blocking until all earlier appends are in the log. The result completes
     * once this append and all earlier appends are on disk, or fails if the term has changed by
     * then. There is no timeout, because the leader accepts late replies.
     *
     * @param term the leader's term
     */
    CompletableFuture<AppendEntriesReplyProto> append(long term, Append append) throws IOException {
        var durableReply = new CompletableFuture<AppendEntriesReplyProto>();
        pendingReplies.add(durableReply);
        durableReply.whenComplete((_, _) -> pendingReplies.remove(durableReply));
        appendLock.lock();
        try {
            var previousAppends = allAppendsDone;
            var ratisReply = append.begin();
            allAppendsDone =
                    CompletableFuture.allOf(previousAppends, ratisReply).handle((_, _) -> true);
            ratisReply
                    .thenCombine(previousAppends, (reply, _) -> reply)
                    .thenApplyAsync(reply -> awaitDurable(term, reply), executor)
                    .whenComplete((reply, failure) -> {
                        if (failure != null) {
                            durableReply.completeExceptionally(failure);
                        } else {
                            durableReply.complete(reply);
                        }
                    });
        } catch (IOException | RuntimeException e) {
            durableReply.completeExceptionally(e);
            throw e;
        } finally {
            appendLock.unlock();
        }
        return durableReply;
    }

    interface ExclusiveAction {
        @Nullable Object run() throws Throwable;
    }

    @Nullable Object runBetweenAppends(ExclusiveAction action) throws Throwable {
        appendLock.lock();
        try {
            return action.run();
        } finally {
            appendLock.unlock();
        }
    }

    /**
     * Fails all pending appends after a snapshot has replaced the log, because Ratis drops its
     * queued writes without completing them. Call this inside {@link #runBetweenAppends}.
     */
    void failPending() {
        allAppendsDone = CompletableFuture.completedFuture(true);
        var cause = new IOException("The log was replaced by a snapshot");
        pendingReplies.forEach(reply -> reply.completeExceptionally(cause));
    }

    private AppendEntriesReplyProto awaitDurable(long term, AppendEntriesReplyProto reply) {
        try {
            if (reply.getResult() == AppendResult.SUCCESS) {
                awaitFlush(term, reply.getMatchIndex());
                requireCurrentTerm(term);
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
     * Polls until the index is flushed, because Ratis has no flush notification. Usually the index
     * is already flushed. However, Ratis reports unflushed entries as stored after a truncation,
     * and a former leader may receive entries that it is still writing to disk.
     */
    private void awaitFlush(long term, long index) throws IOException, InterruptedException {
        while (voter.flushedIndex() < index) {
            requireCurrentTerm(term);
            Thread.sleep(FLUSH_POLL_INTERVAL);
        }
    }

    private void requireCurrentTerm(long term) throws IOException {
        if (!voter.isInTerm(term)) {
            throw new IOException(
                    "This voter has moved past term %d, or could not persist that term"
                            .formatted(term));
        }
    }
}
