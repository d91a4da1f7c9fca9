package dev.belay.http;

import dev.belay.entity.Reply;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for the cluster's reply to an API request, and converts a refusal into a {@link Problem}
 * (an HTTP error response). If no reply arrives, the outcome is reported as unknown, because the
 * request may have taken effect anyway. Waiting blocks the calling thread.
 */
public record ReplyAwaiter(Duration timeout) {
    private static final Logger log = LoggerFactory.getLogger(ReplyAwaiter.class);

    /**
     * Describes a request in log and error messages.
     *
     * @param statusPath where a client can check whether the request took effect
     * @param retryAdvice explains the effect of a retry
     * @param safeToRetry whether a client may retry without checking first
     */
    public record RequestInfo(
            String description, String statusPath, String retryAdvice, boolean safeToRetry) {
        public static RequestInfo idempotent(String description, String statusPath) {
            return new RequestInfo(
                    description, statusPath, "Retrying is safe: the request is idempotent", true);
        }
    }

    public <S> S await(
            RequestInfo request,
            CompletionStage<Reply<S>> pendingReply,
            Function<Reply.Refused<S>, Problem> toProblem) {
        return logAndUnwrap(request, () -> awaitWithTimeout(pendingReply), toProblem);
    }

    private <S> S logAndUnwrap(
            RequestInfo request,
            Supplier<Reply<S>> replySupplier,
            Function<Reply.Refused<S>, Problem> toProblem) {
        Reply<S> reply;
        try {
            reply = replySupplier.get();
        } catch (RuntimeException e) {
            log.warn("{} -> outcome unknown", request.description(), e);
            throw new ProblemException(outcomeUnknown(request, e));
        }
        log.info("{} -> {}", request.description(), reply instanceof Reply.Done ? "done" : reply);
        return getOrThrow(reply, toProblem);
    }

    /**
     * Waits for the reply to a request. If no reply arrives within a third of the timeout, this
     * method also checks whether the request has already taken effect. The request is never resent,
     * because a duplicate could override a later request.
     *
     * @param stateIfApplied returns the current state if the request's effect is visible in it
     */
    public <S> S await(
            RequestInfo request,
            CompletionStage<Reply<S>> pendingReply,
            Supplier<CompletionStage<Optional<S>>> stateIfApplied,
            Function<Reply.Refused<S>, Problem> toProblem) {
        var reply = pendingReply.toCompletableFuture().copy();
        long oneThirdMillis = timeout.toMillis() / 3;
        CompletableFuture.delayedExecutor(oneThirdMillis, TimeUnit.MILLISECONDS)
                .execute(() -> {
                    if (!reply.isDone()) {
                        // Measure the remaining two thirds of the timeout from now. On a busy
                        // machine, this callback may run so late that the original deadline leaves
                        // no time for stateIfApplied.
                        reply.orTimeout(2 * oneThirdMillis, TimeUnit.MILLISECONDS);
                        stateIfApplied
                                .get()
                                .thenAccept(observed ->
                                        observed.ifPresent(
                                                state -> reply.complete(new Reply.Done<>(state))));
                    }
                });
        return logAndUnwrap(request, () -> HandlerGroup.await(reply), toProblem);
    }

    public static <S> S getOrThrow(Reply<S> reply, Function<Reply.Refused<S>, Problem> toProblem) {
        return switch (reply) {
            case Reply.Done<S>(var state) -> state;
            case Reply.Refused<S> refusal -> throw new ProblemException(toProblem.apply(refusal));
        };
    }

    public <T> T awaitWithTimeout(CompletionStage<T> stage) {
        return HandlerGroup.await(stage, timeout);
    }

    /**
     * Waits for a reply, and reports every failure as a problem with the API error code {@code
     * not-answering}.
     */
    public <T> T awaitOrThrowNotResponding(CompletionStage<T> pendingReply) {
        try {
            return awaitWithTimeout(pendingReply);
        } catch (RuntimeException e) {
            throw new ProblemException(ExceptionMapper.notResponding(e));
        }
    }

    private Problem outcomeUnknown(RequestInfo request, Throwable failure) {
        return new Problem(
                Problem.Code.OUTCOME_UNKNOWN,
                "The cluster did not confirm the request within %.1f s (%s). It may or may not have taken effect."
                        .formatted(timeout.toMillis() / 1000.0, ExceptionMapper.summarize(failure)),
                "Check the current state first: %s. %s."
                        .formatted(request.statusPath(), request.retryAdvice()),
                Map.of("safeToRepeat", request.safeToRetry()));
    }

    public static String asSentence(String message) {
        return message.endsWith(".") ? message : message + ".";
    }

    public static <S> Function<Reply.Refused<S>, Problem> asConflict(String hint) {
        return asConflict("", hint);
    }

    /**
     * Returns a function that maps every refusal to a conflict.
     *
     * @param suffix text appended to the reason, such as " Nothing was changed."
     */
    public static <S> Function<Reply.Refused<S>, Problem> asConflict(String suffix, String hint) {
        return refusal ->
                new Problem(Problem.Code.CONFLICT, asSentence(refusal.message()) + suffix, hint);
    }

    /**
     * Returns a function that maps a refusal to the problem code for its reason.
     *
     * @param notFoundCode the code to use if the request's target does not exist
     */
    public static <S> Function<Reply.Refused<S>, Problem> asProblemByReason(
            Problem.Code notFoundCode, String hint) {
        return refusal ->
                new Problem(
                        switch (refusal.reason()) {
                            case NOT_FOUND -> notFoundCode;
                            case EXISTS, CONFLICT -> Problem.Code.CONFLICT;
                            case UNSUPPORTED -> Problem.Code.UNSUPPORTED;
                        },
                        asSentence(refusal.message()),
                        hint);
    }
}
