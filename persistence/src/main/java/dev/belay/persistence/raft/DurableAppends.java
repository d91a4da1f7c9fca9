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
final class DurableAppends {
    private static final Duration FLUSH_POLL_INTERVAL = Duration.ofMillis(1);

    /** What a voter knows, and has on its disk. */
    interface Voter {
        /** The newest entry on the disk. */
        long flushedIndex();

        /** Whether it is in this term, and would be after a restart. */
        boolean isInTerm(long term) throws IOException;
    }

    /** An append as Ratis does it. */
    interface Append {
        CompletableFuture<AppendEntriesReplyProto> begin() throws IOException;
    }

    private final Voter voter;
    private final Executor executor = Executors.newVirtualThreadPerTaskExecutor();

    /**
     * Held from before an append until it is in the log: else one of an old leader could come late
     * and take out what a new one stored meanwhile.
     */
    private final ReentrantLock appendLock = new ReentrantLock();

    /** Done when all appends that began so far are stored, or failed. Guarded by beginning. */
    private CompletableFuture<?> allAppendsDone = CompletableFuture.completedFuture(true);

    private final Set<CompletableFuture<AppendEntriesReplyProto>> pendingResponses =
            ConcurrentHashMap.newKeySet();

    DurableAppends(Voter voter) {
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
        var response = new CompletableFuture<AppendEntriesReplyProto>();
        pendingResponses.add(response);
        response.whenComplete((_, _) -> pendingResponses.remove(response));
        appendLock.lock();
        try {
            var previousAppends = allAppendsDone;
            var ratisReply = append.begin();
            allAppendsDone = CompletableFuture.allOf(previousAppends, ratisReply).handle((_, _) -> true);
            ratisReply.thenCombine(previousAppends, (reply, _) -> reply)
                    .thenApplyAsync(reply -> awaitDurable(term, reply), executor)
                    .whenComplete((reply, failure) -> {
                        if (failure != null) {
                            response.completeExceptionally(failure);
                        } else {
                            response.complete(reply);
                        }
                    });
        } catch (IOException | RuntimeException e) {
            response.completeExceptionally(e);
            throw e;
        } finally {
            appendLock.unlock();
        }
        return response;
    }

    /** Something that must not happen between the beginning of an append and its end in the log. */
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
     * A snapshot took the place of the log. Ratis forgets what was to be written then, and with it
     * whoever waits for that. To be called in such a {@link #runBetweenAppends step}.
     */
    void failPending() {
        allAppendsDone = CompletableFuture.completedFuture(true);
        var cause = new IOException("The log was replaced by a snapshot");
        pendingResponses.forEach(response -> response.completeExceptionally(cause));
    }

    private AppendEntriesReplyProto awaitDurable(long term, AppendEntriesReplyProto reply) {
        try {
            if (reply.getResult() == AppendResult.SUCCESS) {
                awaitFlush(term, reply.getMatchIndex());
                requireTerm(term);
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
        while (voter.flushedIndex() < index) {
            requireTerm(term);
            Thread.sleep(FLUSH_POLL_INTERVAL);
        }
    }

    private void requireTerm(long term) throws IOException {
        if (!voter.isInTerm(term)) {
            throw new IOException(
                    "This voter has moved past term %d, or could not persist that term"
                            .formatted(term));
        }
    }
}
