package dev.belay.decision;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The report of one failover, growing while it goes on.
 *
 * @param number counts a VM's failovers from 1; {@link #PLANNED} of a move that nothing forced,
 *     which is none. What was stored before there was that number counts them all
 * @param to the server that took over; empty until one has
 * @param endedAt when the VM ran again; empty until then, or when it was not wanted any more
 */
public record Failover(
        int number,
        String cause,
        ServerName from,
        Optional<ServerName> to,
        Instant startedAt,
        Optional<Instant> endedAt,
        List<Step> steps) {
    public static final int PLANNED = 0;

    /**
     * @param node the node that saw, decided or did it
     * @param tookMs how long an effect took, measured there; -1 when it has no duration
     */
    public record Step(Instant at, @WireName("where") String node, @WireName("what") String description, long tookMs) {}

    public Failover {
        steps = List.copyOf(steps);
    }

    /** When the first sign was seen: that is before the failover began, and reported after. */
    public Instant firstSymptomAt() {
        return steps.stream()
                .map(Step::at)
                .filter(at -> at.isBefore(startedAt))
                .min(Comparator.naturalOrder())
                .orElse(startedAt);
    }

    /** From the first sign to the VM running again; empty until then. */
    public Optional<Duration> duration() {
        return endedAt.map(end -> Duration.between(firstSymptomAt(), end));
    }

    public boolean isPlanned() {
        return number == PLANNED;
    }

    /** Something failed while the VM was on its way. */
    public Failover asUnplanned(int newNumber, String newCause) {
        return new Failover(newNumber, newCause, from, to, startedAt, endedAt, steps);
    }

    public Failover withAddedSteps(List<Step> additionalSteps) {
        var allSteps = new ArrayList<>(steps);
        allSteps.addAll(additionalSteps);
        return new Failover(number, cause, from, to, startedAt, endedAt, allSteps);
    }

    public Failover completedOn(ServerName server, Instant at) {
        return new Failover(
                number, cause, from, Optional.of(server), startedAt, Optional.of(at), steps);
    }
}
