package dev.belay.cluster.lease;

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
 * Renews this server's lease, which is its short-lived permission to run VMs. A lease belongs to
 * one incarnation (generation number) of the server. Renewal runs on a dedicated thread and depends
 * only on the journal, so it works before the node has joined the cluster and while actors are
 * busy. The lease period starts when the renewal request is sent (safety rule 8).
 *
 * <p>Each VM process has a watchdog that pauses or kills it when the lease expires. This class has
 * no persistent state, but the watchdogs and their deadlines survive a restart of the node process.
 */
public final class LeaseRenewer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseRenewer.class);
    private static final int MAX_IN_FLIGHT = 4;

    /** After this time, an unanswered request no longer counts toward {@link #MAX_IN_FLIGHT}. */
    private static final Duration IN_FLIGHT_TIMEOUT = Duration.ofSeconds(1);

    private static final Duration SUSPECT_RETRY_DELAY = Duration.ofMillis(100);
    private static final long NANOS_PER_MILLI = 1_000_000;

    /**
     * Receives each lease grant. It extends the watchdog deadlines and permits guest network output
     * until {@code deadline} (nanoseconds on CLOCK_BOOTTIME).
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

    /** Responses to requests that were sent before this CLOCK_BOOTTIME value are ignored. */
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

    /**
     * Starts renewing the lease of the given incarnation. {@link Incarnation#NONE} stops renewals.
     */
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
     * Discards all grants and requests a new lease. Call this after the local clock has stopped,
     * for example while a hypervisor paused this server. A stopped clock makes expired grants
     * appear valid.
     */
    public synchronized void invalidateGrants() {
        validUntilNanos = Long.MIN_VALUE;
        ignoreBeforeNanos = bootClock.getAsLong();
        timer.execute(this::renew);
    }

    public boolean hasValidLease() {
        return bootClock.getAsLong() < validUntilNanos;
    }

    /** Returns the remaining lease time, or 0 if there is no valid lease. */
    public long remainingMillis() {
        long deadline = validUntilNanos;
        return deadline == Long.MIN_VALUE
                ? 0
                : Math.max(0, (deadline - bootClock.getAsLong()) / NANOS_PER_MILLI);
    }

    public DurationHistogram.Snapshot renewalLatency() {
        return renewalLatency.snapshot();
    }

    /** Returns the time on CLOCK_BOOTTIME. */
    public long nowNanos() {
        return bootClock.getAsLong();
    }

    /**
     * Returns the deadline that results from a successful request: one lease duration after the
     * request was sent (safety rule 8).
     */
    public long deadlineFor(long sentAtNanos) {
        return sentAtNanos + leaseDuration.toNanos();
    }

    /**
     * Sets the listener that is called, on any thread, when the quorum permanently refuses the
     * lease of the held incarnation.
     */
    public void setFencedListener(Consumer<Incarnation> listener) {
        fencedListener = listener;
    }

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
     * Requests the lease immediately. The stage completes with true on the next grant, which proves
     * that this server reaches the quorum, or with false on timeout.
     */
    public CompletionStage<Boolean> renewNow(Duration timeout) {
        var grant = nextGrantWithin(timeout);
        try {
            timer.execute(this::renew);
        } catch (RejectedExecutionException e) {
            LOG.debug("lease renewer already closed", e);
        }
        return grant;
    }

    private void renew() {
        var incarnation = heldIncarnation;
        if (incarnation.equals(Incarnation.NONE)
                || inFlight.get() >= MAX_IN_FLIGHT
                || authority.isOverloaded()) {
            return;
        }
        inFlight.incrementAndGet();
        long sentAtNanos = bootClock.getAsLong();
        try {
            var response = authority.renew(server, incarnation).toCompletableFuture();
            // The lease period starts at sentAtNanos, no matter how late the response arrives.
            var _ =
                    response.whenComplete((verdict, failure) ->
                            onResponse(incarnation, sentAtNanos, verdict, failure));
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
            long sentAtNanos,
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
        if (!incarnation.equals(heldIncarnation) || sentAtNanos < ignoreBeforeNanos) {
            return;
        }
        switch (verdict) {
            case GRANTED -> {
                long deadline = sentAtNanos + leaseDuration.toNanos();
                renewalLatency.add(Duration.ofNanos(bootClock.getAsLong() - sentAtNanos));
                if (validUntilNanos == Long.MIN_VALUE) {
                    LOG.info("lease for {}{} granted", server, incarnation);
                }
                long previousDeadline = validUntilNanos;
                validUntilNanos = Math.max(validUntilNanos, deadline);
                extender.extend(incarnation, deadline);
                logIfExpired(incarnation, previousDeadline);
                var pendingGrant = nextGrant;
                nextGrant = new CompletableFuture<>();
                pendingGrant.complete(true);
            }
            case SUSPECTED -> {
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

    private void logIfExpired(Incarnation incarnation, long previousDeadline) {
        long now = bootClock.getAsLong();
        if (previousDeadline != Long.MIN_VALUE && previousDeadline < now && now < validUntilNanos) {
            LOG.warn(
                    "lease for {}{} renewed {} ms after it had expired",
                    server,
                    incarnation,
                    (now - previousDeadline) / NANOS_PER_MILLI);
        }
    }

    /**
     * Retries early when the cluster suspects this server of having failed. If the cluster drops
     * its suspicion, the retry can renew the lease before it expires.
     */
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
            LOG.debug("lease renewer already closed", e);
        }
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}
