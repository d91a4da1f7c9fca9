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
public final class LeaseRenewer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseRenewer.class);
    private static final int MAX_IN_FLIGHT = 4;

    /** A request without an answer by then no longer keeps the next one from being sent. */
    private static final Duration IN_FLIGHT_TIMEOUT = Duration.ofSeconds(1);

    private static final Duration SUSPECT_RETRY_DELAY = Duration.ofMillis(100);
    private static final long NANOS_PER_MILLI = 1_000_000;

    /**
     * Hears of each grant: extends leashes and opens output until {@code deadline}, on
     * CLOCK_BOOTTIME in nanoseconds.
     */
    @FunctionalInterface
    public interface DeadlineExtender {
        void extend(Incarnation incarnation, long deadline);
    }

    private final ServerName server;
    private final LeaseAuthority authority;
    private final LongSupplier bootClock;
    private final Duration leaseDuration;
    private final Duration renewInterval;
    private final DeadlineExtender extender;
    private final ScheduledExecutorService timer =
            Executors.newSingleThreadScheduledExecutor(
                    Thread.ofPlatform()
                            .name("lease-keeper")
                            .daemon()
                            .priority(Thread.MAX_PRIORITY)
                            .factory());
    private final AtomicInteger inFlight = new AtomicInteger();
    private final AtomicBoolean retryScheduled = new AtomicBoolean();
    private volatile Incarnation heldIncarnation = Incarnation.NONE;
    private volatile long validUntilNanos = Long.MIN_VALUE;

    /** Requests that were sent before then are not heard, on CLOCK_BOOTTIME. */
    private volatile long ignoreBeforeNanos = Long.MIN_VALUE;

    private volatile Consumer<Incarnation> fencedListener = _ -> {};
    private volatile CompletableFuture<Boolean> nextGrant = new CompletableFuture<>();
    private final DurationHistogram renewalLatency = new DurationHistogram();

    public LeaseRenewer(
            ServerName server,
            LeaseAuthority authority,
            LongSupplier bootClock,
            Duration leaseDuration,
            Duration renewInterval,
            DeadlineExtender extender) {
        this.server = server;
        this.authority = authority;
        this.bootClock = bootClock;
        this.leaseDuration = leaseDuration;
        this.renewInterval = renewInterval;
        this.extender = extender;
    }

    public void start() {
        timer.scheduleAtFixedRate(this::renew, 0, renewInterval.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** From now on the lease of this incarnation is renewed; NONE: no lease is. */
    public synchronized void setIncarnation(Incarnation incarnation) {
        if (!heldIncarnation.equals(incarnation)) {
            validUntilNanos = Long.MIN_VALUE;
            heldIncarnation = incarnation;
            timer.execute(this::renew);
        }
    }

    public Incarnation heldIncarnation() {
        return heldIncarnation;
    }

    /**
     * The clock stood still while time went on elsewhere: what was granted so far may be over, and
     * is asked for anew.
     */
    public synchronized void invalidateGrants() {
        validUntilNanos = Long.MIN_VALUE;
        ignoreBeforeNanos = bootClock.getAsLong();
        timer.execute(this::renew);
    }

    public boolean isValid() {
        return bootClock.getAsLong() < validUntilNanos;
    }

    /** How long the lease is still live; 0: it is not. */
    public long remainingMillis() {
        long deadline = validUntilNanos;
        return deadline == Long.MIN_VALUE
                ? 0
                : Math.max(0, (deadline - bootClock.getAsLong()) / NANOS_PER_MILLI);
    }

    /** From a request to its grant. */
    public DurationHistogram.Snapshot renewalLatency() {
        return renewalLatency.snapshot();
    }

    /** The time on CLOCK_BOOTTIME, in nanoseconds. */
    public long nowNanos() {
        return bootClock.getAsLong();
    }

    /**
     * Until when an answer holds whose request was sent at {@code sentNanos}: as long as a grant
     * (safety.md 8).
     */
    public long deadlineFor(long sentNanos) {
        return sentNanos + leaseDuration.toNanos();
    }

    /**
     * Called, on any thread, each time the quorum says that the held incarnation has no lease any
     * more.
     */
    public void setFencedListener(Consumer<Incarnation> listener) {
        fencedListener = listener;
    }

    /** Returns right after the next grant, or when there is none within the limit. Blocks. */
    public void awaitGrant(Duration timeout) {
        nextGrantWithin(timeout).join();
    }

    private CompletableFuture<Boolean> nextGrantWithin(Duration timeout) {
        if (heldIncarnation.equals(Incarnation.NONE)) {
            return CompletableFuture.completedFuture(false);
        }
        return nextGrant.copy().completeOnTimeout(false, timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    /**
     * Asks for the lease now. Ends with the next grant, which shows that this server hears the
     * quorum, or with false when there is none within the limit.
     */
    public CompletionStage<Boolean> renewNow(Duration timeout) {
        var grant = nextGrantWithin(timeout);
        try {
            timer.execute(this::renew);
        } catch (RejectedExecutionException e) {
            LOG.debug("lease keeper already closed", e);
        }
        return grant;
    }

    private void renew() {
        var incarnation = heldIncarnation;
        if (incarnation.equals(Incarnation.NONE) || inFlight.get() >= MAX_IN_FLIGHT) {
            return;
        }
        inFlight.incrementAndGet();
        long sentNanos = bootClock.getAsLong();
        try {
            var response = authority.renew(server, incarnation).toCompletableFuture();
            // A grant counts from when its request was sent, however late the answer comes.
            var _ =
                    response.whenComplete(
                            (verdict, failure) -> onResponse(incarnation, sentNanos, verdict, failure));
            var _ =
                    response.copy()
                            .orTimeout(IN_FLIGHT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                            .whenComplete((_, _) -> inFlight.decrementAndGet());
        } catch (RuntimeException e) {
            inFlight.decrementAndGet();
            LOG.warn("lease request for {}{} failed", server, incarnation, e);
        }
    }

    private synchronized void onResponse(
            Incarnation incarnation,
            long sentNanos,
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
        if (!incarnation.equals(heldIncarnation) || sentNanos < ignoreBeforeNanos) {
            return;
        }
        switch (verdict) {
            case GRANTED -> {
                long deadline = sentNanos + leaseDuration.toNanos();
                renewalLatency.add(Duration.ofNanos(bootClock.getAsLong() - sentNanos));
                if (validUntilNanos == Long.MIN_VALUE) {
                    LOG.info("lease for {}{} granted", server, incarnation);
                }
                validUntilNanos = Math.max(validUntilNanos, deadline);
                extender.extend(incarnation, deadline);
                var pendingGrant = nextGrant;
                nextGrant = new CompletableFuture<>();
                pendingGrant.complete(true);
            }
            case DOUBTED -> {
                LOG.info(
                        "lease for {}{} withheld because the server is suspect; retrying",
                        server,
                        incarnation);
                scheduleRetry();
            }
            case FENCED, UNKNOWN -> {
                LOG.warn("lease for {}{} refused: {}", server, incarnation, verdict);
                setIncarnation(Incarnation.NONE);
                fencedListener.accept(incarnation);
            }
        }
    }

    /** Asks again in a moment: the doubt may be over then, and the lease has little time left. */
    private void scheduleRetry() {
        if (!retryScheduled.compareAndSet(false, true)) {
            return;
        }
        try {
            timer.schedule(
                    () -> {
                        retryScheduled.set(false);
                        renew();
                    },
                    SUSPECT_RETRY_DELAY.toMillis(),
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
