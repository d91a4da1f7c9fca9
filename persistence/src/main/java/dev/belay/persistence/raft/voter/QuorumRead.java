package dev.belay.persistence.raft.voter;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.protocol.RaftPeerId;
import org.jspecify.annotations.Nullable;

/**
 * Performs one linearizable read by querying the voters in parallel. The read succeeds when one
 * voter has responded as the leader of some term, and a majority has responded with that term or an
 * older term. A newer leader would have needed a vote from that majority. The responses thus prove
 * that no newer leader had acknowledged a write when the read began. The proof relies on neither
 * clocks nor cached leadership.
 *
 * <p>The majority is counted in the responding leader's {@link VoterConfiguration}. During a
 * membership change, that configuration includes the previous voters. The voter list in the
 * settings is not used, because it may be outdated. With an outdated list, a group of removed
 * voters could appear to be a majority.
 *
 * <p>The built-in read of Ratis is unsafe here, because the leader contacts a majority only once
 * per commit index. Between writes, the leader replies from memory. A leader that was replaced
 * while paused or partitioned would reply with stale data, and could renew the lease of a fenced
 * server (safety rule 8).
 */
final class QuorumRead {
    private static final Duration ATTEMPT_TIMEOUT = Duration.ofMillis(500);
    private static final Duration FOLLOWER_RETRY_DELAY = Duration.ofMillis(400);

    /** How long the voters that confirmed the previous read get at least, before all are asked. */
    private static final Duration HEAD_START = Duration.ofMillis(15);

    private final TimeMark startedAt = TimeMark.now();
    private final JournalClient client;
    private final byte[] query;
    private final Duration timeout;
    private final CompletableFuture<JournalClient.ReadResult> confirmedResponse =
            new CompletableFuture<>();

    /** Guarded by {@code this}, like the fields below. */
    private final Map<RaftPeerId, JournalClient.ReadResult> latestResponses = new HashMap<>();

    private final Map<RaftPeerId, Integer> attemptCounts = new HashMap<>();
    private @Nullable Throwable lastFailure;

    private volatile boolean isHeadStartOver;
    private volatile boolean hasSuccessor;

    QuorumRead(JournalClient client, byte[] query, Duration timeout) {
        this.client = client;
        this.query = query;
        this.timeout = timeout;
    }

    CompletableFuture<byte[]> result() {
        return confirmedResponse.thenApply(JournalClient.ReadResult::reply);
    }

    /** Returns the voter configuration of the confirmed leader. */
    CompletableFuture<VoterConfiguration> configuration() {
        return confirmedResponse.thenApply(JournalClient.ReadResult::configuration);
    }

    void start() {
        schedule(timeout, this::onTimeout);
        schedule(HEAD_START.plus(client.lastReadDuration().multipliedBy(2)), this::queryAll);
        query(client.votersToAskFirst());
    }

    /**
     * Leaves all retries to a later read of the same query. Its result is valid for this read too,
     * because it begins after this one and ends first. Renewals would otherwise pile up during an
     * election, and their retries would prolong it (safety rule 12).
     */
    void leaveRetriesTo(QuorumRead successor) {
        hasSuccessor = true;
        var _ =
                successor.confirmedResponse.thenAcceptAsync(
                        confirmedResponse::complete, client::execute);
    }

    private void queryAll() {
        isHeadStartOver = true;
        query(client.votersToContact());
    }

    private void query(Collection<RaftPeerId> voters) {
        voters.forEach(voter -> client.execute(() -> queryUnlessSuperseded(voter, 0)));
    }

    /**
     * Schedules a task that is canceled when the read completes. Reads are frequent, so leftover
     * timers would be costly.
     */
    private void schedule(Duration delay, Runnable task) {
        if (!confirmedResponse.isDone()) {
            var timer = client.schedule(delay, task);
            confirmedResponse.whenComplete((_, _) -> timer.cancel(false));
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
        confirmedResponse.completeExceptionally(failure);
    }

    void onLeaderChanged(RaftPeerId leader) {
        client.execute(() -> sendQuery(leader));
    }

    private void sendQuery(RaftPeerId voter) {
        if (confirmedResponse.isDone()) {
            return;
        }
        int attempt;
        synchronized (this) {
            if (hasSuccessor && attemptCounts.containsKey(voter)) {
                return;
            }
            attempt = attemptCounts.merge(voter, 1, Integer::sum);
        }
        schedule(
                ATTEMPT_TIMEOUT,
                () -> {
                    if (!client.isAlive(voter)) {
                        queryUnlessSuperseded(voter, attempt);
                    }
                });
        client.queryVoter(voter, query)
                .whenComplete((response, failure) -> {
                    if (failure != null) {
                        onFailure(failure);
                    } else {
                        onResponse(voter, response);
                    }
                    if (!confirmedResponse.isDone()) {
                        schedule(
                                retryDelay(voter, failure != null),
                                () -> queryUnlessSuperseded(voter, attempt));
                    }
                });
    }

    /**
     * A follower's response stays valid, so asking it again only serves to find the next leader.
     * Rapid retries from all nodes would delay that leader's election (safety rule 12).
     */
    private Duration retryDelay(RaftPeerId voter, boolean hasFailed) {
        var delay = client.retryDelay().plus(client.lastReadDuration());
        return hasFailed || voter.equals(client.leader())
                ? delay
                : delay.plus(FOLLOWER_RETRY_DELAY).plus(startedAt.elapsed());
    }

    /**
     * Queries a voter, unless an attempt after {@code lastAttempt} has already started. Pass 0 for
     * a voter that has not been queried yet.
     */
    private void queryUnlessSuperseded(RaftPeerId voter, int lastAttempt) {
        synchronized (this) {
            if (attemptCounts.getOrDefault(voter, 0) != lastAttempt) {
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
            if (leaderResponse.isPresent() && !confirmedResponse.isDone()) {
                client.recordFastestQuorum(latestResponses.keySet(), startedAt.elapsed());
            }
        }
        if (leaderResponse.isPresent()) {
            client.recordQuorumContact();
            confirmedResponse.complete(leaderResponse.get());
        } else if (response.leaderTerm() > 0 && isHeadStartOver) {
            queryNewVoters(response.configuration());
        }
    }

    /** Queries the voters that were unknown to this node when the read began. */
    private void queryNewVoters(VoterConfiguration configuration) {
        for (var id : configuration.allVoterIds()) {
            var voter = RaftPeerId.valueOf(id);
            boolean isNew;
            synchronized (this) {
                isNew = !attemptCounts.containsKey(voter);
            }
            if (isNew) {
                client.execute(() -> queryUnlessSuperseded(voter, 0));
            }
        }
    }

    /**
     * Returns the response of a leader that a majority has confirmed. Only a leader reports a
     * positive {@code leaderTerm}.
     */
    private Optional<JournalClient.ReadResult> findConfirmedLeader() {
        return latestResponses.values().stream()
                .filter(response -> response.leaderTerm() > 0 && isConfirmedByMajority(response))
                .findFirst();
    }

    private boolean isConfirmedByMajority(JournalClient.ReadResult leaderResponse) {
        return leaderResponse
                .configuration()
                .isMajority(id -> {
                    var response = latestResponses.get(RaftPeerId.valueOf(id));
                    return response != null && response.term() <= leaderResponse.leaderTerm();
                });
    }
}
