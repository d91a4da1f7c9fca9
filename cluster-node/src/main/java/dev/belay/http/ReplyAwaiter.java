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
 * Carries wishes to entities, and says honestly when it does not know what became of one. Blocks.
 */
public record ReplyAwaiter(Duration timeout) {
    private static final Logger log = LoggerFactory.getLogger(ReplyAwaiter.class);

    /**
     * @param description it is, for the log
     * @param statusPath where to see whether it was carried out
     * @param retryAdvice what a repeat would do, and {@code safeToRetry} whether it may simply be repeated
     */
    public record RequestInfo(String description, String statusPath, String retryAdvice, boolean safeToRetry) {
        public static RequestInfo idempotent(String description, String statusPath) {
            return new RequestInfo(description, statusPath, "Retrying is safe: the request is idempotent", true);
        }
    }

    public <S> S await(
            RequestInfo request,
            CompletionStage<Reply<S>> pendingReply,
            Function<Reply.Refused<S>, Problem> toProblem) {
        return logAndUnwrap(request, () -> awaitWithTimeout(pendingReply), toProblem);
    }

    private <S> S logAndUnwrap(
            RequestInfo request, Supplier<Reply<S>> reply, Function<Reply.Refused<S>, Problem> toProblem) {
        Reply<S> outcome;
        try {
            outcome = reply.get();
        } catch (RuntimeException e) {
            log.warn("{} -> outcome unknown", request.description(), e);
            throw new ProblemException(outcomeUnknown(request, e));
        }
        log.info("{} -> {}", request.description(), outcome instanceof Reply.Done ? "done" : outcome);
        return getOrThrow(outcome, toProblem);
    }

    /**
     * The same, for a wish whose success can be seen. If no answer came within a third of the
     * patience, the VM's state is looked at instead. The wish is not sent again, as somebody may
     * have wished otherwise since.
     *
     * @param stateIfApplied tells what holds now, if that is what the wish was for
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
                        // The rest counts from here: on a busy machine this moment may come late.
                        reply.orTimeout(2 * oneThirdMillis, TimeUnit.MILLISECONDS);
                        stateIfApplied.get()
                                .thenAccept(observed ->
                                        observed.ifPresent(
                                                state -> reply.complete(new Reply.Done<>(state))));
                    }
                });
        return logAndUnwrap(request, () -> Handlers.await(reply), toProblem);
    }

    /** What was asked for, or the problem that says why not. */
    public static <S> S getOrThrow(Reply<S> outcome, Function<Reply.Refused<S>, Problem> toProblem) {
        return switch (outcome) {
            case Reply.Done<S>(var state) -> state;
            case Reply.Refused<S> refusal -> throw new ProblemException(toProblem.apply(refusal));
        };
    }

    public <T> T awaitWithTimeout(CompletionStage<T> stage) {
        return Handlers.await(stage, timeout);
    }

    /** Like {@link #awaitWithTimeout}, but reports every failure as {@code not-answering}. */
    public <T> T awaitOrNotResponding(CompletionStage<T> pendingReply) {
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
                "Check the current state first: %s. %s.".formatted(request.statusPath(), request.retryAdvice()),
                Map.of("safeToRepeat", request.safeToRetry()));
    }

    public static String asSentence(String message) {
        return message.endsWith(".") ? message : message + ".";
    }

    /** Answers every refusal as a conflict. */
    public static <S> Function<Reply.Refused<S>, Problem> asConflict(String hint) {
        return asConflict("", hint);
    }

    /**
     * @param suffix follows the reason, and says what did not happen
     */
    public static <S> Function<Reply.Refused<S>, Problem> asConflict(String suffix, String hint) {
        return refusal ->
                new Problem(Problem.Code.CONFLICT, asSentence(refusal.message()) + suffix, hint);
    }

    /** Answers a refusal by its reason; {@code notFound} is the code for a missing subject. */
    public static <S> Function<Reply.Refused<S>, Problem> mapByReason(
            Problem.Code notFound, String hint) {
        return refusal ->
                new Problem(
                        switch (refusal.reason()) {
                            case NOT_FOUND -> notFound;
                            case EXISTS, CONFLICT -> Problem.Code.CONFLICT;
                            case UNSUPPORTED -> Problem.Code.UNSUPPORTED;
                        },
                        asSentence(refusal.message()),
                        hint);
    }
}
