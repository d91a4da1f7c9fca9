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
public record Carrier(Duration patience) {
    private static final Logger log = LoggerFactory.getLogger(Carrier.class);

    /**
     * @param what it is, for the log
     * @param look where to see whether it was carried out
     * @param repeat what a repeat would do, and {@code safe} whether it may simply be repeated
     */
    public record Wish(String what, String look, String repeat, boolean safe) {
        public static Wish idempotent(String what, String look) {
            return new Wish(what, look, "Retrying is safe: the request is idempotent", true);
        }
    }

    public <S> S carry(
            Wish wish,
            CompletionStage<Reply<S>> asked,
            Function<Reply.Refused<S>, Problem> refused) {
        return told(wish, () -> within(asked), refused);
    }

    private <S> S told(
            Wish wish, Supplier<Reply<S>> answer, Function<Reply.Refused<S>, Problem> refused) {
        Reply<S> outcome;
        try {
            outcome = answer.get();
        } catch (RuntimeException e) {
            log.warn("{} -> outcome unknown", wish.what(), e);
            throw new ProblemException(unknown(wish, e));
        }
        log.info("{} -> {}", wish.what(), outcome instanceof Reply.Done ? "done" : outcome);
        return done(outcome, refused);
    }

    /**
     * The same, for a wish whose success can be seen. If no answer came within a third of the
     * patience, the VM's state is looked at instead. The wish is not sent again, as somebody may
     * have wished otherwise since.
     *
     * @param look tells what holds now, if that is what the wish was for
     */
    public <S> S carry(
            Wish wish,
            CompletionStage<Reply<S>> asked,
            Supplier<CompletionStage<Optional<S>>> look,
            Function<Reply.Refused<S>, Problem> refused) {
        var answer = asked.toCompletableFuture().copy();
        long third = patience.toMillis() / 3;
        CompletableFuture.delayedExecutor(third, TimeUnit.MILLISECONDS)
                .execute(() -> {
                    if (!answer.isDone()) {
                        // The rest counts from here: on a busy machine this moment may come late.
                        answer.orTimeout(2 * third, TimeUnit.MILLISECONDS);
                        look.get()
                                .thenAccept(seen ->
                                        seen.ifPresent(
                                                state -> answer.complete(new Reply.Done<>(state))));
                    }
                });
        return told(wish, () -> Handlers.await(answer), refused);
    }

    /** What was asked for, or the problem that says why not. */
    public static <S> S done(Reply<S> outcome, Function<Reply.Refused<S>, Problem> refused) {
        return switch (outcome) {
            case Reply.Done<S>(var state) -> state;
            case Reply.Refused<S> no -> throw new ProblemException(refused.apply(no));
        };
    }

    public <T> T within(CompletionStage<T> stage) {
        return Handlers.await(stage, patience);
    }

    /** Like {@link #within}, but reports every failure as {@code not-answering}. */
    public <T> T answered(CompletionStage<T> question) {
        try {
            return within(question);
        } catch (RuntimeException e) {
            throw new ProblemException(Faults.notAnswering(e));
        }
    }

    private Problem unknown(Wish wish, Throwable thrown) {
        return new Problem(
                Problem.Code.OUTCOME_UNKNOWN,
                "The cluster did not confirm the request within %.1f s (%s). It may or may not have taken effect."
                        .formatted(patience.toMillis() / 1000.0, Faults.told(thrown)),
                "Check the current state first: %s. %s.".formatted(wish.look(), wish.repeat()),
                Map.of("safeToRepeat", wish.safe()));
    }

    public static String sentence(String message) {
        return message.endsWith(".") ? message : message + ".";
    }

    /** Answers every refusal as a conflict. */
    public static <S> Function<Reply.Refused<S>, Problem> conflict(String hint) {
        return conflict("", hint);
    }

    /**
     * @param effect follows the reason, and says what did not happen
     */
    public static <S> Function<Reply.Refused<S>, Problem> conflict(String effect, String hint) {
        return refused ->
                new Problem(Problem.Code.CONFLICT, sentence(refused.message()) + effect, hint);
    }

    /** Answers a refusal by its reason; {@code notFound} is the code for a missing subject. */
    public static <S> Function<Reply.Refused<S>, Problem> byReason(
            Problem.Code notFound, String hint) {
        return refused ->
                new Problem(
                        switch (refused.reason()) {
                            case NOT_FOUND -> notFound;
                            case EXISTS, CONFLICT -> Problem.Code.CONFLICT;
                            case UNSUPPORTED -> Problem.Code.UNSUPPORTED;
                        },
                        sentence(refused.message()),
                        hint);
    }
}
