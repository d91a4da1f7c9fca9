package dev.belay.qemu.replica;

import dev.belay.model.RunRight;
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
 * Wakes a guest that suspends itself to RAM: asleep it serves nobody, and ignores the power button.
 */
final class GuestSleep {
    /** QEMU's status for such a guest. */
    static final String SUSPENDED = "suspended";

    private static final Logger log = LoggerFactory.getLogger(GuestSleep.class);
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final Executor LATER =
            CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS);

    private final RunRight right;
    private final Supplier<@Nullable QmpClient> qmp;
    private final AtomicLong sleeps = new AtomicLong();
    private volatile boolean staysAsleep;

    GuestSleep(RunRight right, Supplier<@Nullable QmpClient> qmp) {
        this.right = right;
        this.qmp = qmp;
    }

    /** Returns at once. */
    void wake() {
        log.warn(
                "{}: the guest went to sleep; waking it. Disable sleep in the guest's power settings",
                right);
        wake(sleeps.incrementAndGet());
    }

    /**
     * QEMU refuses while it has paused the guest, for a checkpoint for example; so this repeats
     * until the guest runs.
     */
    private void wake(long sleep) {
        var client = qmp.get();
        if (client == null || !client.isOpen() || sleeps.get() != sleep) {
            return;
        }
        var _ =
                client.execute("system_wakeup", LIMIT)
                        .handleAsync((_, _) -> client.execute("query-status", LIMIT), LATER)
                        .thenCompose(status -> status)
                        .whenComplete((status, _) -> {
                            var state = status == null ? "" : status.path("status").asText();
                            staysAsleep = state.equals(SUSPENDED);
                            if (!state.equals("running")) {
                                wake(sleep);
                            }
                        });
    }

    Optional<String> trouble() {
        return Optional.of(
                        "the guest is asleep and cannot be woken; disable sleep in its power settings")
                .filter(_ -> staysAsleep);
    }
}
