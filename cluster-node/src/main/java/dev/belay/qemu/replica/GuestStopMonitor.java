package dev.belay.qemu.replica;

import dev.belay.qemu.qmp.QmpClient;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Notices a guest that nobody lets go on: its QEMU has given it up, as when KVM cannot run it on,
 * or a disk failed while its pair ended. QEMU says only that it stops, as it does at each
 * checkpoint and for each of our orders; why has to be asked.
 */
final class GuestStopMonitor {
    /** What QEMU calls a guest that it gave up. */
    static final String STATUS_INTERNAL_ERROR = "internal-error";

    /** And one that it paused because a disk failed. */
    static final String STATUS_IO_ERROR = "io-error";

    /** And one that switched itself off. */
    static final String STATUS_SHUTDOWN = "shutdown";

    /** A checkpoint is over by then, and is not asked about. */
    private static final Duration QUERY_DELAY = Duration.ofMillis(500);

    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

    private final Supplier<@Nullable QmpClient> qmp;
    private final Runnable onInternalError;
    private final BooleanSupplier ioErrorHandler;

    /** Of the guest between running and standing still. */
    private final AtomicLong stateVersion = new AtomicLong();

    /**
     * @param ioErrorHandler false: somebody may yet let it go on, so look again
     */
    GuestStopMonitor(
            Supplier<@Nullable QmpClient> qmp, Runnable onInternalError, BooleanSupplier ioErrorHandler) {
        this.qmp = qmp;
        this.onInternalError = onInternalError;
        this.ioErrorHandler = ioErrorHandler;
    }

    void onEvent(String name) {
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

    /** Until it answers, runs again, or its connection is lost: the next one asks anyway. */
    private void queryStatus(long versionAtStop) {
        var client = qmp.get();
        if (client == null || !client.isOpen() || stateVersion.get() != versionAtStop) {
            return;
        }
        client.execute("query-status", COMMAND_TIMEOUT)
                .whenComplete((status, _) -> {
                    var state = status == null ? "" : status.path("status").asText();
                    if (state.equals(STATUS_INTERNAL_ERROR)) {
                        onInternalError.run();
                    } else if (status == null
                            || (state.equals(STATUS_IO_ERROR) && !ioErrorHandler.getAsBoolean())) {
                        scheduleStatusQuery(versionAtStop);
                    }
                });
    }
}
