package dev.belay.decision;

import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The report of a failover. Steps are added as the failover progresses.
 *
 * @param number the sequence number among the VM's failovers, starting at 1, or {@link #PLANNED}
 *     for a planned migration. Earlier Belay releases gave planned migrations a sequence number
 *     too.
 * @param to the server that took over; empty until the takeover
 * @param endedAt when the VM was running again. The value is empty until then, and stays empty if
 *     the VM is no longer meant to run.
 * @param byHealthCheck whether a failed health check caused it, so that it counts toward {@code
 *     maxRestarts}
 * @param awaitsGuest whether the VM ran again at {@code endedAt}, but its guest has not passed its
 *     health check since. Once it does, that becomes the end.
 */
public record Failover(
        int number,
        String cause,
        ServerName from,
        Optional<ServerName> to,
        Instant startedAt,
        Optional<Instant> endedAt,
        List<Step> steps,
        @Since(5) boolean byHealthCheck,
        @Since(5) boolean awaitsGuest) {
    public static final int PLANNED = 0;

    /**
     * An entry in the failover's timeline.
     *
     * @param node the node that observed, decided or performed the step
     * @param tookMs the duration as measured on that node, or -1 if the step has no duration
     */
    public record Step(
            Instant at,
            @WireName("where") String node,
            @WireName("what") String description,
            long tookMs) {}

    public Failover {
        steps = List.copyOf(steps);
    }

    public Failover(
            int number,
            String cause,
            ServerName from,
            Optional<ServerName> to,
            Instant startedAt,
            Optional<Instant> endedAt,
            List<Step> steps) {
        this(number, cause, from, to, startedAt, endedAt, steps, false);
    }

    /**
     * Returns when the first symptom was observed. This can precede {@code startedAt}, because the
     * steps include the observations that led to the failover.
     */
    public Instant firstSymptomAt() {
        return steps.stream()
                .map(Step::at)
                .filter(at -> at.isBefore(startedAt))
                .min(Comparator.naturalOrder())
                .orElse(startedAt);
    }

    /** Returns the time from the first symptom until the guest was back, or empty if it is not. */
    public Optional<Duration> duration() {
        return endedAt.filter(_ -> !awaitsGuest)
                .map(end -> Duration.between(firstSymptomAt(), end));
    }

    public boolean isPlanned() {
        return number == PLANNED;
    }

    /** Converts a planned migration that was interrupted by a failure into a numbered failover. */
    public Failover asUnplanned(int newNumber, String newCause, boolean isByHealthCheck) {
        return new Failover(
                newNumber, newCause, from, to, startedAt, endedAt, steps, isByHealthCheck);
    }

    public Failover withAddedSteps(List<Step> additionalSteps) {
        var allSteps = new ArrayList<>(steps);
        allSteps.addAll(additionalSteps);
        return new Failover(number, cause, from, to, startedAt, endedAt, allSteps, byHealthCheck);
    }

    public Failover completedOn(ServerName server, Instant at) {
        return new Failover(
                number,
                cause,
                from,
                Optional.of(server),
                startedAt,
                Optional.of(at),
                steps,
                byHealthCheck);
    }

    public Failover(
            int number,
            String cause,
            ServerName from,
            Optional<ServerName> to,
            Instant startedAt,
            Optional<Instant> endedAt,
            List<Step> steps,
            boolean byHealthCheck) {
        this(number, cause, from, to, startedAt, endedAt, steps, byHealthCheck, false);
    }

    public Failover awaitingGuest() {
        return new Failover(
                number, cause, from, to, startedAt, endedAt, steps, byHealthCheck, true);
    }

    public Failover withGuestPassed(Instant at) {
        var server = to.orElse(from);
        return withAddedSteps(
                        List.of(new Step(at, server.value(), "guest passed its health check", -1)))
                .completedOn(server, at);
    }
}
