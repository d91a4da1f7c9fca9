package dev.belay.feature.alert;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queues the alerts for one destination, and retries until they are delivered. Each alert is about
 * a {@link Concern}, which is a problem in the cluster. An <em>opening alert</em> reports that the
 * concern is open. A <em>resolution</em> reports that it has ended. At most one opening alert is
 * kept per concern.
 */
final class AlertOutbox implements AlertChannel {
    private static final Logger LOG = LoggerFactory.getLogger(AlertOutbox.class);
    private static final Duration BACKOFF_STEP = Duration.ofSeconds(10);
    private static final int MAX_BACKOFF_STEPS = 6;

    private final AlertTransports.Destination destination;
    private final Supplier<Alert> probeAlert;
    private final LongSupplier nanoClock;

    // Guarded by this.
    private final SequencedMap<String, List<Alert>> pendingByConcernId = new LinkedHashMap<>();
    private Set<Alert> withheldResolutions = Set.of();
    private Optional<DeliveryResult> lastFailure = Optional.empty();
    private int backoffSteps;
    private long retryAtNanos;

    /**
     * Creates an empty outbox.
     *
     * @param probeAlert supplies an alert that tests whether a failing destination works again;
     *     used only if no other alert is due
     */
    AlertOutbox(
            AlertTransports.Destination destination,
            Supplier<Alert> probeAlert,
            LongSupplier nanoClock) {
        this.destination = destination;
        this.probeAlert = probeAlert;
        this.nanoClock = nanoClock;
    }

    /**
     * Queues an alert. A new opening alert replaces the queued opening alert for the same concern.
     * A resolution is added behind the opening alert.
     */
    synchronized void add(Alert alert) {
        var queuedAlerts =
                pendingByConcernId.computeIfAbsent(alert.concern().id(), _ -> new ArrayList<>());
        queuedAlerts.removeIf(queued ->
                queued.isResolution()
                        ? withheldResolutions.contains(queued)
                                || queued.title().equals(alert.title())
                        : !alert.isResolution());
        queuedAlerts.add(alert);
    }

    /**
     * Suppresses queued alerts that are out of date.
     *
     * <p>If a concern has reopened, its resolution is withheld but stays queued, in case the
     * concern ends again soon.
     *
     * <p>An opening alert is dropped if its concern has ended and no resolution is queued here,
     * because another node has then already reported the resolution.
     *
     * @param isSuperseded tests whether a concern has ended even though its ID is listed as open
     */
    synchronized void suppressOutdated(
            Set<String> openConcernIds, Predicate<Concern> isSuperseded) {
        withheldResolutions =
                pendingByConcernId.values().stream()
                        .flatMap(List::stream)
                        .filter(alert ->
                                alert.isResolution()
                                        && openConcernIds.contains(alert.concern().id())
                                        && !isSuperseded.test(alert.concern()))
                        .collect(toSet());
        pendingByConcernId.forEach((id, queuedAlerts) -> {
            if (!openConcernIds.contains(id) && !queuedAlerts.getLast().isResolution()) {
                queuedAlerts.removeLast();
            }
        });
        pendingByConcernId.values().removeIf(List::isEmpty);
    }

    private Stream<Alert> dueAlerts() {
        return pendingByConcernId.values().stream()
                .flatMap(List::stream)
                .filter(alert -> !withheldResolutions.contains(alert));
    }

    synchronized Set<String> pendingConcernIds() {
        return dueAlerts().map(alert -> alert.concern().id()).collect(toSet());
    }

    @Override
    public void sendDueMessages() {
        for (var next = nextAlert(); next.isPresent(); next = nextAlert()) {
            recordResult(next.get(), destination.send(next.get()));
        }
    }

    private synchronized Optional<Alert> nextAlert() {
        if (lastFailure.isPresent() && nanoClock.getAsLong() - retryAtNanos < 0) {
            return Optional.empty();
        }
        return dueAlerts().findFirst().or(() -> lastFailure.map(_ -> probeAlert.get()));
    }

    private synchronized void recordResult(Alert alert, DeliveryResult result) {
        var id = alert.concern().id();
        var queuedAlerts = pendingByConcernId.getOrDefault(id, new ArrayList<>());
        pendingByConcernId.remove(id);
        if (result.error().isEmpty()) {
            queuedAlerts.remove(alert);
            lastFailure = Optional.empty();
            backoffSteps = 0;
        } else {
            if (!lastFailure.equals(Optional.of(result))) {
                LOG.warn(
                        "cannot send alert '{}' by {}, will retry: {}",
                        alert.title(),
                        destination.name(),
                        result.error());
            }
            lastFailure = Optional.of(result);
            backoffSteps = Math.min(backoffSteps + 1, MAX_BACKOFF_STEPS);
            retryAtNanos = nanoClock.getAsLong() + BACKOFF_STEP.toNanos() * backoffSteps;
        }
        // Requeue at the back, so that a rejected alert does not block the rest of the queue.
        if (!queuedAlerts.isEmpty()) {
            pendingByConcernId.putLast(id, queuedAlerts);
        }
    }

    @Override
    public DeliveryResult sendTestAlert(Alert alert) {
        var result = destination.sendTest(alert);
        recordResult(alert, result);
        return result;
    }

    @Override
    public synchronized Optional<DeliveryResult> lastFailure() {
        return lastFailure;
    }

    @Override
    public String failureConcernId(ServerName node) {
        return "alerts/%s/%s".formatted(node, destination.name());
    }

    /** Marks the destination as failing until a delivery succeeds. */
    synchronized void markFailing() {
        lastFailure =
                Optional.of(
                        DeliveryResult.failed(
                                destination.name(), "delivery failed before this node restarted"));
        retryAtNanos = nanoClock.getAsLong();
    }

    /** Returns the undelivered alerts, for a channel that replaces this one. */
    synchronized List<Alert> queuedAlerts() {
        return pendingByConcernId.values().stream().flatMap(List::stream).toList();
    }
}
