package dev.belay.qemu.replication;

import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.decision.replica.SyncRate;
import dev.belay.decision.status.SpeedRequirements;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes one sync yield to running guests, by feeding measurements to {@link SyncRate}. It reacts to
 * this server's guests waiting for their peers, and to packets queuing on the link. The latter also
 * protects leases and the guests of other servers.
 *
 * <p>Only the sync's thread may call the methods.
 */
public final class SyncThrottle implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(SyncThrottle.class);

    /** QEMU's default for a mirror job. */
    public static final long MAX_BUFFER_BYTES = 16 << 20;

    public static final long MIN_BUFFER_BYTES = 256 << 10;

    /** A buffer holds what the link carries in 40 ms. */
    private static final int BUFFERS_PER_SECOND = 25;

    private static final Duration ADJUST_INTERVAL = Duration.ofMillis(500);
    private static final Duration MAX_QUEUING_DELAY = Duration.ofMillis(25);
    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(200);

    /** Differs from the 100 ms period of QEMU's bursts, so that probes see every phase. */
    private static final long PROBE_INTERVAL_MILLIS = 70;

    private static final int MAX_THROTTLED_PASSES = 8;
    private static final int MAX_SLOWDOWN = 8;
    private static final int MAX_URGENT_SLOWDOWN = 2;

    private final LinkMeter meter;
    private final String peerHost;
    private final BooleanSupplier areGuestsDelayed;
    private final boolean isUrgent;
    private final AtomicInteger activeSyncs;

    /** The delayed probes minus the prompt ones, since the last adjustment. */
    private final AtomicInteger delayBalance = new AtomicInteger();

    private volatile boolean closed;
    private boolean started;
    private Optional<Long> bandwidth = Optional.empty();
    private SyncRate rate = SyncRate.FULL_SPEED;
    private TimeMark adjustedAt = TimeMark.now();
    private long lastSentBytes;
    private boolean hasLoggedSlowdown;

    /**
     * Creates a throttle that measures nothing until a copy begins.
     *
     * @param isUrgent whether to yield less, because a server's shutdown may be waiting
     * @param activeSyncs counts the syncs that are sending; shared by all throttles of this server
     */
    public SyncThrottle(
            LinkMeter meter,
            String peerHost,
            BooleanSupplier areGuestsDelayed,
            boolean isUrgent,
            AtomicInteger activeSyncs) {
        this.meter = meter;
        this.peerHost = peerHost;
        this.areGuestsDelayed = areGuestsDelayed;
        this.isUrgent = isUrgent;
        this.activeSyncs = activeSyncs;
    }

    /** Returns a throttle that never sets a limit. */
    public static SyncThrottle none() {
        return new SyncThrottle(LinkMeter.NONE, "", () -> false, false, new AtomicInteger());
    }

    /** Prepares for a copy of disks or memory. The first call blocks while it measures the link. */
    public void beginCopy() {
        if (!started) {
            started = true;
            activeSyncs.incrementAndGet();
            bandwidth = meter.bandwidth(peerHost, MAX_BUFFER_BYTES * BUFFERS_PER_SECOND);
            var roundTrip = meter.roundTrip(peerHost, PROBE_TIMEOUT);
            if (bandwidth.isEmpty()
                    && roundTrip.orElse(Duration.ZERO).compareTo(MAX_QUEUING_DELAY) > 0) {
                // The link is too congested to be measured.
                bandwidth = Optional.of(SpeedRequirements.MIN_BANDWIDTH);
            }
            var idleRoundTrip = roundTrip.orElse(PROBE_TIMEOUT);
            Thread.ofVirtual().name("sync-throttle").start(() -> probeUntilClosed(idleRoundTrip));
        }
        rate =
                isSlowLink()
                        ? SyncRate.onSlowLink(bandwidth.orElseThrow(), activeSyncs.get())
                        : SyncRate.FULL_SPEED;
        adjustedAt = TimeMark.now();
        lastSentBytes = 0;
        delayBalance.set(0);
    }

    /**
     * Returns how much data a disk copy may have in flight. QEMU sends a whole buffer at once
     * regardless of its rate limit, so the default buffer would block a slow link for seconds.
     */
    public long bufferBytes() {
        return bandwidth
                .map(measured ->
                        Math.clamp(
                                measured / BUFFERS_PER_SECOND, MIN_BUFFER_BYTES, MAX_BUFFER_BYTES))
                .orElse(MAX_BUFFER_BYTES);
    }

    /** Returns the allowed bytes per second, or {@link SyncRate#UNLIMITED}. */
    public long limit() {
        return rate.limit();
    }

    /**
     * Returns the limit for a pass over the guest's memory. Repeated passes must outpace the guest,
     * or QEMU slows down its CPUs. They yield only on a slow link, and only at first.
     */
    public long limitForMemoryPass(int pass) {
        return pass <= (isSlowLink() ? MAX_THROTTLED_PASSES : 1) ? limit() : SyncRate.UNLIMITED;
    }

    /** Records the total that the current copy has sent, and adjusts the limit when that is due. */
    public void recordProgress(long sentBytes) {
        if (!adjustedAt.isOlderThan(ADJUST_INTERVAL)) {
            return;
        }
        long throughput = (sentBytes - lastSentBytes) * 1000 / adjustedAt.elapsed().toMillis();
        adjustedAt = TimeMark.now();
        lastSentBytes = sentBytes;
        boolean isCongested = delayBalance.getAndSet(0) > 0;
        rate =
                isCongested || areGuestsDelayed.getAsBoolean()
                        ? rate.slower(throughput, maxSlowdown())
                        : rate.faster(throughput);
        log.debug(
                "sync to {}: {} bytes/s, congested: {}, {}",
                peerHost,
                throughput,
                isCongested,
                rate);
        if (rate.limit() != SyncRate.UNLIMITED && !hasLoggedSlowdown) {
            hasLoggedSlowdown = true;
            log.info("Limiting the speed of a sync to {} in favor of running VMs", peerHost);
        }
    }

    private boolean isSlowLink() {
        return bandwidth.filter(measured -> measured < SpeedRequirements.MIN_BANDWIDTH).isPresent();
    }

    /**
     * On a slow link, each sync's peak is the whole bandwidth, so the lowest allowed limit is
     * divided among the syncs.
     */
    private int maxSlowdown() {
        return (isUrgent ? MAX_URGENT_SLOWDOWN : MAX_SLOWDOWN)
                * (isSlowLink() ? activeSyncs.get() : 1);
    }

    private void probeUntilClosed(Duration idleRoundTrip) {
        var shortest = idleRoundTrip;
        while (Await.sleepMillis(PROBE_INTERVAL_MILLIS) && !closed) {
            var threshold = shortest.plus(MAX_QUEUING_DELAY);
            var roundTrip = meter.roundTrip(peerHost, threshold).orElse(shortest);
            delayBalance.addAndGet(roundTrip.compareTo(threshold) >= 0 ? 1 : -1);
            if (roundTrip.compareTo(shortest) < 0) {
                shortest = roundTrip;
            }
        }
    }

    @Override
    public void close() {
        if (started && !closed) {
            activeSyncs.decrementAndGet();
        }
        closed = true;
    }
}
