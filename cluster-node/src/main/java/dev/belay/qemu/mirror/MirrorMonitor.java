package dev.belay.qemu.mirror;

import dev.belay.cluster.liveness.ConnectErrors;
import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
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
 * <p>A timeout could also mean that this server is isolated. Timeouts therefore count as a loss
 * only if this server has had contact with the quorum since the first failed probe (safety rule 7).
 */
public final class MirrorMonitor {
    /**
     * The monitor counts consecutive failures instead of measuring time. Otherwise a pause of this
     * server would count as time in which the mirror did not respond.
     */
    private static final int MAX_FAILURES = 4;

    /**
     * Applies if the mirror holds the only valid disks. The limit is higher because a false alarm
     * would then restart the guest.
     */
    private static final int MAX_FAILURES_FOR_ONLY_COPY = 10 * MAX_FAILURES;

    private final PairAddress mirrorAddress;
    private final Duration timeout;
    private final LongPredicate hadQuorumContactSince;
    private final int probeTimeoutMillis;

    private final int maxFailures;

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
            boolean mirrorHoldsOnlyValidCopy) {
        this.mirrorAddress = mirrorAddress;
        this.timeout = timeout;
        this.hadQuorumContactSince = hadQuorumContactSince;
        this.maxFailures = mirrorHoldsOnlyValidCopy ? MAX_FAILURES_FOR_ONLY_COPY : MAX_FAILURES;
        this.probeTimeoutMillis = (int) Math.max(1, timeout.dividedBy(MAX_FAILURES).toMillis());
    }

    /** Blocks until the loss has been reported or monitoring is stopped. */
    public void run(BooleanSupplier shouldStop, Consumer<String> onLost) {
        var consecutiveFailures = 0;
        var firstFailureNanos = 0L;
        while (!shouldStop.getAsBoolean()) {
            var nextProbeAt = TimeMark.after(Duration.ofMillis(probeTimeoutMillis));
            var lossReason = Optional.<String>empty();
            try {
                awaitGreeting();
                consecutiveFailures = 0;
            } catch (IOException e) {
                consecutiveFailures++;
                if (consecutiveFailures == 1) {
                    firstFailureNanos = System.nanoTime();
                }
                if (ConnectErrors.isRefused(e)) {
                    lossReason = Optional.of("its storage daemon is refusing connections");
                } else if (consecutiveFailures >= maxFailures
                        && hadQuorumContactSince.test(firstFailureNanos)) {
                    lossReason =
                            Optional.of(
                                    "its storage daemon has not responded for %d ms (%s)"
                                            .formatted(
                                                    consecutiveFailures * (long) probeTimeoutMillis,
                                                    e.getMessage()));
                }
            }
            if (lossReason.isPresent()) {
                onLost.accept(lossReason.get());
                return;
            }
            if (!Await.sleepMillis(nextProbeAt.remaining().toMillis())) {
                return;
            }
        }
    }

    private void awaitGreeting() throws IOException {
        try (var socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(mirrorAddress.host(), mirrorAddress.nbdPort()),
                    probeTimeoutMillis);
            socket.setSoTimeout(probeTimeoutMillis);
            if (socket.getInputStream().read() < 0) {
                throw new IOException("connection closed");
            }
        }
    }
}
