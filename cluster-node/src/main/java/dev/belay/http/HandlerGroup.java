package dev.belay.http;

import dev.belay.os.Await;
import dev.belay.os.Threads;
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
 * Runs request handlers as blocking code on virtual threads.
 *
 * <p>Each instance is a group of handlers with its own concurrency limit. All groups share a single
 * {@link CarrierThreadPermit}. A handler must hold the permit to use the CPU, and releases the
 * permit during blocking calls. The groups get the permit in turn, so that a flood of requests in
 * one group cannot starve the other groups.
 *
 * <p>Actors and stream stages must not block, so they may call only {@link #submit}, {@link
 * #supplyAsync} and {@link #runOnPlatformThread}.
 */
public final class HandlerGroup {
    /** The limit per group, which is half of the HTTP server's connection limit. */
    static final int MAX_CONCURRENT = 512;

    private static final long POLL_INTERVAL_MILLIS = 20;
    private static final CarrierThreadPermit PERMIT = new CarrierThreadPermit();
    private static final ScopedValue<HandlerGroup> CURRENT_GROUP = ScopedValue.newInstance();
    private static final HandlerGroup BACKGROUND_GROUP = new HandlerGroup();

    private final Semaphore slots = new Semaphore(MAX_CONCURRENT);

    /**
     * Lets only one handler of this group wait for the permit at a time, so that all groups get an
     * equal share.
     */
    private final Semaphore permitQueue = new Semaphore(1, true);

    /**
     * Starts a handler, or fails if the group is at its limit. Excess requests are not queued,
     * because a queued change might be applied after its client has given up.
     */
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

    /**
     * Starts blocking work in parallel with the caller. The work does not count toward the
     * concurrency limit.
     */
    public static <T> CompletableFuture<T> supplyAsync(Supplier<T> work) {
        return CURRENT_GROUP.orElse(BACKGROUND_GROUP).spawn(work);
    }

    /**
     * Starts file I/O on a platform thread. On a virtual thread, I/O to a hung mount would block
     * the carrier thread too.
     */
    public static CompletableFuture<Void> runOnPlatformThread(String threadName, Runnable work) {
        return CompletableFuture.runAsync(work, Threads.daemon(threadName)::start);
    }

    /**
     * Waits without a timeout, then returns the stage's result or throws its failure. A checked
     * exception is wrapped in an unchecked exception.
     */
    public static <T> T await(CompletionStage<T> stage) {
        var future = stage.toCompletableFuture();
        return future.isDone() ? Await.result(future) : callBlocking(() -> Await.result(future));
    }

    /** Waits for the stage's result until the timeout. A timeout does not cancel the stage. */
    public static <T> T await(CompletionStage<T> stage, Duration timeout) {
        return await(withTimeout(stage, timeout));
    }

    /** Returns a copy of the stage with a timeout that starts now. */
    public static <T> CompletionStage<T> withTimeout(CompletionStage<T> stage, Duration timeout) {
        return stage.toCompletableFuture()
                .copy()
                .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Returns false on timeout. */
    public static boolean pollUntil(Duration timeout, BooleanSupplier condition) {
        return callBlocking(() -> Await.until(timeout, POLL_INTERVAL_MILLIS, condition));
    }

    /** Releases the permit during a blocking call, so that other handlers can run. */
    public static <T> T callBlocking(Supplier<T> blockingCall) {
        PERMIT.release();
        try {
            return blockingCall.get();
        } finally {
            if (CURRENT_GROUP.isBound()) {
                CURRENT_GROUP.get().acquirePermit();
            }
        }
    }

    /**
     * Maps the items in parallel and waits until all have finished. If any fail, this method throws
     * the first failure in list order.
     */
    public static <A, B> List<B> mapInParallel(List<A> items, Function<A, B> work) {
        return runAllToCompletion(items, work).stream().map(Await::result).toList();
    }

    /**
     * Processes the items in parallel, starting them in list order, and waits for all of them.
     * Returns each item's result or failure as a completed future.
     */
    public static <A, B> List<CompletableFuture<B>> runAllToCompletion(
            List<A> items, Function<A, B> work) {
        var outcomes = new ArrayList<CompletableFuture<B>>();
        for (var item : items) {
            var started = new CompletableFuture<Boolean>();
            outcomes.add(
                    supplyAsync(() -> {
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
