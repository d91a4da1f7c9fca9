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
 * while they change ({@link VoterConfiguration}). Voters from settings may be others: with them a leader
 * that was replaced and the voters that went with it would pass for a majority.
 *
 * <p>Why not Ratis' own: its leader asks a majority only once for each commit index. Between two
 * writes it answers from memory, also when it was paused or cut off and replaced meanwhile, and
 * would renew the lease of a fenced server (safety.md 8).
 */
final class QuorumRead {
    /** A voter that is asked and silent is asked again; one that had no good answer, sooner. */
    private static final Duration NO_REPLY_RETRY_DELAY = Duration.ofMillis(500);

    private static final Duration RETRY_DELAY = Duration.ofMillis(30);

    private final JournalClient client;
    private final byte[] query;
    private final Duration timeout;
    private final CompletableFuture<JournalClient.ReadResult> result = new CompletableFuture<>();

    /** Guarded by this: what each voter said last, and how often it was asked. */
    private final Map<RaftPeerId, JournalClient.ReadResult> latestResponses = new HashMap<>();

    private final Map<RaftPeerId, Integer> attempts = new HashMap<>();
    private @Nullable Throwable lastFailure;

    QuorumRead(JournalClient client, byte[] query, Duration timeout) {
        this.client = client;
        this.query = query;
        this.timeout = timeout;
    }

    CompletableFuture<byte[]> result() {
        return result.thenApply(JournalClient.ReadResult::reply);
    }

    /** Whom the leader that was confirmed had for voters. */
    CompletableFuture<VoterConfiguration> configuration() {
        return result.thenApply(JournalClient.ReadResult::configuration);
    }

    void start() {
        schedule(timeout, this::onTimeout);
        client.voters().forEach(voter -> client.execute(() -> sendQuery(voter)));
    }

    /**
     * Runs a task later, unless the answer is there before: reads are many, and each timer that
     * fires is work.
     */
    private void schedule(Duration delay, Runnable task) {
        if (!result.isDone()) {
            var timer = client.schedule(delay, task);
            result.whenComplete((_, _) -> timer.cancel(false));
        }
    }

    private void onTimeout() {
        var failure =
                new TimeoutException("No leader confirmed by a quorum responded within " + timeout);
        synchronized (this) {
            if (lastFailure != null) {
                failure.initCause(lastFailure);
            }
        }
        fail(failure);
    }

    void fail(Throwable failure) {
        result.completeExceptionally(failure);
    }

    /** Somebody leads now, and is asked at once. */
    void onLeaderChanged(RaftPeerId leader) {
        client.execute(() -> sendQuery(leader));
    }

    private void sendQuery(RaftPeerId voter) {
        if (result.isDone()) {
            return;
        }
        int attempt;
        synchronized (this) {
            attempt = attempts.merge(voter, 1, Integer::sum);
        }
        schedule(NO_REPLY_RETRY_DELAY, () -> retry(voter, attempt));
        client.readResult(voter, query)
                .whenComplete((response, failure) -> {
                    if (failure != null) {
                        onFailure(failure);
                    } else {
                        onResponse(voter, response);
                    }
                    schedule(RETRY_DELAY, () -> retry(voter, attempt));
                });
    }

    /** Asks a voter again, unless somebody has done so already. */
    private void retry(RaftPeerId voter, int attempt) {
        synchronized (this) {
            if (attempts.getOrDefault(voter, 0) != attempt) {
                return;
            }
        }
        sendQuery(voter);
    }

    private synchronized void onFailure(Throwable failure) {
        lastFailure = failure;
    }

    private void onResponse(RaftPeerId voter, JournalClient.ReadResult response) {
        Optional<JournalClient.ReadResult> leaderResponse;
        synchronized (this) {
            latestResponses.put(voter, response);
            leaderResponse = findConfirmedLeader();
        }
        if (leaderResponse.isPresent()) {
            client.recordQuorumContact();
            result.complete(leaderResponse.get());
        } else if (response.leaderTerm() > 0) {
            queryNewVoters(response.configuration());
        }
    }

    /** Voters of whom this node did not know when the read began. */
    private void queryNewVoters(VoterConfiguration configuration) {
        for (var id : configuration.allVoterIds()) {
            var voter = RaftPeerId.valueOf(id);
            boolean isNew;
            synchronized (this) {
                isNew = !attempts.containsKey(voter);
            }
            if (isNew) {
                client.execute(() -> retry(voter, 0));
            }
        }
    }

    private Optional<JournalClient.ReadResult> findConfirmedLeader() {
        return latestResponses.values().stream()
                .filter(response -> response.leaderTerm() > 0 && isConfirmedByMajority(response))
                .findFirst();
    }

    private boolean isConfirmedByMajority(JournalClient.ReadResult leaderResponse) {
        return leaderResponse.configuration()
                .isMajority(id -> {
                    var response = latestResponses.get(RaftPeerId.valueOf(id));
                    return response != null && response.term() <= leaderResponse.leaderTerm();
                });
    }
}
