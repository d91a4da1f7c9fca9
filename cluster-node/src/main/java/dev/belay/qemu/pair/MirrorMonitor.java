package dev.belay.qemu.pair;

import dev.belay.cluster.ConnectErrors;
import dev.belay.model.PairAddress;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;

/**
 * Whether the storage daemon that keeps a mirror is there: an NBD server greets whoever connects.
 * Nothing else tells of one that falls silent, since TCP waits for minutes, and so would the guest.
 * That its node's process is away says nothing about it; nor does its silence while this server
 * does not hear the quorum either.
 */
final class MirrorMonitor {
    /** So many unanswered ones in a row: counted, as this server may have stood still itself. */
    private static final int MAX_FAILURES = 4;

    /** Where the guest would have to start anew without it. */
    private static final int MAX_FAILURES_FOR_ONLY_COPY = 10 * MAX_FAILURES;

    private final PairAddress mirrorAddress;
    private final Duration timeout;
    private final LongPredicate hasQuorumContactSince;
    private final int probeTimeoutMillis;

    private final int maxFailures;

    /**
     * @param timeout that is borne
     * @param hasQuorumContactSince a moment on System.nanoTime
     * @param isOnlyCopy whether the guest has no other disks
     */
    MirrorMonitor(PairAddress mirrorAddress, Duration timeout, LongPredicate hasQuorumContactSince, boolean isOnlyCopy) {
        this.mirrorAddress = mirrorAddress;
        this.timeout = timeout;
        this.hasQuorumContactSince = hasQuorumContactSince;
        this.maxFailures = isOnlyCopy ? MAX_FAILURES_FOR_ONLY_COPY : MAX_FAILURES;
        this.probeTimeoutMillis = (int) Math.max(1, timeout.dividedBy(MAX_FAILURES).toMillis());
    }

    /** Until it is told, once, or over. Blocks. */
    void run(BooleanSupplier shouldStop, Consumer<String> onLost) {
        var failures = 0;
        var firstFailureNanos = 0L;
        while (!shouldStop.getAsBoolean()) {
            var nextProbeNanos = TimeMark.after(Duration.ofMillis(probeTimeoutMillis));
            var reason = Optional.<String>empty();
            try {
                awaitGreeting();
                failures = 0;
            } catch (IOException e) {
                failures++;
                if (failures == 1) {
                    firstFailureNanos = System.nanoTime();
                }
                if (ConnectErrors.isRefused(e)) {
                    reason = Optional.of("its storage daemon is refusing connections");
                } else if (failures >= maxFailures && hasQuorumContactSince.test(firstFailureNanos)) {
                    reason =
                            Optional.of(
                                    "its storage daemon has not responded for %d ms (%s)"
                                            .formatted(
                                                    failures * (long) probeTimeoutMillis,
                                                    e.getMessage()));
                }
            }
            if (reason.isPresent()) {
                onLost.accept(reason.get());
                return;
            }
            if (!Await.sleepMillis(nextProbeNanos.remaining().toMillis())) {
                return;
            }
        }
    }

    private void awaitGreeting() throws IOException {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(mirrorAddress.host(), mirrorAddress.nbdPort()), probeTimeoutMillis);
            socket.setSoTimeout(probeTimeoutMillis);
            if (socket.getInputStream().read() < 0) {
                throw new IOException("connection closed");
            }
        }
    }
}
