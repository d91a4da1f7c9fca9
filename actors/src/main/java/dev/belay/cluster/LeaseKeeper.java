package dev.belay.cluster;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews this server's lease on a thread of its own, over the journal alone: it works before the
 * cluster is joined and when actors are busy. A grant counts from the moment its request was sent
 * (safety.md 8). Nothing survives the process; the leashes do.
 */
public final class LeaseKeeper implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseKeeper.class);
    private static final int MOST_IN_FLIGHT = 4;

    /** A request without an answer by then no longer keeps the next one from being sent. */
    private static final Duration GIVEN_UP = Duration.ofSeconds(1);

    private static final Duration DOUBTED = Duration.ofMillis(100);
    private static final long NANOS_PER_MILLI = 1_000_000;

    /**
     * Hears of each grant: extends leashes and opens output until {@code deadline}, on
     * CLOCK_BOOTTIME in nanoseconds.
     */
    @FunctionalInterface
    public interface Extender {
        void extend(Incarnation incarnation, long deadline);
    }

    private final ServerName server;
    private final LeaseAuthority authority;
    private final LongSupplier bootNanos;
    private final Duration duration;
    private final Duration interval;
    private final Extender extender;
    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(
                    Thread.ofPlatform()
                            .name("lease-keeper")
                            .daemon()
                            .priority(Thread.MAX_PRIORITY)
                            .factory());
    private final AtomicInteger inFlight = new AtomicInteger();
    private final AtomicBoolean asksAgain = new AtomicBoolean();
    private volatile Incarnation held = Incarnation.NONE;
    private volatile long liveUntil = Long.MIN_VALUE;

    /** Requests that were sent before then are not heard, on CLOCK_BOOTTIME. */
    private volatile long heardFrom = Long.MIN_VALUE;

    private volatile Consumer<Incarnation> onFenced = _ -> {};
    private volatile CompletableFuture<Boolean> nextGrant = new CompletableFuture<>();
    private final DurationTally renewals = new DurationTally();

    public LeaseKeeper(
            ServerName server,
            LeaseAuthority authority,
            LongSupplier bootNanos,
            Duration duration,
            Duration interval,
            Extender extender) {
        this.server = server;
        this.authority = authority;
        this.bootNanos = bootNanos;
        this.duration = duration;
        this.interval = interval;
        this.extender = extender;
    }

    public void start() {
        timer.scheduleAtFixedRate(this::renew, 0, interval.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** From now on the lease of this incarnation is renewed; NONE: no lease is. */
    public synchronized void hold(Incarnation incarnation) {
        if (!held.equals(incarnation)) {
            liveUntil = Long.MIN_VALUE;
            held = incarnation;
            timer.execute(this::renew);
        }
    }

    public Incarnation held() {
        return held;
    }

    /**
     * The clock stood still while time went on elsewhere: what was granted so far may be over, and
     * is asked for anew.
     */
    public synchronized void forgetGrants() {
        liveUntil = Long.MIN_VALUE;
        heardFrom = bootNanos.getAsLong();
        timer.execute(this::renew);
    }

    public boolean isLive() {
        return bootNanos.getAsLong() < liveUntil;
    }

    /** How long the lease is still live; 0: it is not. */
    public long liveMillis() {
        long until = liveUntil;
        return until == Long.MIN_VALUE
                ? 0
                : Math.max(0, (until - bootNanos.getAsLong()) / NANOS_PER_MILLI);
    }

    /** From a request to its grant. */
    public DurationTally.Counted renewals() {
        return renewals.counted();
    }

    /** The time on CLOCK_BOOTTIME, in nanoseconds. */
    public long now() {
        return bootNanos.getAsLong();
    }

    /**
     * Until when an answer holds whose request was sent at {@code sent}: as long as a grant
     * (safety.md 8).
     */
    public long until(long sent) {
        return sent + duration.toNanos();
    }

    /**
     * Called, on any thread, each time the quorum says that the held incarnation has no lease any
     * more.
     */
    public void onFenced(Consumer<Incarnation> listener) {
        onFenced = listener;
    }

    /** Returns right after the next grant, or when there is none within the limit. Blocks. */
    public void awaitGrant(Duration limit) {
        grantWithin(limit).join();
    }

    private CompletableFuture<Boolean> grantWithin(Duration limit) {
        if (held.equals(Incarnation.NONE)) {
            return CompletableFuture.completedFuture(false);
        }
        return nextGrant.copy().completeOnTimeout(false, limit.toMillis(), TimeUnit.MILLISECONDS);
    }

    /**
     * Asks for the lease now. Ends with the next grant, which shows that this server hears the
     * quorum, or with false when there is none within the limit.
     */
    public CompletionStage<Boolean> renewNow(Duration limit) {
        var granted = grantWithin(limit);
        try {
            timer.execute(this::renew);
        } catch (RejectedExecutionException e) {
            LOG.debug("lease keeper already closed", e);
        }
        return granted;
    }

    private void renew() {
        var incarnation = held;
        if (incarnation.equals(Incarnation.NONE) || inFlight.get() >= MOST_IN_FLIGHT) {
            return;
        }
        inFlight.incrementAndGet();
        long sent = bootNanos.getAsLong();
        try {
            var answer = authority.renew(server, incarnation).toCompletableFuture();
            // A grant counts from when its request was sent, however late the answer comes.
            var _ =
                    answer.whenComplete(
                            (verdict, failure) -> answered(incarnation, sent, verdict, failure));
            var _ =
                    answer.copy()
                            .orTimeout(GIVEN_UP.toMillis(), TimeUnit.MILLISECONDS)
                            .whenComplete((_, _) -> inFlight.decrementAndGet());
        } catch (RuntimeException e) {
            inFlight.decrementAndGet();
            LOG.warn("lease request for {}{} failed", server, incarnation, e);
        }
    }

    private synchronized void answered(
            Incarnation incarnation,
            long sent,
            LeaseAuthority.@org.jspecify.annotations.Nullable Verdict verdict,
            @org.jspecify.annotations.Nullable Throwable failure) {
        if (failure != null || verdict == null) {
            LOG.info(
                    "lease for {}{} not granted by a quorum: {}",
                    server,
                    incarnation,
                    String.valueOf(failure));
            return;
        }
        if (!incarnation.equals(held) || sent < heardFrom) {
            return;
        }
        switch (verdict) {
            case GRANTED -> {
                long deadline = sent + duration.toNanos();
                renewals.add(Duration.ofNanos(bootNanos.getAsLong() - sent));
                if (liveUntil == Long.MIN_VALUE) {
                    LOG.info("lease for {}{} granted", server, incarnation);
                }
                liveUntil = Math.max(liveUntil, deadline);
                extender.extend(incarnation, deadline);
                var awaited = nextGrant;
                nextGrant = new CompletableFuture<>();
                awaited.complete(true);
            }
            case DOUBTED -> {
                LOG.info(
                        "lease for {}{} withheld because the server is suspect; retrying",
                        server,
                        incarnation);
                askAgainSoon();
            }
            case FENCED, UNKNOWN -> {
                LOG.warn("lease for {}{} refused: {}", server, incarnation, verdict);
                hold(Incarnation.NONE);
                onFenced.accept(incarnation);
            }
        }
    }

    /** Asks again in a moment: the doubt may be over then, and the lease has little time left. */
    private void askAgainSoon() {
        if (!asksAgain.compareAndSet(false, true)) {
            return;
        }
        try {
            timer.schedule(
                    () -> {
                        asksAgain.set(false);
                        renew();
                    },
                    DOUBTED.toMillis(),
                    TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("lease keeper already closed", e);
        }
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}
