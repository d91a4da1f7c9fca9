package dev.belay.qemu.mirror;

import dev.belay.cluster.liveness.ConnectErrors;
import dev.belay.model.PairAddress;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;

/**
 * Detects the loss of a mirror, the copy of a guest's disks on another server. The monitor
 * repeatedly connects to the mirror's storage daemon and waits for the NBD greeting. Without this
 * probe, an unresponsive daemon would block the guest for minutes, until TCP times out. The Belay
 * process on the mirror's server is not monitored, because the daemon does not depend on that
 * process.
 *
 * <p>Connecting and waiting for the greeting may each take the whole timeout, so that a long round
 * trip does not count as silence. Probes overlap, so that one lost packet does not either.
 *
 * <p>A timeout could also mean that this server is isolated. Timeouts therefore count as a loss
 * only if this server has had contact with the quorum since the mirror fell silent (safety rule 7).
 */
public final class MirrorMonitor {
    /**
     * The monitor counts unanswered probes instead of measuring time. Otherwise a pause of this
     * server would count as time in which the mirror did not respond.
     */
    private static final int MAX_UNANSWERED = 4;

    /**
     * Applies if the mirror holds the only valid disks. The limit is higher because a false alarm
     * would then restart the guest. By default, it exceeds the 15 s that a hung node process gets,
     * during which its storage daemons are paused.
     */
    private static final int MAX_UNANSWERED_FOR_ONLY_COPY = 20 * MAX_UNANSWERED;

    private static final Duration MAX_CONTACT_AGE = Duration.ofSeconds(10);

    private final PairAddress mirrorAddress;
    private final Duration timeout;
    private final LongPredicate hadQuorumContactSince;
    private final Duration probeInterval;

    private final BooleanSupplier mirrorHoldsOnlyValidCopy;
    private final BlockingQueue<ProbeResult> results = new LinkedBlockingQueue<>();
    private long startedProbes;

    /** The value of {@link #startedProbes} when the last greeting arrived. */
    private long probesAtLastGreeting;

    /** Probes up to this number do not count, because there was no quorum. */
    private long lastExcusedProbe;

    private long silentSinceNanos;

    record ProbeResult(long number, Optional<IOException> failure) {}

    /**
     * Creates a monitor.
     *
     * @param timeout how long the mirror's storage daemon may be unresponsive
     * @param hadQuorumContactSince tests whether this server has had contact with the quorum since
     *     the given {@code System.nanoTime} value
     */
    public MirrorMonitor(
            PairAddress mirrorAddress,
            Duration timeout,
            LongPredicate hadQuorumContactSince,
            BooleanSupplier mirrorHoldsOnlyValidCopy) {
        this.mirrorAddress = mirrorAddress;
        this.timeout = timeout;
        this.hadQuorumContactSince = hadQuorumContactSince;
        this.mirrorHoldsOnlyValidCopy = mirrorHoldsOnlyValidCopy;
        this.probeInterval = timeout.dividedBy(MAX_UNANSWERED);
    }

    /** Blocks until the loss has been reported or monitoring is stopped. */
    public void run(BooleanSupplier shouldStop, Consumer<String> onLost) {
        var nextProbeAt = TimeMark.now();
        try {
            while (!shouldStop.getAsBoolean()) {
                var result = results.poll(nextProbeAt.remaining().toNanos(), TimeUnit.NANOSECONDS);
                if (result == null) {
                    startProbe();
                    nextProbeAt = TimeMark.after(probeInterval);
                    continue;
                }
                var lossReason = onResult(result);
                if (lossReason.isPresent() && !shouldStop.getAsBoolean()) {
                    onLost.accept(lossReason.get());
                    return;
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Counts a probe, and returns its number. Tests call this and {@link #onResult} without a
     * clock.
     */
    long countProbe(long nowNanos) {
        if (startedProbes == probesAtLastGreeting + 1) {
            // The previous probe is the first without an answer.
            silentSinceNanos = nowNanos;
        }
        return ++startedProbes;
    }

    private void startProbe() {
        long number = countProbe(System.nanoTime());
        Thread.ofVirtual()
                .name("mirror-probe")
                .start(() -> {
                    try {
                        awaitGreeting();
                        results.add(new ProbeResult(number, Optional.empty()));
                    } catch (IOException e) {
                        results.add(new ProbeResult(number, Optional.of(e)));
                    }
                });
    }

    /** Returns why the mirror now counts as lost, if it does. */
    Optional<String> onResult(ProbeResult result) {
        if (result.failure().isEmpty()) {
            probesAtLastGreeting = startedProbes;
            return Optional.empty();
        }
        var failure = result.failure().get();
        if (ConnectErrors.isRefused(failure)) {
            return Optional.of("its storage daemon is refusing connections");
        }
        boolean isOnlyCopy = mirrorHoldsOnlyValidCopy.getAsBoolean();
        int maxUnanswered = isOnlyCopy ? MAX_UNANSWERED_FOR_ONLY_COPY : MAX_UNANSWERED;
        if (isOnlyCopy && !hasRecentQuorumContact()) {
            // After a switch outage, the mirror's server may resume later than this one.
            lastExcusedProbe = startedProbes;
        }
        long unanswered = startedProbes - Math.max(probesAtLastGreeting, lastExcusedProbe);
        if (result.number() <= probesAtLastGreeting
                || unanswered < maxUnanswered
                || !hadQuorumContactSince.test(silentSinceNanos)) {
            return Optional.empty();
        }
        return Optional.of(
                "its storage daemon has not responded for %d ms (%s)"
                        .formatted(
                                probeInterval.multipliedBy(maxUnanswered).toMillis(),
                                failure.getMessage()));
    }

    /** The quorum can be lost a moment after the mirror, so one early contact is not enough. */
    private boolean hasRecentQuorumContact() {
        return hadQuorumContactSince.test(silentSinceNanos)
                && hadQuorumContactSince.test(System.nanoTime() - MAX_CONTACT_AGE.toNanos());
    }

    private void awaitGreeting() throws IOException {
        try (var socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(mirrorAddress.host(), mirrorAddress.nbdPort()),
                    (int) timeout.toMillis());
            socket.setSoTimeout((int) timeout.toMillis());
            if (socket.getInputStream().read() < 0) {
                throw new IOException("connection closed");
            }
        }
    }
}
