package dev.belay.http;

import dev.belay.os.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs request handlers as blocking code on virtual threads. Each instance is a group with its own
 * limit, and the groups take turns, so a flood of one kind of request does not starve another.
 *
 * <p>Actors and stream stages may call only {@link #submit}, {@link #start} and {@link #offload}.
 */
public final class Handlers {
    /** Half of the connections that a port accepts. */
    static final int MAX_CONCURRENT = 512;

    private static final long POLL_INTERVAL_MILLIS = 20;
    private static final CarrierThreadPermit PERMIT = new CarrierThreadPermit();
    private static final ScopedValue<Handlers> CURRENT_GROUP = ScopedValue.newInstance();
    private static final Handlers BACKGROUND_GROUP = new Handlers();

    private final Semaphore slots = new Semaphore(MAX_CONCURRENT);

    /** Only the head of this queue competes with the other groups. */
    private final Semaphore permitQueue = new Semaphore(1, true);

    /** Starts a handler, or fails at the limit: a queued change could outlive its client. */
    public <T> CompletableFuture<T> submit(Supplier<T> handler) {
        if (!slots.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new ProblemException(
                            Problem.Code.TOO_MANY_REQUESTS,
                            "This node is already handling %d requests. Nothing was changed."
                                    .formatted(MAX_CONCURRENT),
                            "Try again in a few seconds, or use another node."));
        }
        return spawn(handler).whenComplete((_, _) -> slots.release());
    }

    /** Starts blocking work in parallel with the caller. It does not count toward the limit. */
    public static <T> CompletableFuture<T> start(Supplier<T> work) {
        return CURRENT_GROUP.orElse(BACKGROUND_GROUP).spawn(work);
    }

    /** Starts file I/O on a platform thread, because a hung mount would block a carrier thread. */
    public static CompletableFuture<Void> offload(String threadName, Runnable work) {
        return CompletableFuture.runAsync(work, Thread.ofPlatform().daemon().name(threadName)::start);
    }

    /** Returns the result or throws the failure; a checked one stays wrapped. Has no timeout. */
    public static <T> T await(CompletionStage<T> stage) {
        var future = stage.toCompletableFuture();
        return future.isDone() ? Await.result(future) : withPermitReleased(() -> Await.result(future));
    }

    /** Stops waiting after the timeout, and leaves the stage itself running. */
    public static <T> T await(CompletionStage<T> stage, Duration timeout) {
        return await(withTimeout(stage, timeout));
    }

    /** Starts a timeout now, for a stage that is awaited later. */
    public static <T> CompletionStage<T> withTimeout(CompletionStage<T> stage, Duration timeout) {
        return stage.toCompletableFuture()
                .copy()
                .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Returns false if the condition does not become true in time. */
    public static boolean pollUntil(Duration timeout, BooleanSupplier condition) {
        return withPermitReleased(() -> Await.until(timeout, POLL_INTERVAL_MILLIS, condition));
    }

    /** Lets other handlers compute during a call that only waits. */
    public static <T> T withPermitReleased(Supplier<T> blockingCall) {
        PERMIT.release();
        try {
            return blockingCall.get();
        } finally {
            if (CURRENT_GROUP.isBound()) {
                CURRENT_GROUP.get().acquirePermit();
            }
        }
    }

    /** Maps all items in parallel. Waits for all, then throws the first item's failure, if any. */
    public static <A, B> List<B> mapInParallel(List<A> items, Function<A, B> work) {
        return runAll(items, work).stream().map(Await::result).toList();
    }

    /** Starts the items in order, and returns their outcomes when all have succeeded or failed. */
    public static <A, B> List<CompletableFuture<B>> runAll(List<A> items, Function<A, B> work) {
        var outcomes = new ArrayList<CompletableFuture<B>>();
        for (var item : items) {
            var started = new CompletableFuture<Boolean>();
            outcomes.add(
                    start(() -> {
                        started.complete(true);
                        return work.apply(item);
                    }));
            await(started);
        }
        outcomes.forEach(outcome -> await(outcome.handle((_, _) -> true)));
        return outcomes;
    }

    private <T> CompletableFuture<T> spawn(Supplier<T> work) {
        return CompletableFuture.supplyAsync(
                () -> {
                    acquirePermit();
                    try {
                        return ScopedValue.where(CURRENT_GROUP, this).call(work::get);
                    } finally {
                        PERMIT.release();
                    }
                },
                Thread.ofVirtual().name("handler")::start);
    }

    private void acquirePermit() {
        permitQueue.acquireUninterruptibly();
        try {
            PERMIT.acquire();
        } finally {
            permitQueue.release();
        }
    }
}
