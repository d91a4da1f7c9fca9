package dev.belay.persistence.raft.voter;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.protocol.RaftPeerId;
import org.jspecify.annotations.Nullable;

/**
 * Delivers one write to the Raft leader, retrying until the timeout. The request may be in flight
 * to several voters at once. All successful responses are identical, so the first is used.
 */
final class PendingWrite {

    private final JournalClient client;
    private final byte[] request;
    private final TimeMark startedAt = TimeMark.now();
    private final Duration timeout;
    private final CompletableFuture<byte[]> result = new CompletableFuture<>();

    /** Only a failure of the latest attempt triggers a retry. Guarded by {@code this}. */
    private int latestAttempt;

    private @Nullable RaftPeerId latestTarget;
    private @Nullable Throwable lastFailure;

    /**
     * Creates a write without sending it.
     *
     * @param request a request encoded by {@link VoterRequestHandler}
     */
    PendingWrite(JournalClient client, byte[] request, Duration timeout) {
        this.client = client;
        this.request = request;
        this.timeout = timeout;
    }

    CompletableFuture<byte[]> result() {
        return result;
    }

    void start() {
        client.schedule(timeout, this::onTimeout);
        client.execute(() -> sendAttempt(client.chooseTargetOtherThan(null)));
    }

    private void onTimeout() {
        var failure = new TimeoutException("No response after " + timeout);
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

    void onLeaderChanged() {
        var leader = client.leader();
        synchronized (this) {
            if (leader == null || leader.equals(latestTarget)) {
                return;
            }
        }
        client.execute(() -> sendAttempt(leader));
    }

    private void sendAttempt(RaftPeerId to) {
        if (result.isDone()) {
            return;
        }
        int attempt;
        synchronized (this) {
            attempt = ++latestAttempt;
            latestTarget = to;
        }
        client.schedule(
                client.attemptTimeout(),
                () ->
                        retryWithNextVoter(
                                attempt,
                                to,
                                new IOException(to + " did not respond"),
                                Duration.ZERO));
        client.send(to, request)
                .whenComplete((response, failure) -> onResponse(attempt, to, response, failure));
    }

    private void onResponse(
            int attempt,
            RaftPeerId from,
            @Nullable VoterResponse response,
            @Nullable Throwable failure) {
        switch (response) {
            case VoterResponse.Applied(var content) -> {
                client.recordQuorumContact();
                result.complete(content);
            }
            case VoterResponse.Failed(var reason) -> fail(new IOException(reason));
            case VoterResponse.Redirect(var leader, var reason)
                    when !leader.isEmpty() && !leader.equals(from.toString()) ->
                    scheduleRetry(
                            attempt,
                            RaftPeerId.valueOf(leader),
                            new IOException(reason),
                            Duration.ZERO);
            case VoterResponse.Redirect(var _, var reason) ->
                    scheduleRetry(
                            attempt,
                            client.chooseTargetAfterRefusal(from),
                            new IOException(reason),
                            client.retryDelay());
            case VoterResponse.Read _,
                    VoterResponse.LocalRead _,
                    VoterResponse.LogState _,
                    VoterResponse.FreshnessCounter _ ->
                    retryWithNextVoter(
                            attempt,
                            from,
                            new IOException("Unexpected response to a write"),
                            client.retryDelay());
            case null ->
                    retryWithNextVoter(
                            attempt,
                            from,
                            failure != null ? failure : new IOException("No response"),
                            client.retryDelay());
        }
    }

    private void retryWithNextVoter(
            int failedAttempt, RaftPeerId failedVoter, Throwable failure, Duration delay) {
        scheduleRetry(failedAttempt, client.chooseTargetOtherThan(failedVoter), failure, delay);
    }

    private void scheduleRetry(
            int failedAttempt, RaftPeerId to, Throwable failure, Duration delay) {
        synchronized (this) {
            if (failedAttempt != latestAttempt || result.isDone()) {
                return;
            }
            lastFailure = failure;
        }
        var remainingTime = timeout.minus(startedAt.elapsed());
        if (remainingTime.compareTo(delay) > 0) {
            client.schedule(delay, () -> retry(failedAttempt, to));
        }
    }

    private void retry(int failedAttempt, RaftPeerId to) {
        synchronized (this) {
            if (failedAttempt != latestAttempt) {
                return;
            }
        }
        sendAttempt(to);
    }
}
