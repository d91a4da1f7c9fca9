package dev.belay.qemu.guest;

import dev.belay.qemu.qmp.QmpClient;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects a paused guest that will not resume by itself. The cause is either an internal QEMU
 * error, such as a KVM failure, or a disk failure while replication is being shut down.
 *
 * <p>QEMU sends the same STOP event for every kind of pause. If a pause persists, this class
 * queries QEMU's status to find the cause.
 */
public final class GuestStopMonitor {
    public static final String STATUS_INTERNAL_ERROR = "internal-error";

    public static final String STATUS_IO_ERROR = "io-error";

    public static final String STATUS_SHUTDOWN = "shutdown";

    /** A COLO checkpoint pauses the guest for less than this, so it does not trigger a query. */
    private static final Duration QUERY_DELAY = Duration.ofMillis(500);

    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

    private final Supplier<@Nullable QmpClient> qmp;
    private final Runnable onInternalError;
    private final BooleanSupplier ioErrorHandler;

    /** Incremented whenever the guest pauses or resumes. */
    private final AtomicLong stateVersion = new AtomicLong();

    /**
     * Creates the monitor.
     *
     * @param ioErrorHandler called if a disk error has paused the guest; returns false to have the
     *     status checked again later
     */
    public GuestStopMonitor(
            Supplier<@Nullable QmpClient> qmp,
            Runnable onInternalError,
            BooleanSupplier ioErrorHandler) {
        this.qmp = qmp;
        this.onInternalError = onInternalError;
        this.ioErrorHandler = ioErrorHandler;
    }

    public void onEvent(String name) {
        if (name.equals("STOP")) {
            scheduleStatusQuery(stateVersion.incrementAndGet());
        } else if (name.equals("RESUME")) {
            stateVersion.incrementAndGet();
        }
    }

    private void scheduleStatusQuery(long versionAtStop) {
        CompletableFuture.delayedExecutor(QUERY_DELAY.toMillis(), TimeUnit.MILLISECONDS)
                .execute(() -> queryStatus(versionAtStop));
    }

    /**
     * Queries the status, retrying until QEMU replies, the guest resumes, or the connection is
     * lost. After a lost connection, {@code ReplicaQmp} reconnects and checks the status itself.
     */
    private void queryStatus(long versionAtStop) {
        var client = qmp.get();
        if (client == null || !client.isOpen() || stateVersion.get() != versionAtStop) {
            return;
        }
        client.execute("query-status", COMMAND_TIMEOUT)
                .whenComplete((reply, _) -> {
                    var status = reply == null ? "" : reply.path("status").asString("");
                    if (status.equals(STATUS_INTERNAL_ERROR)) {
                        onInternalError.run();
                    } else if (reply == null
                            || (status.equals(STATUS_IO_ERROR) && !ioErrorHandler.getAsBoolean())) {
                        scheduleStatusQuery(versionAtStop);
                    }
                });
    }
}
