package dev.belay.qemu.guest;

import dev.belay.model.ReplicaId;
import dev.belay.qemu.qmp.QmpClient;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wakes a guest that suspends itself to RAM, because a suspended guest serves no clients and
 * ignores the power button.
 */
public final class GuestSuspendHandler {
    public static final String STATUS_SUSPENDED = "suspended";

    private static final Logger log = LoggerFactory.getLogger(GuestSuspendHandler.class);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);
    private static final Executor STATUS_CHECK_EXECUTOR =
            CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS);

    private final ReplicaId replicaId;
    private final Supplier<@Nullable QmpClient> qmp;
    private final AtomicLong suspendCount = new AtomicLong();
    private volatile boolean wakeFailed;

    public GuestSuspendHandler(ReplicaId replicaId, Supplier<@Nullable QmpClient> qmp) {
        this.replicaId = replicaId;
        this.qmp = qmp;
    }

    /** Wakes the guest asynchronously. */
    public void wake() {
        log.warn(
                "{}: the guest went to sleep; waking it. Disable sleep in the guest's power settings",
                replicaId);
        wakeWithRetries(suspendCount.incrementAndGet());
    }

    /**
     * Retries until the guest runs, because QEMU refuses a wakeup while the guest is paused. If the
     * guest suspends again, a new retry loop replaces this one.
     */
    private void wakeWithRetries(long suspendNumber) {
        var client = qmp.get();
        if (client == null || !client.isOpen() || suspendCount.get() != suspendNumber) {
            return;
        }
        var _ =
                client.execute("system_wakeup", COMMAND_TIMEOUT)
                        .handleAsync(
                                (_, _) -> client.execute("query-status", COMMAND_TIMEOUT),
                                STATUS_CHECK_EXECUTOR)
                        .thenCompose(reply -> reply)
                        .whenComplete((reply, _) -> {
                            var status = reply == null ? "" : reply.path("status").asString("");
                            wakeFailed = status.equals(STATUS_SUSPENDED);
                            if (!status.equals("running")) {
                                wakeWithRetries(suspendNumber);
                            }
                        });
    }

    public Optional<String> problem() {
        return Optional.of(
                        "the guest is asleep and cannot be woken; disable sleep in its power settings")
                .filter(_ -> wakeFailed);
    }
}
