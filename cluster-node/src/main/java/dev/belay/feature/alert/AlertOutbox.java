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
    private static final Duration FIRST_PAUSE = Duration.ofSeconds(10);
    private static final int MAX_PAUSES = 6;

    private final AlertTransports.Way way;
    private final Supplier<Alert> probe;
    private final LongSupplier nanos;

    // Guarded by this.
    private final SequencedMap<String, List<Alert>> pending = new LinkedHashMap<>();
    private Set<Alert> held = Set.of();
    private Optional<Delivery> failure = Optional.empty();
    private int failures;
    private long retryAt;

    /**
     * @param probe is sent after a failure when nothing else waits, to find out when the channel
     *     works again
     */
    AlertOutbox(AlertTransports.Way way, Supplier<Alert> probe, LongSupplier nanos) {
        this.way = way;
        this.probe = probe;
        this.nanos = nanos;
    }

    /** Queues a message. News of a problem replace older ones; its end follows them. */
    synchronized void add(Alert alert) {
        var messages = pending.computeIfAbsent(alert.concern().id(), _ -> new ArrayList<>());
        messages.removeIf(old ->
                old.over()
                        ? held.contains(old) || old.title().equals(alert.title())
                        : !alert.over());
        messages.add(alert);
    }

    /**
     * Stops messages that are no longer true. The end of a problem that is back is held, as it may
     * be back only briefly. A problem whose end another node has reported is dropped.
     *
     * @param open IDs of the problems that are not over
     * @param isSuperseded whether a problem is over although its ID is open
     */
    synchronized void retain(Set<String> open, Predicate<Concern> isSuperseded) {
        held =
                pending.values().stream()
                        .flatMap(List::stream)
                        .filter(alert ->
                                alert.over()
                                        && open.contains(alert.concern().id())
                                        && !isSuperseded.test(alert.concern()))
                        .collect(Collectors.toSet());
        pending.forEach((id, messages) -> {
            if (!open.contains(id) && !messages.getLast().over()) {
                messages.removeLast();
            }
        });
        pending.values().removeIf(List::isEmpty);
    }

    private Stream<Alert> due() {
        return pending.values().stream()
                .flatMap(List::stream)
                .filter(alert -> !held.contains(alert));
    }

    /** Returns the IDs of problems with undelivered messages. */
    synchronized Set<String> pending() {
        return due().map(alert -> alert.concern().id()).collect(Collectors.toSet());
    }

    @Override
    public void work() {
        for (var next = next(); next.isPresent(); next = next()) {
            record(next.get(), way.send(next.get()));
        }
    }

    private synchronized Optional<Alert> next() {
        if (failure.isPresent() && nanos.getAsLong() - retryAt < 0) {
            return Optional.empty();
        }
        return due().findFirst().or(() -> failure.map(_ -> probe.get()));
    }

    private synchronized void record(Alert alert, Delivery delivery) {
        var id = alert.concern().id();
        var messages = pending.getOrDefault(id, new ArrayList<>());
        pending.remove(id);
        if (delivery.fault().isEmpty()) {
            messages.remove(alert);
            failure = Optional.empty();
            failures = 0;
        } else {
            if (!failure.equals(Optional.of(delivery))) {
                LOG.warn(
                        "cannot send alert '{}' by {}, will retry: {}",
                        alert.title(),
                        way.name(),
                        delivery.fault());
            }
            failure = Optional.of(delivery);
            failures = Math.min(failures + 1, MAX_PAUSES);
            retryAt = nanos.getAsLong() + FIRST_PAUSE.toNanos() * failures;
        }
        // To the back, so that one message that is refused does not block the others.
        if (!messages.isEmpty()) {
            pending.putLast(id, messages);
        }
    }

    @Override
    public Delivery test(Alert alert) {
        var delivery = way.test(alert);
        record(alert, delivery);
        return delivery;
    }

    @Override
    public synchronized Optional<Delivery> failure() {
        return failure;
    }

    @Override
    public String problemId(ServerName node) {
        return "alerts/%s/%s".formatted(node, way.name());
    }

    /** Counts the channel as failing until a message gets through. */
    synchronized void suspect() {
        failure =
                Optional.of(
                        Delivery.failed(way.name(), "delivery failed before this node restarted"));
        retryAt = nanos.getAsLong();
    }
}
