package dev.belay.feature.vm;

import dev.belay.model.WireName;
import dev.belay.decision.Failover;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The report of one failover, as a timeline.
 *
 * @param number 0 of a planned move, see {@code planned}
 * @param startedAt when the first sign was seen
 * @param totalMs from then to the VM running again; null until then
 */
public record FailoverView(
        int number,
        String cause,
        ServerName from,
        Optional<ServerName> to,
        Instant startedAt,
        Optional<Instant> endedAt,
        Optional<Long> totalMs,
        List<StepView> steps,
        boolean planned) {

    /**
     * @param afterMs since the first sign. Wall clocks of several nodes: good for reading, no proof
     *     of order
     * @param tookMs null when it has no duration
     */
    public record StepView(
            Instant at, long afterMs, @WireName("where") String node, @WireName("what") String description, Optional<Long> tookMs) {}

    /** The VM's failovers, the newest last, and after them the one in progress. */
    static List<FailoverView> listFor(Vm vm) {
        return Stream.concat(vm.reports().stream(), vm.failover().stream())
                .map(FailoverView::of)
                .toList();
    }

    static FailoverView of(Failover failover) {
        var startedAt = failover.firstSymptomAt();
        var steps =
                failover.steps().stream()
                        .sorted(Comparator.comparing(Failover.Step::at))
                        .map(step ->
                                new StepView(
                                        step.at(),
                                        millisBetween(startedAt, step.at()),
                                        step.node(),
                                        step.description(),
                                        Optional.of(step.tookMs()).filter(ms -> ms >= 0)))
                        .toList();
        return new FailoverView(
                failover.number(),
                failover.cause(),
                failover.from(),
                failover.to(),
                startedAt,
                failover.endedAt(),
                failover.duration().map(Duration::toMillis),
                steps,
                failover.isPlanned());
    }

    private static long millisBetween(Instant from, Instant to) {
        return Duration.between(from, to).toMillis();
    }
}
