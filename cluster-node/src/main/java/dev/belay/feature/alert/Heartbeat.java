package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.Resolution;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls a URL each minute while this node leads the journal, so that an outside service notices
 * when no node can send alerts.
 */
final class Heartbeat implements AlertChannel {
    private static final Logger LOG = LoggerFactory.getLogger(Heartbeat.class);

    private final String name;
    private final Supplier<WebhookClient.Payload> payload;
    private final BooleanSupplier leads;
    private final Duration interval;
    private volatile Optional<Delivery> failure = Optional.empty();

    private volatile boolean tried;

    // Only the channel's thread uses these.
    private TimeMark calledAt = TimeMark.now();
    private Optional<WebhookClient.Payload> last = Optional.empty();

    /**
     * @param payload is sent at once when it changes
     */
    Heartbeat(
            String name,
            Supplier<WebhookClient.Payload> payload,
            BooleanSupplier leads,
            Duration interval) {
        this.name = name;
        this.payload = payload;
        this.leads = leads;
        this.interval = interval;
    }

    @Override
    public void work() {
        if (!leads.getAsBoolean()) {
            // Retrying from here could hide that the leader is silent. A failure stays until the
            // next leader has tried.
            if (last.isEmpty() || calledAt.isOlderThan(interval.multipliedBy(2))) {
                failure = Optional.empty();
            }
            return;
        }
        var next = Optional.of(payload.get());
        if (!next.equals(last) || calledAt.isOlderThan(interval)) {
            calledAt = TimeMark.now();
            last = next;
            var _ = call();
        }
    }

    @Override
    public Delivery test(Alert alert) {
        return call();
    }

    private Delivery call() {
        try {
            var delivery = new Delivery(name, WebhookClient.send(payload.get()), "");
            if (!delivery.fault().isEmpty() && failure.isEmpty()) {
                LOG.warn("cannot call the {} URL, will retry: {}", name, delivery.fault());
            }
            failure = Optional.of(delivery).filter(_ -> !delivery.fault().isEmpty());
            tried = true;
            return delivery;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return Delivery.failed(name, "interrupted");
        }
    }

    @Override
    public Optional<Delivery> failure() {
        return failure;
    }

    @Override
    public String problemId(ServerName node) {
        return Resolution.HEARTBEAT + name;
    }

    @Override
    public boolean isUntried() {
        return !tried && leads.getAsBoolean();
    }
}
