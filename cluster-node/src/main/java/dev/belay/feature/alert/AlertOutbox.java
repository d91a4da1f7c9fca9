package dev.belay.feature.alert;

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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the messages for one destination, and retries until they are delivered. It keeps at most
 * two per problem.
 */
final class AlertOutbox implements AlertChannel {
    private static final Logger LOG = LoggerFactory.getLogger(AlertOutbox.class);
    private static final Duration BACKOFF_STEP = Duration.ofSeconds(10);
    private static final int MAX_BACKOFF_STEPS = 6;

    private final AlertTransports.Destination destination;
    private final Supplier<Alert> probeAlert;
    private final LongSupplier nanoClock;

    // Guarded by this.
    private final SequencedMap<String, List<Alert>> pendingByProblemId = new LinkedHashMap<>();
    private Set<Alert> withheldResolutions = Set.of();
    private Optional<DeliveryResult> lastFailure = Optional.empty();
    private int backoffSteps;
    private long retryAtNanos;

    /**
     * @param probeAlert is sent after a failure when nothing else waits, to find out when the channel
     *     works again
     */
    AlertOutbox(AlertTransports.Destination destination, Supplier<Alert> probeAlert, LongSupplier nanoClock) {
        this.destination = destination;
        this.probeAlert = probeAlert;
        this.nanoClock = nanoClock;
    }

    /** Queues a message. News of a problem replace older ones; its end follows them. */
    synchronized void add(Alert alert) {
        var queuedAlerts = pendingByProblemId.computeIfAbsent(alert.concern().id(), _ -> new ArrayList<>());
        queuedAlerts.removeIf(queued ->
                queued.hasEnded()
                        ? withheldResolutions.contains(queued) || queued.title().equals(alert.title())
                        : !alert.hasEnded());
        queuedAlerts.add(alert);
    }

    /**
     * Stops messages that are no longer true. The end of a problem that is back is held, as it may
     * be back only briefly. A problem whose end another node has reported is dropped.
     *
     * @param openIds IDs of the problems that are not over
     * @param isSuperseded whether a problem is over although its ID is open
     */
    synchronized void suppressOutdated(Set<String> openIds, Predicate<Concern> isSuperseded) {
        withheldResolutions =
                pendingByProblemId.values().stream()
                        .flatMap(List::stream)
                        .filter(alert ->
                                alert.hasEnded()
                                        && openIds.contains(alert.concern().id())
                                        && !isSuperseded.test(alert.concern()))
                        .collect(Collectors.toSet());
        pendingByProblemId.forEach((id, queuedAlerts) -> {
            if (!openIds.contains(id) && !queuedAlerts.getLast().hasEnded()) {
                queuedAlerts.removeLast();
            }
        });
        pendingByProblemId.values().removeIf(List::isEmpty);
    }

    private Stream<Alert> dueAlerts() {
        return pendingByProblemId.values().stream()
                .flatMap(List::stream)
                .filter(alert -> !withheldResolutions.contains(alert));
    }

    /** Returns the IDs of problems with undelivered messages. */
    synchronized Set<String> pendingIds() {
        return dueAlerts().map(alert -> alert.concern().id()).collect(Collectors.toSet());
    }

    @Override
    public void sendDue() {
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
        var queuedAlerts = pendingByProblemId.getOrDefault(id, new ArrayList<>());
        pendingByProblemId.remove(id);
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
        // To the back, so that one message that is refused does not block the others.
        if (!queuedAlerts.isEmpty()) {
            pendingByProblemId.putLast(id, queuedAlerts);
        }
    }

    @Override
    public DeliveryResult test(Alert alert) {
        var result = destination.test(alert);
        recordResult(alert, result);
        return result;
    }

    @Override
    public synchronized Optional<DeliveryResult> lastFailure() {
        return lastFailure;
    }

    @Override
    public String problemId(ServerName node) {
        return "alerts/%s/%s".formatted(node, destination.name());
    }

    /** Counts the channel as failing until a message gets through. */
    synchronized void markFailing() {
        lastFailure =
                Optional.of(
                        DeliveryResult.failed(destination.name(), "delivery failed before this node restarted"));
        retryAtNanos = nanoClock.getAsLong();
    }
}
